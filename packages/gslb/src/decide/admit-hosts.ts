import type { FamilyTargets } from "../names/address-family.ts";
import { canonicalName, zoneOf } from "../names/dns-name.ts";
import { balancedHostProblem } from "../protocol/local-targets-name.ts";
import { fairShare } from "../resources/fair-share.ts";
import { statusHosts } from "../names/status-hosts.ts";
import type { Steps } from "../tasks/steps.ts";
import { inOrderOfPreference, usabilityTest, type AddressTest } from "./address-preference.ts";
import type { GslbSnapshot, Server } from "./gslb-snapshot.ts";
import type { RefusedHost } from "./host-plan.ts";

/**
 * Limit on hosts times local addresses, roughly what fits in a DNSEndpoint. Without it, a tenant could request millions
 * of records with two small objects.
 */
const localRecordsMax = 50_000;
const recordsRemedy = `this Gslb would exceed the limit of ${localRecordsMax} records; expose fewer addresses, or split the hosts across several Gslbs`;

interface ValidHost {
  readonly server: Server;
  readonly zone: string;
  /** This cluster's addresses for the host. */
  readonly exposed: FamilyTargets;
}

export interface HostAddresses {
  readonly addresses: (host: string) => FamilyTargets;
  /** Set if the Gslb has an address filter. */
  readonly passesFilter: AddressTest | undefined;
}

export interface AdmittedHosts {
  readonly accepted: readonly ValidHost[];
  readonly refused: readonly RefusedHost[];
}

/** Decides which of a Gslb's hosts it serves, and with which addresses. */
export function* admitHosts(
  servers: readonly Server[],
  snapshot: GslbSnapshot,
  { addresses, passesFilter }: HostAddresses,
): Steps<AdmittedHosts> {
  const valid: ValidHost[] = [];
  const refused: RefusedHost[] = [];
  for (const server of servers) {
    const { host } = server;
    const zone = zoneOf(host, snapshot.zones);
    const problem = balancedHostProblem(host, zone);
    const holder = snapshot.otherHolder(host);
    if (problem !== undefined) {
      refused.push({ host, reason: "HostInvalid", message: `host ${host} is invalid: ${problem}` });
    } else if (zone === undefined) {
      const zones = snapshot.zones.length === 0 ? "none exists" : snapshot.zones.join(", ");
      const message = `host ${host} is not in a delegated zone (${zones}); change the host, or create a ZoneDelegation for its zone`;
      refused.push({ host, reason: "HostOutsideZones", message });
    } else if (holder !== undefined) {
      const isCanary = snapshot.reference.kind === "resolved" && snapshot.reference.isCanary === true;
      const message = isCanary
        ? `host ${host} is already used by Gslb ${holder}; a canary Ingress needs no Gslb of its own`
        : `host ${host} is already used by the older Gslb ${holder}; remove it from one of the two`;
      refused.push({ host, reason: "HostConflict", message });
    } else valid.push({ server, zone, exposed: addresses(host) });
    yield;
  }
  if (valid.reduce((sum, { exposed }) => sum + countOf(exposed), 0) <= localRecordsMax)
    return { accepted: valid, refused };
  const limited = yield* withinRecordLimit(valid, snapshot, usabilityTest(servers, passesFilter));
  return { accepted: limited.accepted, refused: [...refused, ...limited.refused] };
}

/** The hosts in the status stay served, with fewer addresses if need be. New hosts get the room that they leave. */
function* withinRecordLimit(
  valid: readonly ValidHost[],
  { gslb }: GslbSnapshot,
  isUsable: AddressTest,
): Steps<AdmittedHosts> {
  const inStatus = statusHosts(gslb.status);
  const served = new Set(valid.filter(({ server }) => inStatus.has(canonicalName(server.host))));
  const servedCounts = Array.from(served, ({ exposed }) => countOf(exposed));
  const addressesMax = fairShare(servedCounts, localRecordsMax);
  let freeRecords = servedCounts.reduce((free, count) => free - count, localRecordsMax);
  const accepted: ValidHost[] = [];
  const refused: RefusedHost[] = [];
  // Most hosts share their addresses.
  const truncated = new Map<FamilyTargets, FamilyTargets>();
  for (const each of valid) {
    const { host } = each.server;
    const count = countOf(each.exposed);
    if (served.has(each) && count > addressesMax) {
      const message = `the served hosts use only ${addressesMax} of ${count} addresses, because ${recordsRemedy}`;
      if (truncated.size === 0) refused.unshift({ host, reason: "TooManyRecords", message });
      const truncate = (): FamilyTargets => firstAddresses(each.exposed, addressesMax, isUsable);
      accepted.push({ ...each, exposed: truncated.getOrInsertComputed(each.exposed, truncate) });
    } else if (served.has(each) || count <= freeRecords) {
      if (!served.has(each)) freeRecords -= count;
      accepted.push(each);
    } else {
      const message = `host ${host} is skipped: with ${count} addresses per host, ${recordsRemedy}`;
      refused.push({ host, reason: "TooManyRecords", message });
    }
    yield;
  }
  return { accepted, refused };
}

/** The larger family loses addresses first, and neither loses its last one. They are sorted, so that all replicas keep the same. */
function firstAddresses({ A, AAAA }: FamilyTargets, count: number, isUsable: AddressTest): FamilyTargets {
  const first = (addresses: readonly string[], length: number): readonly string[] =>
    inOrderOfPreference(addresses.toSorted(), isUsable).slice(0, Math.max(1, length));
  const ipv4 = first(A, Math.max(Math.ceil(count / 2), count - AAAA.length));
  return { A: ipv4, AAAA: first(AAAA, count - ipv4.length) };
}

function countOf({ A, AAAA }: FamilyTargets): number {
  return A.length + AAAA.length;
}
