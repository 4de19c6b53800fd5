import { WorkSlices } from "@meridian/dns";
import { forEachParallel, type Clock } from "@meridian/runtime";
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
  readonly tasks: TaskScope;
}

/** What has been copied during one restart of a peer. */
interface Copying {
  readonly copied: Set<string>;
  /** When a keeper last had no answer for a host, by `<keeper> <host>`, in monotonic milliseconds. */
  readonly absent: Map<string, number>;
  isBusy: boolean;
}

const tickMs = 500;
/** How long another cluster's confirmation keeps the peer. A window with less left is not published, so all end together. */
const confirmedMs = 2_000;
/** A missing answer is queried again after this time, because the query may have reached a lagging replica. */
const absentMs = 3_000;
const parallelHosts = 64;

/**
 * Gives all clusters the same view of a restarting peer without the peer key. With the key, relays do that.
 *
 * A cluster that has seen the announcement is a keeper: it publishes the peer's last answers. They are copied by a cluster
 * that missed the announcement, has started since, or has got a new Gslb.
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
    this.#repeat("follow restarts", async (zone, sessions) => this.#follow(zone, sessions));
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
    const isNeeded = sessions.length > 1 && sessions.some(({ isKeyed }) => !isKeyed);
    const restarting = sessions.filter(
      ({ absence }) => isNeeded && (absence?.announcedMs ?? 0) > confirmedMs,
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

  #follow(zone: string, sessions: readonly PeerSession[]): void {
    const { reports, query, tasks } = this.#options;
    const isFollowed = ({ absence, isKeyed }: PeerSession): boolean => absence !== undefined && !isKeyed;
    for (const session of sessions)
      if (session.heartbeat?.status !== "restarting") this.#copying.delete(session);
    if (!sessions.some(isFollowed)) return;
    for (const keeper of sessions) {
      if (keeper.absence !== undefined || !isReachedDirectly(keeper)) continue;
      if (reports.publishesStanding(keeper) !== true) continue;
      tasks.start("follow restarts", async () => {
        const restarting = (await query(keeper, liveName(restartingLabel, zone))) ?? [];
        const kept = sessions.filter((each) => isFollowed(each) && restarting.includes(listed(each.geoTag)));
        await Promise.all(kept.map((session) => this.#copy(session, keeper)));
      });
    }
  }

  async #copy(session: PeerSession, keeper: PeerSession): Promise<void> {
    const { views, query } = this.#options;
    const { zone, geoTag } = session;
    if (!session.confirmRestart(confirmedMs)) return;
    const copying = this.#copying.get(session) ?? { copied: new Set(), absent: new Map(), isBusy: false };
    this.#copying.set(session, copying);
    if (copying.isBusy) return;
    // A cluster that missed the announcement may also have missed the last changes.
    const isCurrent = (host: string): boolean =>
      answerIn(views.of(host), geoTag) !== undefined &&
      (copying.copied.has(host) || (session.absence?.announcedMs ?? 0) > 0);
    const nowMs = this.#clock.monotonicMs();
    const hosts = views
      .hosts(zone)
      .filter((host) => nowMs >= (copying.absent.get(`${keeper.geoTag} ${host}`) ?? -Infinity) + absentMs);
    const isWanted = (): boolean => session.absence !== undefined && isReachedDirectly(keeper);
    copying.isBusy = true;
    await forEachParallel(
      hosts.filter((host) => !isCurrent(host)),
      parallelHosts,
      async (host) => {
        const records = isWanted() ? await query(keeper, liveName(keptLabel(geoTag, host), zone)) : undefined;
        if (records === undefined || !isWanted()) return;
        const answer = parseKept(records, host);
        if (answer === undefined) return void copying.absent.set(`${keeper.geoTag} ${host}`, nowMs);
        copying.copied.add(host);
        session.recordKept(host, { ...answer, keeper: keeper.geoTag });
      },
    ).finally(() => (copying.isBusy = false));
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
