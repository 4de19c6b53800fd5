import { getOrInsert } from "@meridian/runtime/internal";
import type { ExposedOutcome, Server } from "../../decide/gslb-snapshot.ts";
import { noTargets, splitFamilies } from "../../names/address-family.ts";
import { exposedAddressesAnnotation } from "../../resources/gslb-annotations.ts";
import type { Gslb } from "../../resources/gslb.ts";
import { addressesMax } from "../../resources/status-limits.ts";
import { groupBy } from "../../text/group-by.ts";
import type { ResolvedReference } from "../resolve-reference.ts";
import { keepAddresses, type AddressGrace } from "./address-grace.ts";
import {
  exposedAddresses,
  hasConfiguredAddresses,
  objectSource,
  type ExposedSources,
} from "./exposed-addresses.ts";

export interface HostAddressSources
  extends Omit<ExposedSources, "objectAddresses">, Pick<AddressGrace, "before" | "graceMs" | "clock"> {
  /** The local targets that were last published for a host. */
  readonly published: (host: string) => readonly string[];
}

/** The addresses of a Gslb's hosts. Usually all share them; hosts behind different Gateways get their own. */
export function hostAddresses(
  gslb: Gslb,
  resolved: ResolvedReference,
  sources: HostAddressSources,
): ExposedOutcome {
  const exposed = resolved.reads.cost.inOneStep(
    () => addressesByGateway(gslb, resolved, sources),
    ({ message }) =>
      unknownForEachHost(
        gslb,
        resolved,
        `${objectSource} ${message}; annotate the Gslb with ${exposedAddressesAnnotation}`,
      ),
  );
  return withLastOfEachHost(exposed, gslb, resolved);
}

/** Without targets, a host keeps what it last published. `status.loadBalancer` has the addresses of all Gateways. */
function unknownForEachHost(gslb: Gslb, resolved: ResolvedReference, problem?: string): ExposedOutcome {
  const unknown = { source: objectSource, ...(problem && { problem }) };
  return { ...unknown, hosts: new Map(hostsOf(gslb, resolved).map((host) => [host, unknown])) };
}

/** Replaces unknown addresses with those that the status lists for each host, if it does. */
function withLastOfEachHost(
  exposed: ExposedOutcome,
  gslb: Gslb,
  resolved: ResolvedReference,
): ExposedOutcome {
  const listed = gslb.status?.servers?.filter(({ exposedIps }) => exposedIps !== undefined) ?? [];
  if (listed.length === 0 || exposed.targets !== undefined) return exposed;
  const lastByHost = new Map(listed.map(({ host, exposedIps }) => [host, exposedIps]));
  // Hosts with equal addresses share an outcome, so that their proxies are checked once.
  const outcomes = new Map<ExposedOutcome, Map<string, ExposedOutcome>>();
  const outcomeOf = (host: string): ExposedOutcome => {
    const own = exposed.hosts?.get(host) ?? exposed;
    const last = lastByHost.get(host)?.slice(0, 2 * addressesMax);
    if (own.targets !== undefined || last === undefined) return own;
    const byAddresses = getOrInsert(outcomes, own, () => new Map<string, ExposedOutcome>());
    return getOrInsert(byAddresses, last.join(), () => ({ ...own, targets: splitFamilies(last).targets }));
  };
  return { ...exposed, hosts: new Map(hostsOf(gslb, resolved).map((host) => [host, outcomeOf(host)])) };
}

function hostsOf({ status }: Gslb, { outcome }: ResolvedReference): readonly string[] {
  return (outcome.kind === "resolved" ? outcome.servers : (status?.servers ?? [])).map(
    ({ host = "" }) => host,
  );
}

function addressesByGateway(
  gslb: Gslb,
  resolved: ResolvedReference,
  sources: HostAddressSources,
): ExposedOutcome {
  const { outcome, objectAddresses } = resolved;
  const isConfigured = hasConfiguredAddresses(gslb, sources.override);
  if (outcome.kind !== "resolved")
    return !isConfigured && objectAddresses().isMixed === true
      ? unknownForEachHost(gslb, resolved)
      : exposedAddresses(gslb, { ...sources, objectAddresses });
  const configured = isConfigured ? exposedAddresses(gslb, { ...sources, objectAddresses }) : undefined;

  const addressesOf = (server: Server | undefined, last?: readonly string[]): ExposedOutcome => {
    const { host = "", gateways, outage, unready } = server ?? {};
    const found =
      configured ?? exposedAddresses(gslb, { ...sources, objectAddresses: () => objectAddresses(gateways) });
    // No grace period: the host is down for a known reason, which a condition reports.
    if (outage !== undefined) return found;
    const current =
      unready === undefined ? found : { source: found.source, targets: noTargets, lacking: unready };
    const before = sources.before?.hosts?.get(host) ?? sources.before;
    const exposed = isConfigured || gateways === undefined ? current : { ...current, gateways };
    return keepAddresses(exposed, { ...sources, before, last, status: gslb.status });
  };

  const groups = groupBy(outcome.servers, ({ gateways, outage, unready }) =>
    JSON.stringify([isConfigured || gateways, outage, unready]),
  );
  if (groups.length <= 1) return addressesOf(outcome.servers[0]);

  const hosts = new Map<string, ExposedOutcome>();
  for (const group of groups) {
    const exposed = addressesOf(group[0], [...new Set(group.flatMap(({ host }) => sources.published(host)))]);
    for (const { host } of group) hosts.set(host, exposed);
  }
  return { source: [...hosts.values()][0]!.source, hosts };
}
