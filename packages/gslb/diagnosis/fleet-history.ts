import { formatTime } from "@meridian/kube";
import { sumOf } from "../src/decide/answer-shares.ts";
import { namedHostsMax } from "../src/decide/difference.ts";
import { canonicalName } from "../src/names/dns-name.ts";
import { omitUndefined } from "../src/resources/omit-undefined.ts";
import { hostsOfMove, type StoredEntry, type StoredMove } from "../src/state/stored-history.ts";
import { groupBy } from "../src/text/group-by.ts";
import type { ClusterFacts, KnownClusters } from "./cluster-facts.ts";
import type { RemovedHosts } from "./fleet-model.ts";
import type {
  FleetHistory,
  HistoryCause,
  HistoryEntry,
  HistoryMove,
  HistoryQuery,
  TrafficMinute,
} from "./history-model.ts";
import { entryText } from "./history-text.ts";

/** An entry, with the cluster that recorded it. */
type Report = StoredEntry & { readonly reporter: string };
type Reports = readonly [Report, ...Report[]];

/** Clusters that record the same cause within this time have seen one event. It allows for polling and for clock skew. */
const sameEventMs = 45_000;
/** In each list, one cause ends the state that another began. */
const drainCauses: readonly (readonly HistoryCause[])[] = [
  ["Draining", "Drained", "Undraining", "Undrained"],
  ["NameServerDrained", "NameServerUndrained"],
];
const removalsShownMs = 86_400_000;

export function fleetHistory({ clusters, unmatched }: KnownClusters, query: HistoryQuery): FleetHistory {
  const { since = -Infinity } = query;
  const events = mergedReports(clusters);
  const shares = sharesAfter(events);
  const sharesBefore = shares[events.findLastIndex(([{ at }]) => at < since)];
  return {
    entries: events.flatMap((reports, index) =>
      reports[0].at < since ? [] : (entryOf(reports, shares[index]!, query) ?? []),
    ),
    ...omitUndefined({ sharesBefore }),
    traffic: trafficOf(clusters).filter(({ at }) => Date.parse(at) >= since),
    missing: [...clusters, ...unmatched].flatMap(({ name, history, stateReason = "it has not been read" }) =>
      typeof history === "object" ? [] : { cluster: name, reason: history ?? stateReason },
    ),
  };
}

/** The hosts that were removed in the last day and that no cluster serves now, newest first. */
export function recentlyRemoved(
  clusters: readonly ClusterFacts[],
  served: () => Iterable<string>,
  now: number,
): readonly RemovedHosts[] {
  const events = mergedReports(
    clusters,
    ({ cause, at }) => (cause === "HostRemoved" || cause === "HostAdded") && at > now - removalsShownMs,
  );
  const first = events.findIndex(([{ cause }]) => cause === "HostRemoved");
  if (first < 0) return [];
  const excluded = new Set(served());
  // A later addition counts too, because a cluster's hosts are unknown while its data is stale.
  return events
    .slice(first)
    .reverse()
    .flatMap((reports) => {
      const known = new Set(reports.flatMap(({ moves }) => moves.flatMap(hostsOfMove)));
      const hosts = [...known].filter((host) => !excluded.has(host)).sort();
      for (const host of hosts) excluded.add(host);
      // Hosts whose names are no longer recorded count as removed, unless all named ones have returned.
      const unnamed = Math.max(0, ...reports.map((report) => hostCountOf(report.moves) - known.size));
      if (hosts.length === 0 || reports[0].cause === "HostAdded") return [];
      return {
        at: formatTime(reports[0].at),
        hosts: hosts.slice(0, namedHostsMax),
        hostCount: hosts.length + unnamed,
      };
    });
}

/** Groups the entries in which different clusters record one event. Oldest first. */
function mergedReports(
  clusters: readonly ClusterFacts[],
  isWanted: (entry: StoredEntry) => boolean = () => true,
): readonly Reports[] {
  const all = clusters
    .flatMap(({ name, history }) =>
      typeof history === "object"
        ? history.filter(isWanted).map((entry) => ({ ...entry, reporter: name }))
        : [],
    )
    .sort((a, b) => a.at - b.at);
  const events: [Report, ...Report[]][] = [];
  /** The last event that each cluster has joined about a subject. Its later entries must not join an earlier one. */
  const joined = new Map<string, number>();
  let oldest = 0;
  for (const report of all) {
    while (oldest < events.length && report.at - events[oldest]![0].at > sameEventMs) oldest += 1;
    const id = `${report.reporter} ${report.cluster ?? report.cause} ${policyNote(report) ?? ""}`;
    let index = Math.max(oldest, (joined.get(id) ?? -1) + 1);
    while (index < events.length && !isSameEvent(events[index]!, report)) index += 1;
    if (index === events.length) index = repeatedDrain(events, report) ?? index;
    if (index < events.length) events[index]!.push(report);
    else index = events.push([report]) - 1;
    joined.set(id, Math.max(index, joined.get(id) ?? -1));
  }
  return events;
}

/** A cluster that was down or cut off records a drain when it learns of it. Unless that moved its answers, it is no new event. */
function repeatedDrain(events: readonly Reports[], report: Report): number | undefined {
  const causes = drainCauses.find((each) => each.includes(report.cause));
  if (causes === undefined || report.moves.length > 0) return undefined;
  const subjectOf = ({ cluster, scope }: Report): string => `${cluster} ${scope?.join() ?? ""}`;
  const index = events.findLastIndex(
    ([first]) => causes.includes(first.cause) && subjectOf(first) === subjectOf(report),
  );
  const isRepeat = events[index]?.every(
    ({ cause, reporter }) => cause === report.cause && reporter !== report.reporter,
  );
  return isRepeat === true ? index : undefined;
}

/** For each event, the mean of what the reachable clusters last recorded. Their records differ while a host is split. */
function sharesAfter(events: readonly Reports[]): readonly HistoryEntry["shares"][] {
  const latest = new Map<string, Report["shares"]>();
  const lost = new Set<string>();
  const losses = events.flat().filter(({ cause }) => cause === "Unreachable");
  // Both sides of a partition still answer clients, and each records the loss of the other.
  const isMutual = (report: Report): boolean =>
    losses.some(
      ({ reporter, cluster, at }) =>
        reporter === report.cluster && cluster === report.reporter && Math.abs(at - report.at) <= sameEventMs,
    );
  return events.map((reports) => {
    const [{ at: startAt, cause, cluster = "" }] = reports;
    if (cause === "Unreachable" && !reports.some(isMutual)) lost.add(cluster);
    if (cause === "Reachable") lost.delete(cluster);
    for (const { at, reporter, shares } of reports) {
      if (at - startAt > sameEventMs) continue;
      latest.set(reporter, shares);
      lost.delete(reporter);
    }
    const current = [...latest].flatMap(([name, shares]) => (lost.has(name) ? [] : [Object.entries(shares)]));
    const count = current.filter((shares) => shares.length > 0).length;
    return Object.fromEntries(
      groupBy(current.flat(), ([name]) => name).map((own) => [
        own[0][0],
        Math.round((10_000 * sumOf(own.map(([, share]) => share))) / count) / 10_000,
      ]),
    );
  });
}

function policyNote({ cause, note }: Report): string | undefined {
  return cause === "PolicyChanged" ? note : undefined;
}

function isSameEvent(event: Reports, b: Report): boolean {
  const [a] = event;
  if (a.cause !== b.cause || a.cluster !== b.cluster || event.some(({ reporter }) => reporter === b.reporter))
    return false;
  const notesDiffer = new Set([a, b].flatMap((report) => policyNote(report) ?? [])).size > 1;
  const [hostsA, hostsB] = [a, b].map(({ moves }) => moves.flatMap(({ hosts }) => hosts));
  const isSampled = [...a.moves, ...b.moves].some(({ hosts, hostCount }) => hostCount > hosts.length);
  return (
    (isSampled && !notesDiffer) ||
    hostsA!.length === 0 ||
    hostsB!.length === 0 ||
    hostsA!.some((host) => hostsB!.includes(host))
  );
}

/** `undefined` if the event does not concern the requested host. */
function entryOf(
  reports: Reports,
  shares: HistoryEntry["shares"],
  query: HistoryQuery,
): HistoryEntry | undefined {
  const [{ at, cause, cluster }] = reports;
  const fullest = reports.reduce((a, b) => (hostCountOf(b.moves) > hostCountOf(a.moves) ? b : a));
  // Clusters learn of a new or removed host one after another, so their moves differ without meaning a split.
  const sources = cause === "HostAdded" || cause === "HostRemoved" ? [fullest] : reports;
  const found = (query.host === undefined ? sources : reports).flatMap(({ moves, reporter }) =>
    moves.flatMap((move) => movesFor(move, query).map((each) => ({ move: each, reporter }))),
  );
  const groups = groupBy(found, ({ move: { from, to } }) => `${from.join()} ${to.join()}`).slice(
    0,
    query.host !== undefined && sources !== reports ? 1 : undefined,
  );
  const moves = groups.map((same): HistoryMove => {
    const { move } = same.reduce((a, b) => (b.move.hostCount > a.move.hostCount ? b : a));
    const seenBy = same.map(({ reporter }) => reporter).sort();
    const isPartial = groups.length > 1 && sources === reports && seenBy.length < reports.length;
    return isPartial ? { ...move, seenBy } : move;
  });
  const scope = reports.find((report) => report.scope)?.scope;
  if (query.host !== undefined && moves.length === 0) {
    const isRequest = ["Draining", "Drained", "Undraining", "Undrained", "FailbackRequested"].includes(cause);
    if (!isRequest || scope?.includes(canonicalName(query.host)) !== true) return undefined;
  }
  const ofHost = reports.filter(({ reporter }) => found.some((each) => each.reporter === reporter));
  const details = omitUndefined({
    cluster,
    by: reports.find((report) => report.by)?.by,
    // Each cluster has its own policy, so their changes can differ.
    note:
      cause === "PolicyChanged"
        ? [...new Set(ofHost.flatMap(({ note }) => note?.split("; ") ?? []))].join("; ") || undefined
        : reports.find((report) => report.note)?.note,
  });
  const hostCount = hostCountOf(query.host === undefined ? fullest.moves : moves);
  return {
    at: new Date(at).toISOString(),
    cause,
    ...details,
    text: entryText({ ...fullest, ...details, ...omitUndefined({ scope }) }, hostCount),
    moves,
    shares,
    reports: reports.map((report) => ({ cluster: report.reporter, at: new Date(report.at).toISOString() })),
  };
}

function movesFor(move: StoredMove, { host, listsAllHosts = false }: HistoryQuery): readonly HistoryMove[] {
  const { from, to, hostCount } = move;
  if (host === undefined)
    return [{ from, to, hosts: listsAllHosts ? hostsOfMove(move) : move.hosts, hostCount }];
  const name = canonicalName(host);
  const hosts = hostsOfMove(move);
  if (hosts.includes(name)) return [{ from, to, hosts: [name], hostCount: 1 }];
  return hosts.length < hostCount ? [{ from, to, hosts: [], hostCount, isUncertain: true }] : [];
}

function hostCountOf(moves: readonly Pick<StoredMove, "hostCount">[]): number {
  return moves.reduce((sum, { hostCount }) => sum + hostCount, 0);
}

function trafficOf(clusters: readonly ClusterFacts[]): readonly TrafficMinute[] {
  const minutes = new Map<number, { queries: number; readonly answers: Map<string, number> }>();
  for (const { at, queries, answers } of clusters.flatMap(({ traffic = [] }) => traffic)) {
    const minute = minutes.getOrInsertComputed(at, () => ({
      queries: 0,
      answers: new Map<string, number>(),
    }));
    minute.queries += queries;
    for (const [name, count] of Object.entries(answers))
      minute.answers.set(name, (minute.answers.get(name) ?? 0) + count);
  }
  return [...minutes]
    .sort(([a], [b]) => a - b)
    .map(([at, { queries, answers }]) => ({
      at: formatTime(at),
      queries,
      answers: Object.fromEntries(answers),
    }));
}
