import { requestedNameServers } from "../delegation/name-server-drain.ts";
import type { TrafficTracker } from "../fleet/traffic-tracker.ts";
import type { Peers } from "../peers/peers.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { scopeMax, type StoredEntry } from "../state/stored-history.ts";

/** The start of a drain, a failback request or the loss of a peer. */
export type FleetFact = Pick<StoredEntry, "cause" | "cluster" | "by" | "note" | "scope">;

const drainCauses = ["Draining", "Drained", "Undraining"];

/** The facts that hold now, by an ID that has the cause, the cluster and the hosts. */
export function fleetFacts(
  fleet: Pick<TrafficTracker, "zones" | "failbacks">,
  peers: Pick<Peers, "sessions">,
): ReadonlyMap<string, FleetFact> {
  const facts = new Map<string, FleetFact>();
  const add = (fact: FleetFact, instance = ""): void => {
    const { cause, cluster = "", scope = [] } = fact;
    const id = [cause, cluster, scope.join(), instance].join(" ");
    facts.set(id, { ...facts.get(id), ...fact });
  };
  for (const [zone, { active }] of fleet.zones) {
    for (const { geoTag: cluster, contact, link } of peers.sessions(zone))
      if (!contact.isUp && link.reachability !== "unknown") add({ cause: "Unreachable", cluster });
    for (const { geoTag: cluster, hosts, by, reason: note, share, isRising } of active) {
      const cause = share === undefined ? "Drained" : isRising ? "Undraining" : "Draining";
      // The author and the reason are those of the drain, not of the undrain.
      const details = isRising ? {} : { by, note };
      add({ cause, cluster, ...omitUndefined({ ...details, scope: hosts?.slice(0, scopeMax) }) });
    }
  }
  for (const { active } of fleet.zones.values())
    for (const cluster of requestedNameServers(active)) add({ cause: "NameServerDrained", cluster });
  for (const local of fleet.failbacks) {
    if (local.state === "refused" || local.state === "expired") continue;
    const details = { note: local.object.data?.["reason"], scope: local.request.hosts?.slice(0, scopeMax) };
    add({ cause: "FailbackRequested", ...omitUndefined(details) }, local.object.metadata.name);
  }
  return facts;
}

/** What happened between two sets of facts. */
export function factChanges(
  before: Iterable<string>,
  after: ReadonlyMap<string, FleetFact>,
): readonly FleetFact[] {
  const known = new Set(before);
  const ended = [...known].flatMap((id): FleetFact[] => {
    const [start = "", cluster = "", scope = ""] = id.split(" ");
    if (start === "Unreachable") return after.has(id) ? [] : [{ cause: "Reachable", cluster }];
    if (start === "NameServerDrained")
      return after.has(id) ? [] : [{ cause: "NameServerUndrained", cluster }];
    // A drain that enters another phase has not ended.
    if (!drainCauses.includes(start) || drainCauses.some((cause) => after.has(id.replace(start, cause))))
      return [];
    return [{ cause: "Undrained", cluster, ...(scope !== "" && { scope: scope.split(",") }) }];
  });
  return [
    ...new Map(ended.map((fact) => [JSON.stringify(fact), fact])).values(),
    ...[...after].flatMap(([id, fact]) => (known.has(id) ? [] : fact)),
  ];
}
