import type { AddressTest } from "../decide/address-preference.ts";
import type { ExposedOutcome, ReferenceProblem } from "../decide/gslb-snapshot.ts";
import type { ResolvedReference } from "../references/resolve-reference.ts";
import { healthCheckAnnotations } from "../resources/gslb-annotations.ts";
import type { Gslb, GslbServer, GslbStatus } from "../resources/gslb.ts";
import { withAddresses } from "./address-limit.ts";
import { withLastServices } from "./last-services.ts";
import { hostOf, type GslbSize } from "./served-part.ts";

/** What is left of a Gslb that exceeds the budget. */
export interface OverBudget {
  readonly message: string;
  /** Removes the hosts, Services and health checks that do not fit. */
  readonly limit: (requested: Requested) => Requested;
  readonly limitAddresses: (exposed: ExposedOutcome, isUsable?: AddressTest) => ExposedOutcome;
}

export interface Requested {
  readonly gslb: Gslb;
  readonly resolved: ResolvedReference;
}

/** What a Gslb keeps of the size that it asked for. */
export interface Kept {
  readonly servers: readonly GslbServer[];
  readonly addressesMax: number;
  /** Its hosts keep the Services in the status, instead of their new ones. */
  readonly hasLastServices: boolean;
  readonly skipsChecks: boolean;
}

/** @param problem names the limit and the remedy */
export function overBudget(
  kept: Kept,
  {
    requested: { servers, addresses },
    status,
    problem,
  }: { readonly requested: GslbSize; readonly status: GslbStatus | undefined; readonly problem: string },
): OverBudget {
  const { addressesMax, hasLastServices, skipsChecks } = kept;
  const hosts = new Set(kept.servers.map(hostOf));
  const overBudgetHosts = servers.length - kept.servers.length;
  const preferred = status?.loadBalancer?.exposedIps ?? [];
  const parts = [`${kept.servers.length} of ${servers.length} hosts are served`];
  if (hosts.size > 0 && addresses.all > addressesMax)
    parts.push(`with ${addressesMax} of ${addresses.all} addresses`);
  if (hasLastServices) parts.push("with their last Services");
  if (skipsChecks) parts.push("without health checks");
  return {
    message: `${parts.join(", ")}: ${problem}`,
    limit({ gslb, resolved }) {
      const outcome = hasLastServices ? withoutNewServices(resolved.outcome, status) : resolved.outcome;
      const limited = {
        gslb: skipsChecks ? withoutChecks(gslb) : gslb,
        resolved: { ...resolved, outcome: { ...outcome, overBudgetHosts } },
      };
      return withHosts(limited, hosts);
    },
    limitAddresses: (all, isUsable = () => true) =>
      withAddresses(all, { hosts, preferred, isUsable, count: addressesMax }),
  };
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

export function withoutChecks(gslb: Gslb): Gslb {
  const kept = Object.entries(gslb.metadata.annotations ?? {}).filter(
    ([name]) => !name.startsWith(healthCheckAnnotations.protocol),
  );
  return { ...gslb, metadata: { ...gslb.metadata, annotations: Object.fromEntries(kept) } };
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
