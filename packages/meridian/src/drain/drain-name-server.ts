import type { ClusterState } from "@meridian/gslb";
import { isSameTag } from "@meridian/gslb/decide";
import { nameServerRefusal } from "@meridian/gslb/internal/commands";
import { MeridianError } from "../meridian-error.ts";

/** The clusters that a command has read. */
type States = readonly { readonly published?: ClusterState | undefined }[];
type Drains = Parameters<typeof nameServerRefusal>[0]["drains"];

export interface NameServerCheck {
  /** The unexpired drains, which the operators may not have published yet. */
  readonly stored?: Drains;
  /** Whether a warning refuses the drain. */
  readonly isStrict?: boolean | undefined;
}

/** What `drain --name-server` would do. */
export interface NameServerEffect {
  readonly lines: readonly string[];
  /** Why an NS record may stay in the parent zone. */
  readonly warnings: readonly string[];
}

/**
 * Applies the operator's rule to the published state: the drained cluster's if it was read, or else a peer's.
 *
 * @throws MeridianError `RequestFailed` if the drain would be refused in any zone
 */
export function checkNameServerDrain(
  cluster: string,
  states: States,
  { stored = [], isStrict = false }: NameServerCheck,
): NameServerEffect {
  const refuse = (why: string): never => {
    throw new MeridianError("RequestFailed", `${cluster} was not drained: ${why}, or omit --name-server`);
  };
  const published = states.flatMap((each) => each.published ?? []);
  const own = published.find(({ geoTag }) => isSameTag(geoTag, cluster));
  const state = own ?? published.find(({ zones }) => zones.some(({ delegation }) => delegation));
  if (state === undefined || state.zones.some(({ delegation }) => delegation === undefined))
    return refuse(
      `the operator of ${state?.geoTag ?? cluster} does not report its delegation; upgrade it, or wait until it has started`,
    );
  const lines: string[] = [];
  const warnings: string[] = [];
  for (const { zone, parentZone, nameServer, peers, drains: known, delegation } of state.zones) {
    const target = peers.find(({ geoTag }) => isSameTag(geoTag, cluster));
    if (own === undefined && target === undefined) continue;
    const { provider, delegated, drained } = delegation!;
    if (delegated === undefined)
      return refuse(`${state.geoTag} cannot query the parent zone ${parentZone}; check its EDGE_DNS_SERVERS`);
    const servers = [...peers, { geoTag: state.geoTag, reachability: "reachable", via: undefined }].map(
      ({ geoTag, reachability, via }) => ({
        geoTag,
        isDelegated: delegated.includes(geoTag),
        answers: reachability === "reachable" && via === undefined,
        isLeaving: drained.includes(geoTag),
      }),
    );
    const others = servers.filter(({ geoTag }) => !isSameTag(geoTag, cluster));
    // The exceptions for drained servers settle races, which a command need not start.
    const drains = [...known, ...stored].map(({ geoTag, hosts }) => ({
      geoTag: servers.find((server) => isSameTag(server.geoTag, geoTag))?.geoTag ?? geoTag,
      hosts,
    }));
    const refusal = nameServerRefusal({
      self: { geoTag: cluster, isDelegated: true },
      peers: others,
      drains,
    });
    if (refusal !== undefined) refuse(`in ${zone}, ${refusal}; undrain or repair another cluster first`);
    lines.push(`The drain includes the name server of ${cluster} in ${zone}.`);
    if (!delegated.some((geoTag) => isSameTag(geoTag, cluster))) continue;
    if (own === undefined)
      warnings.push(
        target?.reachability === "unreachable"
          ? `${cluster} is unreachable, so it may be unable to remove its NS record from ${parentZone}; check with "meridian doctor"`
          : `${cluster} was not read, so it is unknown whether it can remove its NS record from ${parentZone}; add its --context`,
      );
    else if (provider === undefined)
      warnings.push(
        `${cluster} has no DNS provider, so ${parentZone} keeps delegating to it; remove the record "${zone} NS ${nameServer}" by hand, keep its glue, and add it again after the drain`,
      );
  }
  if (isStrict && warnings.length > 0)
    throw new MeridianError(
      "RequestFailed",
      `${cluster} was not drained, because --strict is set: ${warnings.join("; ")}`,
    );
  return { lines, warnings };
}

/**
 * What the operators have yet to do about a cluster's NS records, or `undefined` if nothing. Nobody waits for a record
 * that no provider manages.
 */
export function pendingNameServer(
  { action, cluster }: { readonly action: "drain" | "undrain"; readonly cluster: string },
  states: States,
): string | undefined {
  const has = (geoTags: readonly string[] = []): boolean => geoTags.some((tag) => isSameTag(tag, cluster));
  const isDrain = action === "drain";
  for (const { geoTag, zones } of states.flatMap((each) => each.published ?? []))
    for (const { zone, parentZone, peers, delegation } of zones) {
      if (delegation === undefined || !has([geoTag, ...peers.map((peer) => peer.geoTag)])) continue;
      const { provider, delegated, drained, refusal } = delegation;
      if (isDrain && refusal !== undefined && has([geoTag]))
        return `${cluster} keeps its NS record for ${zone}, because ${refusal}.`;
      if (has(drained) !== isDrain) return `Waiting for ${geoTag} to update the NS records of ${zone}.`;
      if (provider !== undefined && has(delegated) === isDrain)
        return `Waiting for ${parentZone} to ${isDrain ? "remove" : "restore"} the NS record of ${cluster}.`;
    }
  return undefined;
}

/** How long resolvers may cache the zones' NS records, in seconds. */
export function nameServerTtl(states: States): number {
  const zones = states.flatMap(({ published }) => published?.zones ?? []);
  return Math.max(0, ...zones.map(({ delegation }) => delegation?.ttlSeconds ?? 0));
}
