import { objectKey } from "@meridian/kube";
import type { ExposedOutcome } from "../decide/gslb-snapshot.ts";
import type { ResolvedReference } from "../references/resolve-reference.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbServer, GslbStatus } from "../resources/gslb.ts";
import {
  backendCount,
  exposedCounts,
  gslbBytes,
  serviceBytes,
  servicesBytes,
} from "../resources/record-cost.ts";
import { addressCountsOf, type KnownAddresses } from "./address-limit.ts";
import { heldCeiling, type Demand } from "./allocate.ts";
import type { BudgetLedger, RefusedObject } from "./budget-ledger.ts";
import { hasRecoveringHost, withLastServices } from "./last-services.ts";
import { overBudget, withoutChecks, type Kept, type OverBudget, type Requested } from "./over-budget.ts";
import type { PeerOnlyAdmission } from "./peer-only-admission.ts";
import { hostOf, servedPartOf, type GslbSize, type ServedPart } from "./served-part.ts";
import { checkBytes, hasNewCheck, keptRecordBytes, policyBytes } from "./settings-cost.ts";

interface GslbRequest extends Requested {
  /** Lists the hosts and addresses that are already served. */
  readonly status: GslbStatus | undefined;
  readonly stored?: () => readonly DnsEndpointRecord[] | undefined;
}

type Estimate = Pick<Demand, "bytes" | "deflatedBytes" | "uncheckedBytes">;

/** What was added to the served hosts since the status was written. */
interface Additions {
  readonly hasServices: boolean;
  readonly hasCheck: boolean;
}

interface Served {
  readonly served: ServedPart;
  readonly additions: Additions;
}

const longPolicyText =
  "; shorter lists in spec.strategy.weight and the meridian/ annotations also take less memory";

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
    const estimate = this.#estimator(served)({ servers, addresses: exposedCounts(gslb.status) });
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
    const addresses = this.#addresses.get(objectKey(gslb.metadata)) ?? exposedCounts(status);
    const requested = { servers: serversOf({ status }, resolved), addresses };
    const served = servedPartOf(requested, status);
    this.#peerOnly.release(served.renamedHosts);
    const additions = this.#additions(request, served);
    const demand = this.#demand(request, { requested, served, additions });
    const refused = this.#request(demand, served.newHosts);
    if (refused === undefined) return undefined;
    const kept = keptOf(demand, refused.grantedBytes, { served, additions });
    const problem = refused.message + (policyBytes(gslb, stored) > 0 ? longPolicyText : "");
    return overBudget(kept, { requested, status, problem });
  }

  forget(key: string): void {
    this.#addresses.delete(key);
    this.#ledger.release("Gslb", key);
  }

  #additions({ gslb, status }: GslbRequest, { servers, addresses }: ServedPart): Additions {
    return {
      hasServices: servicesBytes(servers) > servicesBytes(status?.servers ?? []),
      hasCheck: this.#runsChecks && addresses.all > 1 && hasNewCheck(gslb),
    };
  }

  #demand(
    request: GslbRequest,
    { requested, served, additions }: Served & { readonly requested: GslbSize },
  ): Demand {
    const { gslb, status, stored } = request;
    const estimate = this.#estimator(gslb, stored);
    const all = estimate(requested);
    const isAllServed = served.newHosts.length === 0 && requested.addresses.all <= served.addressesMax;
    const held = isAllServed ? all : estimate(served);
    const base = { ...identityOf(gslb), bytes: all.bytes, heldBytes: held.bytes };
    const previous = this.#withoutAdditions(request, { served, additions });
    if (previous === undefined || previous.bytes >= held.bytes) return { ...held, ...base };
    const isRecovering = hasRecoveringHost(served.servers, status);
    return { ...previous, ...base, previousBytes: previous.bytes, ...(isRecovering && { isRecovering }) };
  }

  /** The estimate of the served hosts as their status describes them. `undefined` if nothing was added. */
  #withoutAdditions(
    { gslb, status, stored }: GslbRequest,
    { served: { servers, addresses }, additions: { hasServices, hasCheck } }: Served,
  ): Estimate | undefined {
    if (!hasServices && !hasCheck) return undefined;
    const estimate = this.#estimator(hasCheck ? withoutChecks(gslb) : gslb, stored);
    return estimate({ servers: hasServices ? withLastServices(servers, status) : servers, addresses });
  }

  /** If it is granted, the new hosts stop counting as hosts that only peers declare. */
  #request(demand: Demand, newHosts: readonly string[]): RefusedObject | undefined {
    const replacedBytes = this.#peerOnly.heldBytesOf(newHosts);
    const refused = this.#ledger.request(replacedBytes > 0 ? { ...demand, replacedBytes } : demand);
    if (refused !== undefined) return refused;
    this.#peerOnly.release(newHosts);
    if (replacedBytes > 0) this.#ledger.record(demand);
    return undefined;
  }

  /** Adds the Gslb's settings to `gslbBytes`, which includes the check of one address per host. */
  #estimator(gslb: Gslb, stored?: GslbRequest["stored"]): (size: GslbSize) => Estimate {
    const perHost = policyBytes(gslb, stored);
    const keptBytes = keptRecordBytes(gslb, stored);
    const perAddress = this.#runsChecks ? checkBytes(gslb) : 0;
    return ({ servers, addresses }) => {
      const ofHosts = gslbBytes(servers, addresses, this.#peerCount());
      const ceilingBytes = heldCeiling * (ofHosts - serviceBytes * backendCount(servers));
      const uncheckedBytes = Math.max(ofHosts, servers.length > 0 ? keptBytes : 0) + servers.length * perHost;
      const bytes = uncheckedBytes + servers.length * perAddress * Math.max(0, addresses.all - 1);
      if (bytes <= ceilingBytes) return uncheckedBytes < bytes ? { bytes, uncheckedBytes } : { bytes };
      return { bytes, deflatedBytes: uncheckedBytes <= ceilingBytes ? uncheckedBytes : 0 };
    };
  }
}

/** What a refused Gslb can keep with its grant. It gives up its additions first, then its health checks, then its hosts. */
function keptOf(
  { heldBytes, previousBytes = heldBytes }: Demand,
  grantedBytes: number,
  { served, additions }: Served,
): Kept {
  const { addressesMax } = served;
  if (grantedBytes === 0 || served.servers.length === 0)
    return { servers: [], addressesMax, hasLastServices: false, skipsChecks: false };
  const losesAdditions = previousBytes < heldBytes && grantedBytes < heldBytes;
  return {
    servers: served.servers,
    addressesMax,
    hasLastServices: losesAdditions && additions.hasServices,
    skipsChecks: (losesAdditions && additions.hasCheck) || grantedBytes < previousBytes,
  };
}

/** Falls back to the servers in the status if the reference did not resolve. */
export function serversOf(
  { status }: { readonly status?: GslbStatus | undefined },
  { outcome }: ResolvedReference,
): readonly GslbServer[] {
  return outcome.kind === "resolved" ? outcome.servers : (status?.servers ?? []);
}

export function identityOf({ metadata }: Gslb): Omit<Demand, "bytes" | "heldBytes"> {
  const { namespace = "", name = "", creationTimestamp: since = "" } = metadata;
  return { kind: "Gslb", namespace, name, since };
}
