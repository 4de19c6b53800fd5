import type { TrafficTracker } from "../fleet/traffic-tracker.ts";
import type { Peers } from "../peers/peers.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { scopeMax, type HistoryCause, type StoredEntry } from "../state/stored-history.ts";

/** The start of a drain, a failback request or the loss of a peer. */
export type FleetFact = Pick<StoredEntry, "cause" | "cluster" | "by" | "note" | "scope">;

const endCauses: Readonly<Record<string, HistoryCause>> = { Unreachable: "Reachable", Drained: "Undrained" };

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
    for (const { geoTag: cluster, hosts, by, reason: note } of active)
      add({ cause: "Drained", cluster, ...omitUndefined({ by, note, scope: hosts?.slice(0, scopeMax) }) });
  }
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
    const cause = after.has(id) ? undefined : endCauses[start];
    return cause === undefined ? [] : [{ cause, cluster, ...(scope !== "" && { scope: scope.split(",") }) }];
  });
  return [...ended, ...[...after].flatMap(([id, fact]) => (known.has(id) ? [] : fact))];
}
