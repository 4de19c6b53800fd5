import { objectKey } from "@meridian/kube";
import type { ExposedOutcome } from "../decide/gslb-snapshot.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { ResolvedReference } from "../references/resolve-reference.ts";
import type { Gslb, GslbServer, GslbStatus } from "../resources/gslb.ts";
import type { BudgetLedger } from "./budget-ledger.ts";
import { gslbBytes, includedAddresses } from "./record-cost.ts";

/** What is left of a Gslb that exceeds the budget. */
export interface OverBudget {
  readonly message: string;
  /** Removes the hosts that are not served. */
  readonly limit: (requested: Requested) => Requested;
  readonly limitAddresses: (exposed: ExposedOutcome) => ExposedOutcome;
}

interface Requested {
  readonly gslb: Gslb;
  readonly resolved: ResolvedReference;
}

interface GslbRequest extends Requested {
  /** Lists the hosts and addresses that are already served. */
  readonly status: GslbStatus | undefined;
  /** Default: the addresses from the last request, or from the status. */
  readonly exposed?: ExposedOutcome | undefined;
}

/** Checks Gslbs against the budget. One that exceeds it keeps the hosts, and the number of addresses, in its status. */
export class GslbAdmission {
  readonly #ledger: Pick<BudgetLedger, "request" | "release">;
  readonly #addressCounts = new Map<string, number>();

  constructor(ledger: Pick<BudgetLedger, "request" | "release">) {
    this.#ledger = ledger;
  }

  check({ gslb, resolved: { outcome }, status, exposed }: GslbRequest): OverBudget | undefined {
    const key = objectKey(gslb.metadata);
    const { namespace = "", name = "", creationTimestamp: since = "" } = gslb.metadata;
    const servers: readonly GslbServer[] =
      outcome.kind === "resolved" ? outcome.servers : (status?.servers ?? []);
    const heldAddresses = status?.loadBalancer?.exposedIps ?? [];
    const addressesMax = Math.max(includedAddresses, heldAddresses.length);
    if (exposed?.targets !== undefined || exposed?.hosts !== undefined)
      this.#addressCounts.set(key, addressesOf(exposed).length);
    const addressCount = this.#addressCounts.get(key) ?? heldAddresses.length;
    const heldHosts = new Set(status?.servers?.map(({ host = "" }) => canonicalName(host)));
    const held = servers.filter(({ host = "" }) => heldHosts.has(canonicalName(host)));
    const refused = this.#ledger.request({
      kind: "Gslb",
      namespace,
      name,
      since,
      bytes: gslbBytes(servers, addressCount),
      heldBytes: gslbBytes(held, Math.min(addressCount, addressesMax)),
    });
    if (refused === undefined) return undefined;
    const kept = refused.grantedBytes > 0 ? held : [];
    const addressesText =
      addressCount > addressesMax && kept.length > 0
        ? `, with ${addressesMax} of ${addressCount} addresses`
        : "";
    return {
      message: `only ${kept.length} of ${servers.length} hosts are served${addressesText}: ${refused.message}`,
      limit: (requested) => withHosts(requested, kept.length > 0 ? heldHosts : new Set()),
      limitAddresses(all) {
        const current = addressesOf(all);
        const known = new Set(current);
        const ranked = new Set([...heldAddresses.filter((address) => known.has(address)), ...current]);
        return withAddresses(all, new Set([...ranked].slice(0, addressesMax)));
      },
    };
  }

  forget(key: string): void {
    this.#addressCounts.delete(key);
    this.#ledger.release("Gslb", key);
  }
}

/** The status is limited too, because its hosts are served if the reference does not resolve. */
function withHosts({ gslb, resolved }: Requested, hosts: ReadonlySet<string>): Requested {
  const isKept = ({ host = "" }: GslbServer): boolean => hosts.has(canonicalName(host));
  const { outcome } = resolved;
  if (outcome.kind === "resolved")
    return {
      gslb,
      resolved: { ...resolved, outcome: { ...outcome, servers: outcome.servers.filter(isKept) } },
    };
  const status = gslb.status && { ...gslb.status, servers: gslb.status.servers?.filter(isKept) ?? [] };
  return { gslb: { ...gslb, ...(status && { status }) }, resolved };
}

function addressesOf(exposed: ExposedOutcome): readonly string[] {
  const outcomes = [...new Set([exposed, ...(exposed.hosts?.values() ?? [])])];
  return [...new Set(outcomes.flatMap(({ targets }) => (targets ? [...targets.A, ...targets.AAAA] : [])))];
}

function withAddresses(exposed: ExposedOutcome, kept: ReadonlySet<string>): ExposedOutcome {
  const { targets, hosts } = exposed;
  const isKept = (address: string): boolean => kept.has(address);
  return {
    ...exposed,
    ...(targets && { targets: { A: targets.A.filter(isKept), AAAA: targets.AAAA.filter(isKept) } }),
    ...(hosts && { hosts: new Map([...hosts].map(([host, own]) => [host, withAddresses(own, kept)])) }),
  };
}
