import { EventEmitter } from "node:events";
import { deepEqual } from "@meridian/kube";
import { Wakeup, type Clock } from "@meridian/runtime";
import { isSameTag } from "../names/geo-tag.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import {
  parseReport,
  reportLabel,
  type ClusterReport,
  type ReportedDrain,
} from "../protocol/cluster-report.ts";
import { copyLabel, isNewerCopy, parseCopy, type DrainCopy } from "../protocol/lost-drains.ts";
import { metadataName } from "../protocol/published-host.ts";
import { oneAtATime } from "../tasks/one-at-a-time.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { PeerClocks, PeerClocksOptions } from "./peer-clocks.ts";

/** A peer's last report, or `none` if it publishes none, like k8gb and older versions. */
export type PeerReport = ClusterReport | "none";

/** Reports by zone, then by the peer's geo tag. */
export type FleetReports = ReadonlyMap<string, ReadonlyMap<string, ClusterReport>>;

export interface PeerReportsOptions {
  readonly peers: Peers;
  readonly clocks: PeerClocks;
  readonly query: PeerClocksOptions["query"];
  readonly tasks: TaskScope;
}

interface ReportState {
  /** The report from before a restart, which is used until the peer has responded. */
  persisted: ClusterReport | undefined;
  report: PeerReport | undefined;
  /** Replaces the drains of a lost peer. Its times are on this cluster's clock, like those in `persisted`. */
  adopted?: DrainCopy | undefined;
  /** Whether the last response lacked the report that the peer had published before. */
  isMissing: boolean;
  readonly query: () => Promise<void>;
}

/** A polled peer's report is queried again after this time, because the first query may reach a lagging replica. */
const confirmAfterMs = 500;

/** Reads each peer's report from its transferred view, or queries it. The last one is kept while the peer is unreachable. */
export class PeerReports extends EventEmitter<{ change: [zone: string] }> {
  readonly #clock: Clock;
  readonly #options: PeerReportsOptions;
  readonly #states = new WeakMap<PeerSession, ReportState>();
  readonly #received = new Wakeup();
  #persisted: FleetReports = new Map();

  constructor(clock: Clock, options: PeerReportsOptions) {
    super();
    this.#clock = clock;
    this.#options = options;
    const { peers, clocks, tasks } = options;
    clocks.on("change", (zone) => this.emit("change", zone));
    peers.on("metadataChange", (session) => {
      this.#readView(session);
      this.#adoptCopies(session.zone);
      // A peer's new copy may call for one from this cluster.
      this.emit("change", session.zone);
    });
    peers.on("reachabilityChange", ({ zone }) => this.#adoptCopies(zone));
    // The first transfer from an older version changes no metadata.
    peers.on("declaredHostsChange", (zone) => {
      for (const session of peers.sessions(zone)) if (isTransferred(session)) this.#readView(session);
    });
    peers.on("hostPoll", (session) => tasks.start("peer report", (signal) => this.#poll(session, signal)));
  }

  /** Sets the reports from before a restart. They apply to the zones that are added later. */
  restore(reports: FleetReports): void {
    this.#persisted = reports;
  }

  /** Applies a later `restore` to the peers that these zones already have. */
  restoreAgain(zones: Iterable<string>): void {
    for (const zone of zones) {
      for (const session of this.#options.peers.sessions(zone))
        this.#stateOf(session).persisted = this.#persisted.get(zone)?.get(session.geoTag);
      this.emit("change", zone);
    }
    this.finishRestore();
  }

  /** Ends the startup. A peer that joins or rejoins from now on starts without a report, because the persisted one may be stale. */
  finishRestore(): void {
    this.#persisted = new Map();
  }

  /** The expiry times of its drains are on this cluster's clock. `undefined` if nothing is known yet. */
  of(session: PeerSession): PeerReport | undefined {
    const { report, persisted, adopted } = this.#stateOf(session);
    const read = typeof report === "object" ? report : undefined;
    if (adopted !== undefined) return { legacyOutages: [], ...read, drains: adopted.drains };
    return read === undefined
      ? (report ?? persisted)
      : { ...read, drains: this.#onOwnClock(read.drains, session) };
  }

  /** False for k8gb and earlier versions. `undefined` until the peer has responded. */
  publishesStanding(session: PeerSession): boolean | undefined {
    const { report } = this.#stateOf(session);
    return report && report !== "none" && report.standing !== undefined;
  }

  /** This cluster's copy of a lost peer's drains, if it or another cluster's copy has any. */
  copyToPublish(session: PeerSession): DrainCopy | undefined {
    if (session.contact.isUp || this.#options.peers.key === undefined) return undefined;
    const own = this.#ownCopy(session);
    return [own, ...this.#copiesOf(session)].some((copy) => (copy?.drains.length ?? 0) > 0) ? own : undefined;
  }

  /** Resolves once these peers have responded since startup, or the signal aborts. Only for one caller at a time. */
  async received(sessions: readonly PeerSession[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted && sessions.some((session) => this.#stateOf(session).report === undefined))
      await this.#received.wait(signal);
  }

  #adoptCopies(zone: string): void {
    for (const session of this.#options.peers.sessions(zone)) {
      if (session.contact.isUp) continue;
      for (const copy of this.#copiesOf(session)) {
        if (!isNewerCopy(copy, this.#ownCopy(session))) continue;
        this.#stateOf(session).adopted = copy;
        this.emit("change", session.zone);
      }
    }
  }

  /** `undefined` for a peer without the key, whose drains concern only itself. */
  #ownCopy(session: PeerSession): DrainCopy | undefined {
    const { adopted, report: read } = this.#stateOf(session);
    const report = this.of(session);
    const serial = read === undefined ? 0 : session.transferredView.serial;
    if (adopted !== undefined || typeof report !== "object" || serial === undefined) return adopted;
    return { serial, drains: report.drains.filter(({ from }) => from === undefined) };
  }

  #copiesOf(lost: PeerSession): readonly DrainCopy[] {
    const label = copyLabel(lost.geoTag);
    return this.#options.peers.sessions(lost.zone).flatMap((session) => {
      const copy = isTransferred(session)
        ? parseCopy(session.transferredView.metadata.get(label) ?? [])
        : undefined;
      return copy === undefined ? [] : [{ ...copy, drains: this.#onOwnClock(copy.drains, session) }];
    });
  }

  #onOwnClock(drains: readonly ReportedDrain[], author: PeerSession): readonly ReportedDrain[] {
    const offsetMs = this.#options.clocks.offsetOf(author);
    return drains.map((drain) =>
      drain.until === undefined ? drain : { ...drain, until: drain.until - offsetMs },
    );
  }

  #readView(session: PeerSession): void {
    this.#set(session, parseReport(session.transferredView.metadata.get(reportLabel) ?? []) ?? "none");
  }

  async #poll(session: PeerSession, signal: AbortSignal): Promise<void> {
    const state = this.#stateOf(session);
    await state.query();
    if (typeof this.of(session) !== "object") return;
    await this.#clock.sleep(confirmAfterMs, signal);
    await state.query();
  }

  async #query(session: PeerSession): Promise<void> {
    const isSigned = session.sharedKey !== undefined;
    const records = await this.#options.query(session, metadataName(reportLabel, session.zone));
    if (isTransferred(session)) return;
    const previous = this.of(session);
    if (records === undefined) {
      // A server that answers other queries may drop or refuse this one.
      if (previous === undefined && session.contact.isUp) this.#set(session, "none");
      return;
    }
    const report = parseReport(records);
    const state = this.#stateOf(session);
    const hasOwnKey = this.#options.peers.key !== undefined;
    if (report !== undefined)
      this.#set(session, isSigned ? report : unauthenticated(report, session, hasOwnKey));
    // A starting peer answers NXDOMAIN for a moment, until it has published its view.
    else if (typeof previous === "object" && !state.isMissing) state.isMissing = true;
    else this.#set(session, "none");
  }

  #set(session: PeerSession, report: PeerReport): void {
    const state = this.#stateOf(session);
    const isChanged = state.adopted !== undefined || !deepEqual(report, state.report);
    Object.assign(state, { report, adopted: undefined, isMissing: false });
    if (isChanged) this.emit("change", session.zone);
    this.#received.wake();
  }

  #stateOf(session: PeerSession): ReportState {
    return this.#states.getOrInsertComputed(session, () => {
      const persisted = this.#persisted.get(session.zone)?.get(session.geoTag);
      return {
        persisted,
        report: undefined,
        isMissing: false,
        query: oneAtATime(() => this.#query(session)),
      };
    });
  }
}

function isTransferred(session: PeerSession): boolean {
  return session.contact.mode === "copy";
}

/**
 * An unauthenticated peer may drain only itself, which it could equally do by withdrawing its targets. A cluster with the
 * key takes no failback requests from it.
 */
function unauthenticated(report: ClusterReport, { geoTag }: PeerSession, hasOwnKey: boolean): ClusterReport {
  const drains = report.drains.filter((drain) => isSameTag(drain.geoTag, geoTag));
  const { standing } = report;
  return { ...report, drains, ...(hasOwnKey && standing && { standing: { ...standing, requests: [] } }) };
}
