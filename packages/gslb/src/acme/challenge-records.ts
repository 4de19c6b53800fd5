import { composeMessage, parseMessage, textToTxtData } from "@meridian/dns";
import {
  challengeOwnershipProblem,
  challengePrefix,
  hostOwnershipProblem,
  validatedName,
  type Challenge,
  type ChallengeWriter,
  type HostOwners,
} from "../decide/acme-challenge.ts";
import { zoneOf } from "../names/dns-name.ts";
import { canonicalOwner, canonicalType } from "../publish/canonical-text.ts";
import { reservedSubtree } from "../publish/reserved-names.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Steps } from "../tasks/steps.ts";
import { counted } from "../text/phrases.ts";

/** A record that is not served. */
export interface RefusedRecord {
  readonly name: string;
  readonly type: string;
  readonly reason: string;
}

/** A DNSEndpoint's records, divided by what they mean for ACME. */
export interface ScreenedRecords {
  /** The records that are served like any other. */
  readonly kept: DnsEndpointRecord[];
  readonly challenges: Challenge[];
  readonly refused: RefusedRecord[];
  /** Challenge names of other namespaces that a wildcard in `kept` would match. They must exist, so that it does not. */
  readonly shielded: string[];
  /** Whether any record other than a challenge can answer one. */
  readonly hasGuarded: boolean;
}

export interface Screening {
  readonly writer: ChallengeWriter;
  readonly owners: HostOwners;
  readonly zones: () => readonly string[];
}

/**
 * Takes the challenges out of a DNSEndpoint's records, and applies host ownership to the other records that could answer
 * a challenge: a CNAME or NS at the challenge name, and a wildcard TXT or CNAME that matches it.
 *
 * @returns `undefined` if no record can answer a challenge
 */
export function* screenRecords(
  records: readonly DnsEndpointRecord[],
  screening: Screening,
): Steps<ScreenedRecords | undefined> {
  let served: readonly string[] | undefined;
  const zones = (): readonly string[] => (served ??= screening.zones());
  const guarded: (GuardedRecord | undefined)[] = [];
  for (const record of records) {
    guarded.push(guardedRecord(record, zones));
    if (record.recordType !== "A") yield;
  }
  if (guarded.every((each) => each === undefined)) return undefined;
  const hasGuarded = guarded.some((each) => each !== undefined && !isChallenge(each));
  const screened: ScreenedRecords = { kept: [], challenges: [], refused: [], shielded: [], hasGuarded };
  // A check can visit thousands of hosts, so repeated entries share one.
  const isKept = new Map<string, boolean>();
  for (const [index, record] of records.entries()) {
    const found = guarded[index];
    if (found === undefined) screened.kept.push(record);
    else if (isChallenge(found)) yield* addValues(found, screening.writer, screened);
    else {
      const id = `${found.name} ${found.type}`;
      if (!isKept.has(id)) isKept.set(id, screen(found, screening, screened));
      if (isKept.get(id)) screened.kept.push(record);
      yield;
    }
  }
  return screened;
}

interface GuardedRecord {
  readonly name: string;
  readonly type: string;
  readonly targets: readonly string[];
  /** `undefined` while no served zone contains the name. */
  readonly zone: string | undefined;
  /** The name whose challenges the record can answer. */
  readonly validated: string;
}

function guardedRecord(record: DnsEndpointRecord, zones: Screening["zones"]): GuardedRecord | undefined {
  const { dnsName = "", recordType = "A" } = record;
  const type = recordType === "A" ? recordType : canonicalType(recordType);
  if (type !== "TXT" && type !== "CNAME" && type !== "NS") return undefined;
  const name = canonicalOwner(dnsName);
  const validated = name.startsWith("*.") ? name.slice("*.".length) : validatedName(name);
  const zone = zoneOf(name, zones());
  if (validated === undefined || (zone !== undefined && reservedSubtree(name, zone) !== undefined))
    return undefined;
  return { name, type, targets: record.targets ?? [], zone, validated };
}

function isChallenge({ name, type }: GuardedRecord): boolean {
  return type === "TXT" && !name.startsWith("*.");
}

/** Far more than a namespace may serve. Each refused value is read again for every event and scrape. */
const valuesMax = 20_000;

function* addValues(
  { name, type, targets }: GuardedRecord,
  { geoTag, namespace, isTrusted }: ChallengeWriter,
  screened: ScreenedRecords,
): Steps {
  for (const target of new Set(targets)) {
    yield;
    if (screened.challenges.length + screened.refused.length >= valuesMax) {
      const reason = `the DNSEndpoint has over ${counted(valuesMax, "challenge value")}; remove those that are no longer needed`;
      return void screened.refused.push({ name, type, reason });
    }
    const data = txtData(target);
    if (data !== undefined) screened.challenges.push({ geoTag, namespace, isTrusted, name, data });
    else {
      const reason = `target ${JSON.stringify(target.slice(0, 60))} is not valid TXT data; use the digest from the ACME client`;
      screened.refused.push({ name, type, reason });
    }
  }
}

/** Adds a record to `screened`. @returns whether it is kept */
function screen(record: GuardedRecord, { writer, owners }: Screening, screened: ScreenedRecords): boolean {
  const { name, type, zone, validated } = record;
  const isWildcard = name.startsWith("*.");
  if (zone === undefined) return true;
  const problem = challengeOwnershipProblem(validated, writer, { zone, owners });
  // A wildcard has other uses. It is refused only where it would match the challenges of all names of a wildcard host.
  const reason = isWildcard ? hostOwnershipProblem(name, writer, owners) : problem;
  const challengeName = `${challengePrefix}${validated}`;
  if (reason !== undefined) screened.refused.push({ name, type, reason });
  else if (problem !== undefined && validatedName(challengeName) !== undefined)
    screened.shielded.push(challengeName);
  return reason === undefined;
}

/** Far more than a challenge value may have, even with escapes. */
const parsedLengthMax = 4_096;

/** A target as TXT data in the form in which peers receive it, or `undefined` if it is invalid. */
function txtData(target: string): string | undefined {
  if (target.length > parsedLengthMax) return undefined;
  if (!target.startsWith('"')) return target === "" ? undefined : textToTxtData(target);
  try {
    const answers = [{ name: "txt", type: "TXT", class: 1, ttl: 0, data: target }];
    return parseMessage(composeMessage({ answers })).answers[0]?.data;
  } catch {
    return undefined;
  }
}
