import type { ExposedOutcome, Server } from "../../decide/gslb-snapshot.ts";
import { noTargets } from "../../names/address-family.ts";
import { canonicalName } from "../../names/dns-name.ts";
import { exposedAddressesAnnotation } from "../../resources/gslb-annotations.ts";
import type { Gslb } from "../../resources/gslb.ts";
import { gatewaysMax } from "../../resources/status-limits.ts";
import { groupBy } from "../../text/group-by.ts";
import type { ObjectAddresses } from "../kinds/reference-kind.ts";
import { lastAcceptedHosts, lastGatewayAddresses } from "../last-gateways.ts";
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
  return resolved.reads.cost.inOneStep(
    () => addressesByGateway(gslb, resolved, sources),
    ({ message }) =>
      lastOfEachHost(
        gslb,
        resolved,
        `${objectSource} ${message}; annotate the Gslb with ${exposedAddressesAnnotation}`,
      ),
  );
}

/** Without targets, a host keeps what it last published. The status would give it the addresses of all Gateways. */
function lastOfEachHost({ status }: Gslb, { outcome }: ResolvedReference, problem?: string): ExposedOutcome {
  const servers = outcome.kind === "resolved" ? outcome.servers : (status?.servers ?? []);
  const unknown = { source: objectSource, ...(problem && { problem }) };
  return { ...unknown, hosts: new Map(servers.map(({ host = "" }) => [host, unknown])) };
}

/** Gives each host the addresses of its own Gateways in the status. `undefined` if the last addresses of the Gslb are right for every host. */
function addressesOfLastGateways(
  gslb: Gslb,
  { reads }: ResolvedReference,
  sources: HostAddressSources,
): ExposedOutcome | undefined {
  const listed = gslb.status?.gateways?.slice(0, gatewaysMax) ?? [];
  const isShared = listed.every(({ hosts }) => hosts === undefined);
  if (isShared && (listed.length < 2 || listed.some(({ addresses }) => addresses === undefined)))
    return undefined;
  const gateways = listed.map(({ name }) => ({
    hosts: new Set(lastAcceptedHosts(gslb, name, reads).map(canonicalName)),
    entries: lastGatewayAddresses(gslb, name),
  }));
  const outcomes = new Map<string, ExposedOutcome>();
  const hosts = new Map<string, ExposedOutcome>();
  for (const { host = "" } of gslb.status?.servers ?? []) {
    const name = canonicalName(host);
    const accepts = gateways.map((gateway) => gateway.hosts.has(name));
    const objectAddresses = (): ObjectAddresses => {
      const own = gateways.filter((_gateway, at) => accepts[at]);
      const isUnknown = own.some(({ entries }) => entries === undefined);
      return { entries: own.flatMap(({ entries = [] }) => entries), isUnknown, problems: [] };
    };
    hosts.set(
      host,
      outcomes.getOrInsertComputed(accepts.join(), () =>
        exposedAddresses(gslb, { ...sources, objectAddresses }),
      ),
    );
  }
  return { source: objectSource, hosts };
}

/** Whether a Gslb's hosts may have had different Gateways when its status was written. */
function mayHaveDiffered(
  { status }: Gslb,
  { gateways = [] }: Server,
  { objectAddresses }: ResolvedReference,
): boolean {
  if (status?.gateways !== undefined)
    return status.gateways.slice(0, gatewaysMax).some(({ hosts }) => hosts !== undefined);
  return gateways.length > 1 || objectAddresses().isMixed === true;
}

function addressesByGateway(
  gslb: Gslb,
  resolved: ResolvedReference,
  sources: HostAddressSources,
): ExposedOutcome {
  const { outcome, objectAddresses } = resolved;
  const isConfigured = hasConfiguredAddresses(gslb, sources.override);
  if (outcome.kind !== "resolved") {
    const { isMixed = false, isUnknown = false } = isConfigured ? {} : objectAddresses();
    const last = isMixed || isUnknown ? addressesOfLastGateways(gslb, resolved, sources) : undefined;
    return (
      last ??
      (isMixed ? lastOfEachHost(gslb, resolved) : exposedAddresses(gslb, { ...sources, objectAddresses }))
    );
  }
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
  if (groups.length <= 1) {
    const shared = addressesOf(outcome.servers[0]);
    // Unknown addresses are replaced by the last ones of the whole Gslb, which may be those of another host.
    const isKnown = isConfigured || shared.targets !== undefined || groups.length === 0;
    if (isKnown || !mayHaveDiffered(gslb, outcome.servers[0]!, resolved)) return shared;
  }

  const hosts = new Map<string, ExposedOutcome>();
  for (const group of groups) {
    const exposed = addressesOf(group[0], [...new Set(group.flatMap(({ host }) => sources.published(host)))]);
    for (const { host } of group) hosts.set(host, exposed);
  }
  return { source: [...hosts.values()][0]!.source, hosts };
}
