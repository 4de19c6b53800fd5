import type { EventRecorder } from "@meridian/controller";
import { controllerOf } from "@meridian/kube";
import { identityOf, type IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { DnsEndpoint, DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { isGslbReference } from "../resources/owner.ts";
import { nameBytes } from "../resources/record-cost.ts";
import type { Demand } from "./allocate.ts";
import type { BudgetLedger, RefusedObject } from "./budget-ledger.ts";
import { areChallenges, recordBytes } from "./endpoint-cost.ts";

export interface EndpointAdmissionOptions {
  readonly ledger: Pick<BudgetLedger, "record" | "request" | "release" | "grantedBytes">;
  readonly events: Pick<EventRecorder, "record">;
  /** Returns `undefined` if no stored DNSEndpoint is served under this key. */
  readonly decode: (key: string) => IndexedEndpoint | undefined;
  readonly versionOf: (key: string) => string | undefined;
}

/** What is needed to refuse one version of a DNSEndpoint without decoding it. */
interface Estimate {
  readonly identity: DnsEndpoint;
  readonly demand: Demand;
  readonly entryCount: number;
}

/** A Gslb's stored records include its peers' addresses, and hosts that it has just lost. */
const storedFactor = 2;

/** Checks stored DNSEndpoints against the budget. One that exceeds it is served up to the first record that does not fit. */
export class EndpointAdmission {
  readonly #options: EndpointAdmissionOptions;
  /** Only of DNSEndpoints that no Gslb controls, because their estimate depends on no other object. */
  readonly #estimates = new Map<string, Estimate>();
  readonly #reported = new Map<string, string>();

  constructor(options: EndpointAdmissionOptions) {
    this.#options = options;
  }

  /** Counts a DNSEndpoint that no Gslb controls. Startup does so for all before it reads any, so that their order does not matter. */
  reserve(key: string): void {
    const found = this.#options.decode(key);
    if (found?.source.isOwn === false) this.#options.ledger.record(this.#estimate(key, found).demand);
  }

  /** The stored records that fit. The result does not keep the others in memory. */
  read(key: string): IndexedEndpoint | undefined {
    const { ledger, decode } = this.#options;
    const empty = this.#refuseWithoutDecoding(key);
    if (empty !== undefined) return empty;
    const found = decode(key);
    if (found === undefined) {
      this.release(key);
      return undefined;
    }
    const { source } = found;
    const estimate = this.#currentEstimate(key) ?? this.#estimate(key, found);
    // Anyone can write an owner reference, so the Gslb's grant covers only a DNSEndpoint of a plausible size.
    const coveredBytes = source.isOwn ? storedFactor * ledger.grantedBytes("Gslb", key) : 0;
    if (estimate.demand.bytes <= coveredBytes) {
      this.release(key);
      return { source, object: estimate.identity };
    }
    const refused = ledger.request(estimate.demand);
    const records = refused === undefined ? source.records : recordsWithin(source, refused.grantedBytes);
    if (refused === undefined) this.#reported.delete(key);
    else this.#report(key, estimate, { refused, servedCount: records.length });
    return { source: { ...source, records }, object: estimate.identity };
  }

  /** Call it when no stored DNSEndpoint is served under this key. */
  release(key: string): void {
    this.#options.ledger.release("DNSEndpoint", key);
    this.#estimates.delete(key);
    this.#reported.delete(key);
  }

  /** A change to any object can change the message of every refused one, each of which is then read again. */
  #refuseWithoutDecoding(key: string): IndexedEndpoint | undefined {
    const estimate = this.#currentEstimate(key);
    if (estimate === undefined) return undefined;
    const refused = this.#options.ledger.request(estimate.demand);
    if (refused?.grantedBytes !== 0) return undefined;
    this.#report(key, estimate, { refused, servedCount: 0 });
    return {
      source: { key, since: estimate.demand.since, isOwn: false, records: [] },
      object: estimate.identity,
    };
  }

  #currentEstimate(key: string): Estimate | undefined {
    const estimate = this.#estimates.get(key);
    return estimate?.identity.metadata.resourceVersion === this.#options.versionOf(key)
      ? estimate
      : undefined;
  }

  #estimate(key: string, found: IndexedEndpoint): Estimate {
    const { object, source } = found;
    const estimate = {
      identity: identityOf(object),
      demand: demandOf(found),
      entryCount: source.records.length,
    };
    if (!isGslbReference(controllerOf(object))) this.#estimates.set(key, estimate);
    return estimate;
  }

  #report(
    key: string,
    { identity, entryCount }: Estimate,
    { refused, servedCount }: { readonly refused: RefusedObject; readonly servedCount: number },
  ): void {
    const served = servedCount === 0 ? "none" : `only the first ${servedCount}`;
    const message = `${served} of ${entryCount} entries of spec.endpoints are served: ${refused.message}`;
    if (this.#reported.get(key) !== message)
      this.#options.events.record(identity, { type: "Warning", reason: "OverBudget", message });
    this.#reported.set(key, message);
  }
}

export function demandOf({ source: { since, records, isOwn }, object }: IndexedEndpoint): Demand {
  const { namespace = "", name = "" } = object.metadata;
  const bytes = records.reduce((sum, record) => sum + entryBytes(record, isOwn), 0);
  const isChallenge = areChallenges(records, bytes);
  return {
    kind: "DNSEndpoint",
    namespace,
    name,
    since,
    bytes,
    heldBytes: 0,
    ...(isChallenge && { isChallenge }),
  };
}

/** The names of a Gslb are also stored in the view for peers, and indexed under each ancestor. */
function entryBytes(record: DnsEndpointRecord, isOwn: boolean): number {
  return recordBytes(record) + (isOwn ? 2 * nameBytes(record.dnsName ?? "") : 0);
}

function recordsWithin(
  { records, isOwn }: IndexedEndpoint["source"],
  bytes: number,
): readonly DnsEndpointRecord[] {
  let freeBytes = bytes;
  for (const [count, record] of records.entries()) {
    freeBytes -= entryBytes(record, isOwn);
    if (freeBytes < 0) return records.slice(0, count);
  }
  return records;
}
