import { WorkSlices } from "@meridian/dns";
import { forEachParallel, formatEndpoint, type Clock } from "@meridian/runtime";
import type { PeerView } from "../decide/peer-view.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { PeerViews } from "../peers/peer-views.ts";
import type { Peers } from "../peers/peers.ts";
import { liveName } from "../protocol/published-host.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import { isReachedDirectly, type PeerClocksOptions } from "../reports/peer-clocks.ts";
import type { PeerReports } from "../reports/peer-reports.ts";
import { otherReplicas, type DnsReplica } from "../replicas/dns-replicas.ts";
import type { QueryReplicaText } from "../replicas/query-replica.ts";
import type { Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { keptLabel, keptRecords, parseKept, restartingLabel, type KeptAnswer } from "./restart-records.ts";

export interface RestartSharingOptions {
  readonly servedZones: Pick<ServedZones, "zones">;
  readonly peers: Pick<Peers, "sessions">;
  readonly views: Pick<PeerViews, "hosts" | "of">;
  readonly reports: Pick<PeerReports, "publishesStanding">;
  readonly publisher: Pick<ZonePublisher, "setLive">;
  readonly query: PeerClocksOptions["query"];
  /** This cluster's replicas, including this one. */
  readonly replicas: () => readonly DnsReplica[];
  readonly ownPod: string | undefined;
  readonly queryReplicaText: QueryReplicaText;
  readonly tasks: TaskScope;
}

/** A cluster, or another replica of this one, that may have seen a peer announce a restart. */
interface Keeper {
  /** For `explain`. */
  readonly name: string;
  /** A replica is trusted with the answers of a peer that must authenticate. Another cluster is not. */
  readonly isReplica: boolean;
  readonly isReachable: () => boolean;
  /** Returns the TXT data at a label of its live zone, or `undefined` if the query failed. */
  readonly query: (label: string) => Promise<readonly string[] | undefined>;
}

/** What has been copied during one restart of a peer. */
interface Copying {
  readonly copied: Set<string>;
  /** When a keeper last had no answer for a host, by `<keeper> <host>`, in monotonic milliseconds. */
  readonly absent: Map<string, number>;
  running?: Promise<void> | undefined;
}

const tickMs = 500;
/** How long another cluster's confirmation keeps the peer. A window with less left is not published, so all end together. */
const confirmedMs = 2_000;
/** A missing answer is queried again after this time, because the query may have reached a lagging replica. */
const absentMs = 3_000;
const parallelHosts = 64;

/**
 * Gives all clusters and replicas the same view of a restarting peer. Between clusters with the peer key, relays do that.
 *
 * A replica that has seen the announcement is a keeper: it publishes the peer's last answers. They are copied by a cluster
 * that missed the announcement, has started since, or has got a new Gslb, and by a replica that has started since.
 */
export class RestartSharing {
  readonly #clock: Clock;
  readonly #options: RestartSharingOptions;
  /** By zone: the labels that are published for each restarting peer. */
  readonly #published = new Map<string, ReadonlyMap<string, readonly string[]>>();
  readonly #copying = new WeakMap<PeerSession, Copying>();

  constructor(clock: Clock, options: RestartSharingOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** Publishing a large zone takes a while, and must not delay the confirmations of other restarts. */
  start(): void {
    this.#repeat("share restarts", (zone, sessions) =>
      new WorkSlices(this.#clock, tickMs).finish(this.#publish(zone, sessions)),
    );
    this.#repeat("follow restarts", async (zone, sessions) => {
      for (const follow of this.#follow(zone, sessions)) this.#options.tasks.start("follow restarts", follow);
    });
  }

  /** Resolves when every keeper has been queried once, and its answers have been copied. */
  async catchUp(): Promise<void> {
    const { servedZones, peers } = this.#options;
    const zones = servedZones.zones.map(canonicalName);
    await Promise.all(
      zones.flatMap((zone) => this.#follow(zone, peers.sessions(zone))).map((each) => each()),
    );
  }

  #repeat(name: string, task: (zone: string, sessions: readonly PeerSession[]) => Promise<void>): void {
    const { servedZones, peers, tasks } = this.#options;
    tasks.startLoop(name, this.#clock, async (signal) => {
      for (;;) {
        for (const zone of servedZones.zones.map(canonicalName)) await task(zone, peers.sessions(zone));
        await this.#clock.sleep(tickMs, signal);
      }
    });
  }

  /** A peer is listed only while all its answers are published, because a missing one is not queried again at once. */
  *#publish(zone: string, sessions: readonly PeerSession[]): Steps {
    const { publisher } = this.#options;
    const before = this.#published.get(zone) ?? new Map<string, readonly string[]>();
    const restarting = sessions
      .filter(({ absence }) => (absence?.announcedMs ?? 0) > confirmedMs)
      .filter(({ geoTag }) => before.has(geoTag) || this.#hasFollowers(sessions));
    if (before.size + restarting.length === 0) return;
    const now = new Map<string, readonly string[]>();
    for (const each of restarting) now.set(each.geoTag, before.get(each.geoTag) ?? (yield* this.#keep(each)));
    if (!publisher.setLive(zone, restartingLabel, [...now.keys()].map(listed))) return;
    this.#published.set(zone, now);
    for (const [geoTag, labels] of before)
      for (const label of now.has(geoTag) ? [] : labels) {
        publisher.setLive(zone, label, []);
        yield;
      }
  }

  /** The records take memory for every host, so they are published only if somebody may need them. */
  #hasFollowers(sessions: readonly PeerSession[]): boolean {
    if (sessions.length > 1 && sessions.some(({ isKeyed }) => !isKeyed)) return true;
    return this.#options.replicas().some(({ isReady, isTerminating }) => !isReady && !isTerminating);
  }

  /** Publishes the peer's last answers, and returns their labels. It stops if the zone is not served. */
  *#keep({ zone, geoTag }: PeerSession): Steps<readonly string[]> {
    const { views, publisher } = this.#options;
    const labels: string[] = [];
    for (const host of views.hosts(zone)) {
      yield;
      const answer = answerIn(views.of(host), geoTag);
      if (answer === undefined) continue;
      const label = keptLabel(geoTag, host);
      if (!publisher.setLive(zone, label, keptRecords(answer))) break;
      labels.push(label);
    }
    return labels;
  }

  /** @returns one task for each keeper, so that an unresponsive one delays no other */
  #follow(zone: string, sessions: readonly PeerSession[]): readonly (() => Promise<void>)[] {
    for (const session of sessions)
      if (session.heartbeat?.status !== "restarting") this.#copying.delete(session);
    const keepers = [
      ...(sessions.some((each) => isFollowed(each, { isReplica: false })) ? this.#clusters(sessions) : []),
      ...(sessions.some((each) => isFollowed(each, { isReplica: true })) ? this.#replicas(zone) : []),
    ];
    return keepers.map((keeper) => async () => {
      const restarting = (await keeper.query(restartingLabel)) ?? [];
      const kept = sessions.filter(
        (each) => isFollowed(each, keeper) && restarting.includes(listed(each.geoTag)),
      );
      await Promise.all(kept.map((session) => this.#confirm(session, keeper)));
    });
  }

  #clusters(sessions: readonly PeerSession[]): readonly Keeper[] {
    const { reports, query } = this.#options;
    return sessions
      .filter((session) => session.absence === undefined && isReachedDirectly(session))
      .filter((session) => reports.publishesStanding(session) === true)
      .map((session) => ({
        name: session.geoTag,
        isReplica: false,
        isReachable: () => isReachedDirectly(session),
        query: (label) => query(session, liveName(label, session.zone)),
      }));
  }

  #replicas(zone: string): readonly Keeper[] {
    const { replicas, ownPod, queryReplicaText, tasks } = this.#options;
    return otherReplicas(replicas(), ownPod).map((server) => {
      let isReachable = true;
      return {
        name: `the replica at ${formatEndpoint(server)}`,
        isReplica: true,
        isReachable: () => isReachable,
        async query(label) {
          const records = await queryReplicaText(liveName(label, zone), server, tasks.signal);
          isReachable = records !== undefined;
          return records;
        },
      };
    });
  }

  async #confirm(session: PeerSession, keeper: Keeper): Promise<void> {
    if (!session.confirmRestart(confirmedMs)) return;
    const copying = this.#copying.getOrInsertComputed(session, () => ({
      copied: new Set(),
      absent: new Map(),
    }));
    copying.running ??= this.#copy(session, keeper, copying).finally(() => (copying.running = undefined));
    await copying.running;
  }

  async #copy(session: PeerSession, keeper: Keeper, { copied, absent }: Copying): Promise<void> {
    const { views } = this.#options;
    const { zone, geoTag } = session;
    // A cluster that missed the announcement may also have missed the last changes.
    const isCurrent = (host: string): boolean =>
      answerIn(views.of(host), geoTag) !== undefined &&
      (copied.has(host) || (session.absence?.announcedMs ?? 0) > 0);
    const nowMs = this.#clock.monotonicMs();
    const hosts = views
      .hosts(zone)
      .filter((host) => nowMs >= (absent.get(`${keeper.name} ${host}`) ?? -Infinity) + absentMs)
      .filter((host) => !isCurrent(host));
    const isWanted = (): boolean => isFollowed(session, keeper) && keeper.isReachable();
    await forEachParallel(hosts, parallelHosts, async (host) => {
      const records = isWanted() ? await keeper.query(keptLabel(geoTag, host)) : undefined;
      if (records === undefined || !isWanted()) return;
      const answer = parseKept(records, host);
      if (answer === undefined) return void absent.set(`${keeper.name} ${host}`, nowMs);
      copied.add(host);
      session.recordKept(host, { ...answer, keeper: keeper.name });
    });
  }
}

/** Whether a peer is away, and this keeper may stand in for it. A transferred view is better than any copy. */
function isFollowed(session: PeerSession, { isReplica }: Pick<Keeper, "isReplica">): boolean {
  if (session.absence === undefined) return false;
  return isReplica ? session.transferredView.serial === undefined : !session.isKeyed;
}

function listed(geoTag: string): string {
  return `"${canonicalName(geoTag)}"`;
}

/** `undefined` unless the peer's last A query was answered. Some peers never answer AAAA. */
function answerIn(views: readonly PeerView[], geoTag: string): KeptAnswer | undefined {
  const answered = views.filter((view) => view.geoTag === geoTag && ["fresh", "empty"].includes(view.state));
  const [a, aaaa] = ["A", "AAAA"].map((family) => answered.find((view) => view.family === family));
  return a && { targets: { A: a.targets, AAAA: aaaa?.targets ?? [] }, reportText: a.reportText };
}
