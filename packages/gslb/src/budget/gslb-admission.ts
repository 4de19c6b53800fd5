import { objectKey } from "@meridian/kube";
import type { AddressTest } from "../decide/address-preference.ts";
import type { ExposedOutcome, ReferenceProblem } from "../decide/gslb-snapshot.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { ResolvedReference } from "../references/resolve-reference.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { healthCheckAnnotations } from "../resources/gslb-annotations.ts";
import type { Gslb, GslbServer, GslbStatus } from "../resources/gslb.ts";
import {
  backendCount,
  exposedCounts,
  gslbBytes,
  includedAddresses,
  paddedName,
  serviceBytes,
  servicesBytes,
  type AddressCounts,
} from "../resources/record-cost.ts";
import { statusHosts } from "../names/status-hosts.ts";
import { addressCountsOf, heldPerHost, withAddresses, type KnownAddresses } from "./address-limit.ts";
import { heldCeiling, type Demand } from "./allocate.ts";
import type { BudgetLedger } from "./budget-ledger.ts";
import { hasRecoveringHost, withLastServices } from "./last-services.ts";
import type { PeerOnlyAdmission } from "./peer-only-admission.ts";
import { checkBytes, hasNewCheck, keptRecordBytes, policyBytes } from "./settings-cost.ts";

/** What is left of a Gslb that exceeds the budget. */
export interface OverBudget {
  readonly message: string;
  /** Removes the hosts, Services and health checks that do not fit. */
  readonly limit: (requested: Requested) => Requested;
  readonly limitAddresses: (exposed: ExposedOutcome, isUsable?: AddressTest) => ExposedOutcome;
}

interface Requested {
  readonly gslb: Gslb;
  readonly resolved: ResolvedReference;
}

interface GslbRequest extends Requested {
  /** Lists the hosts and addresses that are already served. */
  readonly status: GslbStatus | undefined;
  readonly stored?: () => readonly DnsEndpointRecord[] | undefined;
}

type Estimate = Pick<Demand, "bytes" | "deflatedBytes" | "uncheckedBytes">;

/** Checks Gslbs against the budget. One that exceeds it keeps the hosts, and the number of addresses, in its status. */
export class GslbAdmission {
  readonly #ledger: Pick<BudgetLedger, "record" | "request" | "release">;
  readonly #peerOnly: Pick<PeerOnlyAdmission, "heldBytesOf" | "release">;
  readonly #peerCount: () => number;
  readonly #runsChecks: boolean;
  readonly #addresses = new Map<string, KnownAddresses>();

  constructor(
    ledger: Pick<BudgetLedger, "record" | "request" | "release">,
    peerOnly: Pick<PeerOnlyAdmission, "heldBytesOf" | "release">,
    { peerCount, runsChecks = false }: { readonly peerCount: () => number; readonly runsChecks?: boolean },
  ) {
    this.#ledger = ledger;
    this.#peerOnly = peerOnly;
    this.#peerCount = peerCount;
    this.#runsChecks = runsChecks;
  }

  /** Counts the hosts in a Gslb's status. At startup, call it for every Gslb before the first `check`. */
  reserve(gslb: Gslb): void {
    const { servers = [] } = gslb.status ?? {};
    const served = hasNewCheck(gslb) ? withoutChecks(gslb) : gslb;
    const estimate = this.#estimator(served)(servers, exposedCounts(gslb.status));
    this.#peerOnly.release(servers.map(hostOf));
    this.#ledger.record({ ...identityOf(gslb), ...estimate, heldBytes: estimate.bytes });
  }

  /** Records a Gslb's addresses. Until then, those in its status count. @returns whether to `check` it again */
  setAddresses({ metadata, status }: Gslb, exposed: ExposedOutcome): boolean {
    if (exposed.targets === undefined && exposed.hosts === undefined) return false;
    const key = objectKey(metadata);
    const before: KnownAddresses = this.#addresses.get(key) ?? exposedCounts(status);
    const counts = addressCountsOf(exposed);
    const sets =
      exposed.hosts && [...new Set(exposed.hosts.values())].flatMap(({ targets }) => targets ?? []);
    this.#addresses.set(key, sets === undefined ? counts : { ...counts, sets });
    const hasNewSets = sets !== undefined && before.sets === undefined;
    return hasNewSets || counts.all !== before.all || counts.ipv6 !== before.ipv6;
  }

  check(request: GslbRequest): OverBudget | undefined {
    const { gslb, resolved, status, stored } = request;
    const key = objectKey(gslb.metadata);
    const servers = serversOf({ status }, resolved);
    const heldAddresses = status?.loadBalancer?.exposedIps ?? [];
    const inStatus = exposedCounts(status);
    const addresses: KnownAddresses = this.#addresses.get(key) ?? inStatus;
    const addressesMax = Math.max(includedAddresses, heldPerHost(heldAddresses, addresses));
    const heldHosts = statusHosts(status);
    const hosts = servers.map(hostOf);
    const addedHosts = hosts.filter((host) => !heldHosts.has(host));
    const isRenamed = addedHosts.length > 0 && isReplacementFor(servers, status?.servers ?? []);
    if (isRenamed) this.#peerOnly.release(addedHosts);
    const newHosts = isRenamed ? [] : addedHosts;
    const held = newHosts.length === 0 ? servers : servers.filter((_, at) => heldHosts.has(hosts[at]!));
    const estimate = this.#estimator(gslb, stored);
    const all = estimate(servers, addresses);
    const isAllHeld = newHosts.length === 0 && addresses.all <= addressesMax;
    // `withAddresses` prefers the addresses in the status and then IPv4, so refused IPv6 addresses must not count.
    const heldCounts =
      addresses.all <= addressesMax
        ? addresses
        : { all: addressesMax, ipv6: Math.min(addresses.ipv6, inStatus.ipv6) };
    const current = isAllHeld ? all : estimate(held, heldCounts);
    const { addsServices, addsCheck, before = current } = this.#additions(request, held, heldCounts);
    const previous = before.bytes < current.bytes ? before : current;
    const demand = {
      ...identityOf(gslb),
      ...previous,
      ...(previous !== current && { previousBytes: previous.bytes }),
      ...(previous !== current && hasRecoveringHost(held, status) && { isRecovering: true }),
      bytes: all.bytes,
      heldBytes: current.bytes,
    };
    const replacedBytes = this.#peerOnly.heldBytesOf(newHosts);
    const refused = this.#ledger.request(replacedBytes > 0 ? { ...demand, replacedBytes } : demand);
    if (refused === undefined) {
      this.#peerOnly.release(newHosts);
      if (replacedBytes > 0) this.#ledger.record(demand);
      return undefined;
    }
    const kept = refused.grantedBytes > 0 ? held : [];
    const keptHosts = new Set(kept.map(hostOf));
    const isReverted = kept.length > 0 && previous !== current && refused.grantedBytes < current.bytes;
    const keepsLastServices = isReverted && addsServices;
    const skipsChecks =
      (isReverted && addsCheck) || (kept.length > 0 && refused.grantedBytes < previous.bytes);
    const servicesText = keepsLastServices ? ", with their last Services" : "";
    const checksText = skipsChecks ? ", without health checks" : "";
    const addressesText =
      addresses.all > addressesMax && kept.length > 0
        ? `, with ${addressesMax} of ${addresses.all} addresses`
        : "";
    const policyText =
      policyBytes(gslb, stored) > 0
        ? "; shorter lists in spec.strategy.weight and the meridian/ annotations also take less memory"
        : "";
    return {
      message: `${kept.length} of ${servers.length} hosts are served${addressesText}${servicesText}${checksText}: ${refused.message}${policyText}`,
      limit(requested) {
        const requestedOutcome = requested.resolved.outcome;
        const outcome = keepsLastServices ? withoutNewServices(requestedOutcome, status) : requestedOutcome;
        const limited = {
          gslb: skipsChecks ? withoutChecks(requested.gslb) : requested.gslb,
          resolved: {
            ...requested.resolved,
            outcome: { ...outcome, overBudgetHosts: servers.length - kept.length },
          },
        };
        return withHosts(limited, keptHosts);
      },
      limitAddresses: (all, isUsable = () => true) =>
        withAddresses(all, { hosts: keptHosts, preferred: heldAddresses, isUsable, count: addressesMax }),
    };
  }

  forget(key: string): void {
    this.#addresses.delete(key);
    this.#ledger.release("Gslb", key);
  }

  /** What was added to the served hosts since the status was written, and their estimate without it. */
  #additions(
    { gslb, status, stored }: GslbRequest,
    held: readonly GslbServer[],
    addresses: AddressCounts,
  ): { readonly addsServices: boolean; readonly addsCheck: boolean; readonly before?: Estimate } {
    const addsServices = servicesBytes(held) > servicesBytes(status?.servers ?? []);
    const addsCheck = this.#runsChecks && addresses.all > 1 && hasNewCheck(gslb);
    if (!addsServices && !addsCheck) return { addsServices, addsCheck };
    const estimate = this.#estimator(addsCheck ? withoutChecks(gslb) : gslb, stored);
    return {
      addsServices,
      addsCheck,
      before: estimate(addsServices ? withLastServices(held, status) : held, addresses),
    };
  }

  /** Adds the Gslb's settings to `gslbBytes`, which includes the check of one address per host. */
  #estimator(
    gslb: Gslb,
    stored?: GslbRequest["stored"],
  ): (servers: readonly GslbServer[], addresses: AddressCounts) => Estimate {
    const perHost = policyBytes(gslb, stored);
    const keptBytes = keptRecordBytes(gslb, stored);
    const perAddress = this.#runsChecks ? checkBytes(gslb) : 0;
    return (servers, addresses) => {
      const ofHosts = gslbBytes(servers, addresses, this.#peerCount());
      const ceilingBytes = heldCeiling * (ofHosts - serviceBytes * backendCount(servers));
      const uncheckedBytes = Math.max(ofHosts, servers.length > 0 ? keptBytes : 0) + servers.length * perHost;
      const bytes = uncheckedBytes + servers.length * perAddress * Math.max(0, addresses.all - 1);
      if (bytes <= ceilingBytes) return uncheckedBytes < bytes ? { bytes, uncheckedBytes } : { bytes };
      return { bytes, deflatedBytes: uncheckedBytes <= ceilingBytes ? uncheckedBytes : 0 };
    };
  }
}

/** Falls back to the servers in the status if the reference did not resolve. */
export function serversOf(
  { status }: { readonly status?: GslbStatus | undefined },
  { outcome }: ResolvedReference,
): readonly GslbServer[] {
  return outcome.kind === "resolved" ? outcome.servers : (status?.servers ?? []);
}

/** Whether hosts fit the room of the served ones. If they counted as new, a refused object could take that room first. */
function isReplacementFor(servers: readonly GslbServer[], served: readonly GslbServer[]): boolean {
  const bytesOf = (each: readonly GslbServer[]): number => {
    const padded = each.map((server) => ({
      ...server,
      host: paddedName(server.host ?? ""),
    }));
    return gslbBytes(padded, { all: 0, ipv6: 0 }, 0);
  };
  return servers.length <= served.length && bytesOf(servers) <= bytesOf(served);
}

function hostOf({ host = "" }: GslbServer): string {
  return canonicalName(host);
}

const tooManyServices: ReferenceProblem = {
  reason: "TooComplex",
  message:
    "the referenced object's new Services exceed the memory budget; until they fit, the hosts keep their last Services",
};

function withoutNewServices(
  outcome: ResolvedReference["outcome"],
  status: GslbStatus | undefined,
): ResolvedReference["outcome"] {
  if (outcome.kind !== "resolved") return outcome;
  const problems = [tooManyServices, ...(outcome.problems ?? [])];
  return { ...outcome, servers: withLastServices(outcome.servers, status), problems };
}

function withoutChecks(gslb: Gslb): Gslb {
  const kept = Object.entries(gslb.metadata.annotations ?? {}).filter(
    ([name]) => !name.startsWith(healthCheckAnnotations.protocol),
  );
  return { ...gslb, metadata: { ...gslb.metadata, annotations: Object.fromEntries(kept) } };
}

export function identityOf({ metadata }: Gslb): Omit<Demand, "bytes" | "heldBytes"> {
  const { namespace = "", name = "", creationTimestamp: since = "" } = metadata;
  return { kind: "Gslb", namespace, name, since };
}

/** The status is limited too, because its hosts are served if the reference does not resolve. */
function withHosts({ gslb, resolved }: Requested, hosts: ReadonlySet<string>): Requested {
  const isKept = (server: GslbServer): boolean => hosts.size > 0 && hosts.has(hostOf(server));
  const { outcome } = resolved;
  if (outcome.kind === "resolved")
    return {
      gslb,
      resolved: { ...resolved, outcome: { ...outcome, servers: outcome.servers.filter(isKept) } },
    };
  const status = gslb.status && { ...gslb.status, servers: gslb.status.servers?.filter(isKept) ?? [] };
  return { gslb: { ...gslb, ...(status && { status }) }, resolved };
}
