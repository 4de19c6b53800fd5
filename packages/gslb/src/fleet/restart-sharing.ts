import { WorkSlices } from "@meridian/dns";
import { forEachParallel, formatEndpoint, type Clock, type Endpoint } from "@meridian/runtime";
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
  readonly otherReplicas: () => readonly Endpoint[];
  /** The longest restart window that this cluster's replicas grant. */
  readonly windowMs: number;
  readonly queryReplicaText: QueryReplicaText;
  readonly tasks: TaskScope;
}

/** A cluster, or another replica of this one, that may have seen a peer announce a restart. */
interface Keeper {
  /** For `explain`. */
  readonly name: string;
  /** Whether a peer is unreachable, and this keeper is trusted with its answers. */
  readonly follows: (session: PeerSession) => boolean;
  readonly isReachable: () => boolean;
  /** Returns the TXT data at a label of its live zone, or `undefined` if the query failed. */
  readonly query: (label: string) => Promise<readonly string[] | undefined>;
}

/** What has been copied during one restart of a peer. */
interface Copying {
  readonly copied: Set<string>;
  /** When a keeper last had no answer for a host, by `<keeper> <host>`, in monotonic milliseconds. */
  readonly absent: Map<string, number>;
  /** Resolves to whether all queries were answered. */
  running?: Promise<boolean> | undefined;
}

const tickMs = 500;
/** How long a keeper's confirmation keeps the peer. A window with less left is not published, so all end together. */
const confirmedMs = 2_000;
/** A missing answer is queried again after this time, because the query may have reached a lagging replica. */
const absentMs = 3_000;
const parallelHosts = 64;
const catchUpAttempts = 3;

/**
 * Gives all clusters and replicas the same view of a restarting peer. Between clusters with the peer key, relays do that.
 *
 * A replica that has seen the announcement is a keeper: it publishes the peer's last answers. They are copied by a replica
 * of any cluster that missed the announcement, has started since, or has got a new Gslb.
 */
export class RestartSharing {
  readonly #clock: Clock;
  readonly #options: RestartSharingOptions;
  /** By zone: the labels that are published for each restarting peer. */
  readonly #published = new Map<string, ReadonlyMap<string, readonly string[]>>();
  readonly #copying = new WeakMap<PeerSession, Copying>();
  /** In monotonic milliseconds. */
  readonly #absentSince = new WeakMap<PeerSession, number>();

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
      // One task per keeper, so that an unresponsive one delays no other.
      for (const keeper of this.#keepers(zone, sessions))
        this.#options.tasks.start("follow restarts", async () => {
          await this.#follow(keeper, sessions);
        });
    });
  }

  /** Queries every keeper now, and resolves when their answers have been copied or their queries keep failing. */
  async catchUp(): Promise<void> {
    const { servedZones, peers } = this.#options;
    for (let attempt = 0; attempt < catchUpAttempts; attempt++) {
      const following = servedZones.zones.map(canonicalName).flatMap((zone) => {
        const sessions = peers.sessions(zone);
        return this.#keepers(zone, sessions).map((keeper) => this.#follow(keeper, sessions));
      });
      if (!(await Promise.all(following)).includes(false)) return;
    }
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
    const restarting = sessions.filter(
      ({ absence }) => (absence?.announcedMs ?? 0) > confirmedMs && this.#hasFollowers(sessions),
    );
    const before = this.#published.get(zone) ?? new Map<string, readonly string[]>();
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

  /** The records take memory for every host, so they are published only if another replica or cluster may query them. */
  #hasFollowers(sessions: readonly PeerSession[]): boolean {
    if (sessions.length > 1 && sessions.some(({ isKeyed }) => !isKeyed)) return true;
    return this.#options.otherReplicas().length > 0;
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

  /** The keepers to query now. There are none while all peers respond. */
  #keepers(zone: string, sessions: readonly PeerSession[]): readonly Keeper[] {
    for (const session of sessions) this.#track(session);
    return [...this.#clusters(sessions), ...this.#replicas(zone, sessions)];
  }

  #track(session: PeerSession): void {
    if (session.heartbeat?.status !== "restarting") this.#copying.delete(session);
    if (session.absence === undefined) this.#absentSince.delete(session);
    else this.#absentSince.getOrInsert(session, this.#clock.monotonicMs());
  }

  #clusters(sessions: readonly PeerSession[]): readonly Keeper[] {
    const { reports, query } = this.#options;
    const follows = ({ absence, isKeyed }: PeerSession): boolean => absence !== undefined && !isKeyed;
    if (!sessions.some(follows)) return [];
    return sessions
      .filter((session) => session.absence === undefined && isReachedDirectly(session))
      .filter((session) => reports.publishesStanding(session) === true)
      .map((session) => ({
        name: session.geoTag,
        follows,
        isReachable: () => isReachedDirectly(session),
        query: (label) => query(session, liveName(label, session.zone)),
      }));
  }

  #replicas(zone: string, sessions: readonly PeerSession[]): readonly Keeper[] {
    const { otherReplicas, windowMs, queryReplicaText, tasks } = this.#options;
    // A peer that has been away for longer than a window cannot be in one at another replica.
    const follows = (session: PeerSession): boolean =>
      session.absence?.announcedMs === 0 &&
      this.#clock.monotonicMs() < (this.#absentSince.get(session) ?? -Infinity) + windowMs;
    if (!sessions.some(follows)) return [];
    return otherReplicas().map((server) => {
      let isReachable = true;
      return {
        name: `the replica at ${formatEndpoint(server)}`,
        follows,
        isReachable: () => isReachable,
        async query(label) {
          const records = await queryReplicaText(liveName(label, zone), server, tasks.signal);
          isReachable = records !== undefined;
          return records;
        },
      };
    });
  }

  /** Keeps the peers that a keeper lists as restarting. @returns false if some of their answers could not be copied */
  async #follow(keeper: Keeper, sessions: readonly PeerSession[]): Promise<boolean> {
    const restarting = (await keeper.query(restartingLabel)) ?? [];
    const kept = sessions.filter((each) => keeper.follows(each) && restarting.includes(listed(each.geoTag)));
    return !(await Promise.all(kept.map((session) => this.#confirm(session, keeper)))).includes(false);
  }

  async #confirm(session: PeerSession, keeper: Keeper): Promise<boolean> {
    // A transferred view that is still in use needs only the window.
    if (!session.confirmRestart(confirmedMs) || session.contact.mode === "copy") return true;
    const copying = this.#copying.getOrInsertComputed(session, () => ({
      copied: new Set(),
      absent: new Map(),
    }));
    copying.running ??= this.#copy(session, keeper, copying).finally(() => (copying.running = undefined));
    return copying.running;
  }

  async #copy(session: PeerSession, keeper: Keeper, { copied, absent }: Copying): Promise<boolean> {
    const { views } = this.#options;
    const { zone, geoTag } = session;
    // A replica that missed the announcement may also have missed the last changes.
    const isCurrent = (host: string): boolean =>
      answerIn(views.of(host), geoTag) !== undefined &&
      (copied.has(host) || (session.absence?.announcedMs ?? 0) > 0);
    const nowMs = this.#clock.monotonicMs();
    const hosts = views
      .hosts(zone)
      .filter((host) => nowMs >= (absent.get(`${keeper.name} ${host}`) ?? -Infinity) + absentMs)
      .filter((host) => !isCurrent(host));
    const isWanted = (): boolean => keeper.follows(session) && keeper.isReachable();
    let isComplete = true;
    await forEachParallel(hosts, parallelHosts, async (host) => {
      const records = isWanted() ? await keeper.query(keptLabel(geoTag, host)) : undefined;
      // Checked again, because the peer may have returned or authenticated during the query.
      if (records === undefined || !isWanted()) {
        isComplete = false;
        return;
      }
      const answer = parseKept(records, host);
      if (answer === undefined) return void absent.set(`${keeper.name} ${host}`, nowMs);
      copied.add(host);
      session.recordKept(host, { ...answer, keeper: keeper.name });
    });
    return isComplete;
  }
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
