import { EventEmitter } from "node:events";
import type { DnsClient } from "@meridian/dns";
import { deepEqual } from "@meridian/kube";
import { Wakeup, type Clock } from "@meridian/runtime";
import { isSameTag } from "../decide/geo-tag.ts";
import { metadataName } from "../decide/published-host.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import { oneAtATime } from "../tasks/one-at-a-time.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { parseReport, reportLabel, type ClusterReport } from "./cluster-report.ts";

/** A peer's last report, or `none` if it publishes none, like k8gb and older versions. */
export type PeerReport = ClusterReport | "none";

/** Reports by zone, then by the peer's geo tag. */
export type FleetReports = ReadonlyMap<string, ReadonlyMap<string, ClusterReport>>;

export interface PeerReportsOptions {
  readonly peers: Peers;
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly deadlineMs: number;
  readonly tasks: TaskScope;
}

interface ReportState {
  /** The report from before a restart, which is used until the peer has responded. */
  readonly persisted: ClusterReport | undefined;
  report: PeerReport | undefined;
  /** Whether the last response lacked the report that the peer had published before. */
  isMissing: boolean;
  readonly query: () => Promise<void>;
}

/** A polled peer's report is queried again after this time, because the first query may reach a lagging replica. */
const confirmAfterMs = 500;

/** Reads each peer's report from its transferred view, or queries it. The last one is kept while the peer is unreachable. */
export class PeerReports extends EventEmitter<{ change: [] }> {
  readonly #clock: Clock;
  readonly #options: PeerReportsOptions;
  readonly #states = new WeakMap<PeerSession, ReportState>();
  readonly #received = new Wakeup();
  #persisted: FleetReports = new Map();

  constructor(clock: Clock, options: PeerReportsOptions) {
    super();
    this.#clock = clock;
    this.#options = options;
    const { peers, tasks } = options;
    peers.on("metadataChange", (session) => this.#readView(session));
    // The first transfer from an older version changes no metadata.
    peers.on("declaredHostsChange", (zone) => {
      for (const session of peers.sessions(zone)) if (isTransferred(session)) this.#readView(session);
    });
    peers.on("hostPoll", (session) => tasks.start("peer report", (signal) => this.#poll(session, signal)));
  }

  /** Sets the reports from before a restart. Call it before any zone is added. */
  restore(reports: FleetReports): void {
    this.#persisted = reports;
  }

  /** Ends the startup. A peer that joins or rejoins from now on starts without a report, because the persisted one may be stale. */
  finishRestore(): void {
    this.#persisted = new Map();
  }

  /** `undefined` if nothing is known yet. */
  of(session: PeerSession): PeerReport | undefined {
    const { report, persisted } = this.#stateOf(session);
    return report ?? persisted;
  }

  /** Resolves once these peers have responded since startup, or the signal aborts. Only for one caller at a time. */
  async received(sessions: readonly PeerSession[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted && sessions.some((session) => this.#stateOf(session).report === undefined))
      await this.#received.wait(signal);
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
    const { dnsClient, deadlineMs, tasks } = this.#options;
    const { zone, sharedKey: key, notifyServers } = session;
    const servers = [...new Set([...notifyServers, ...session.servers])];
    if (servers.length === 0) return;
    const name = metadataName(reportLabel, zone);
    const verdict = await dnsClient.query({
      name,
      type: "TXT",
      servers,
      deadlineMs,
      key,
      signal: tasks.signal,
    });
    if (isTransferred(session)) return;
    const previous = this.of(session);
    if (verdict.state !== "answered") {
      // A server that answers other queries may drop or refuse this one.
      if (previous === undefined && session.contact.isUp) this.#set(session, "none");
      return;
    }
    const report = parseReport(verdict.records.flatMap(({ type, data }) => (type === "TXT" ? [data] : [])));
    const state = this.#stateOf(session);
    if (report !== undefined) this.#set(session, key === undefined ? aboutItself(report, session) : report);
    // A starting peer answers NXDOMAIN for a moment, until it has published its view.
    else if (typeof previous === "object" && !state.isMissing) state.isMissing = true;
    else this.#set(session, "none");
  }

  #set(session: PeerSession, report: PeerReport): void {
    const isChanged = !deepEqual(report, this.of(session));
    Object.assign(this.#stateOf(session), { report, isMissing: false });
    if (isChanged) this.emit("change");
    this.#received.wake();
  }

  #stateOf(session: PeerSession): ReportState {
    let state = this.#states.get(session);
    if (state === undefined) {
      const persisted = this.#persisted.get(session.zone)?.get(session.geoTag);
      state = {
        persisted,
        report: undefined,
        isMissing: false,
        query: oneAtATime(() => this.#query(session)),
      };
      this.#states.set(session, state);
    }
    return state;
  }
}

function isTransferred(session: PeerSession): boolean {
  return session.contact.mode === "copy";
}

/** An unauthenticated peer may drain only itself, which it could equally do by withdrawing its targets. */
function aboutItself(report: ClusterReport, { geoTag }: PeerSession): ClusterReport {
  const drains = report.drains.filter((drain) => isSameTag(drain.geoTag, geoTag));
  return { ...report, drains };
}
