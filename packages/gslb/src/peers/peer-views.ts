import { EventEmitter } from "node:events";
import { deepEqual } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import {
  afterAnswer,
  rememberedView,
  sameView,
  unknownView,
  type PeerAnswer,
  type PeerState,
  type PeerView,
} from "../decide/peer-view.ts";
import { addressFamilies, type AddressFamily } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { hasSealedPart } from "../protocol/sealed-report.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { PeerLinkState } from "../state/cluster-state.ts";
import type { PeerViewStore, ViewKey } from "./peer-view-store.ts";
import type { LimitedView, ViewLimit } from "./view-limit.ts";

interface HostViews {
  readonly zone: string;
  readonly thresholdSeconds: number;
  readonly hasReport?: boolean;
  /** Keyed by geo tag and address family. */
  readonly views: Map<string, ViewEntry>;
}

interface ViewEntry extends LimitedView {
  /** The sequence number of the query whose answer was applied last. */
  readonly order: number;
  /** `unreachableSince` on the monotonic clock, so that a wall clock jump does not move the split-brain threshold. */
  readonly unreachableAtMs?: number | undefined;
}

/** A view before and after an answer, cached for the next host. */
interface Transition {
  from: ViewEntry;
  answer: PeerAnswer;
  readonly to: ViewEntry;
  readonly isChange: boolean;
}

/** One peer's answers for any number of hosts in a zone. */
interface Answers extends Pick<ViewKey, "zone" | "geoTag"> {
  readonly order: number;
  readonly families?: readonly AddressFamily[];
  readonly answerOf: (host: string, family: AddressFamily) => PeerAnswer;
}

type Reachability = PeerLinkState["reachability"];

const reachabilities: Readonly<Record<PeerState, Reachability>> = {
  unknown: "unknown",
  fresh: "reachable",
  empty: "reachable",
  unreachable: "unreachable",
  expired: "unreachable",
};

/** A difference of this size is a wall clock jump. Anything smaller is rounding or slewing. */
const clockJumpMs = 1000;

type ViewsClock = Pick<Clock, "now" | "monotonicMs">;

interface PeerViewsEvents {
  /** A peer's view of the host (in canonical form) has changed. */
  change: [host: string];
}

/**
 * Every peer's view of every host that this cluster balances.
 *
 * Answers may arrive out of order. An answer is applied only if its query was sent after that of the current answer, so
 * a slow failure never hides a newer success.
 */
export class PeerViews extends EventEmitter<PeerViewsEvents> {
  /** The namespace of the Gslb that owns a host, or "" if there is none. Set when the Gslb controller is created. */
  namespaceOf: (host: string) => string = () => "";
  readonly #hosts = new Map<string, HostViews>();
  /** The view with which each host of a zone starts, by `viewId`. The hosts share these keys and entries. */
  readonly #initialViews = new Map<string, ReadonlyMap<string, ViewEntry>>();
  /** When each peer's transferred view was last confirmed to be current, by zone and geo tag. */
  readonly #confirmedAt = new Map<string, number>();
  /** How many hosts have each reachability, by zone and geo tag. Only the views of A records are counted. */
  readonly #counts = new Map<string, Map<string, Record<Reachability, number>>>();
  readonly #clock: ViewsClock;
  readonly #store: PeerViewStore;
  readonly #limit: ViewLimit | undefined;

  constructor(clock: ViewsClock, store: PeerViewStore, limit?: ViewLimit) {
    super();
    this.#limit = limit;
    this.#clock = clock;
    this.#store = store;
  }

  /** Sets a zone's peers. The views of all other clusters are dropped, including their persisted state. */
  setPeers(zone: string, geoTags: readonly string[]): void {
    const initial = geoTags.flatMap((geoTag) =>
      addressFamilies.map(
        (family) => [viewId(geoTag, family), { view: unknownView(geoTag, family), order: -1 }] as const,
      ),
    );
    this.#initialViews.set(zone, new Map(initial));
    for (const [host, entry] of this.#hosts) {
      if (entry.zone !== zone) continue;
      const stale = [...entry.views].filter(([, { view }]) => !geoTags.includes(view.geoTag));
      for (const [id, { view }] of stale) {
        entry.views.delete(id);
        this.#count(entry, view, -1);
        this.#deletePersisted(host, entry, view);
      }
      this.#addMissingViews(host, entry);
      if (stale.length > 0) this.emit("change", host);
    }
  }

  removeZone(zone: string): void {
    this.#initialViews.delete(zone);
    for (const [host, entry] of this.#hosts) if (entry.zone === zone) this.remove(host);
    this.#counts.delete(zone);
  }

  /**
   * Starts to track a host. If it has a split-brain threshold, its views are persisted across restarts.
   *
   * @returns whether the host is new or now has a report, in which case the peers must be queried
   */
  add(host: string, of: Omit<HostViews, "views">): boolean {
    const name = canonicalName(host);
    const present = this.#hosts.get(name);
    const isSameReport = present?.hasReport === of.hasReport;
    if (present?.zone === of.zone && present.thresholdSeconds === of.thresholdSeconds && isSameReport)
      return false;
    const views: HostViews["views"] = present?.zone === of.zone ? present.views : new Map();
    const entry = { views, ...of };
    if (present !== undefined) this.#countAll(present, -1);
    this.#hosts.set(name, entry);
    const hasNewReport = !isSameReport && of.hasReport === true;
    if (hasNewReport) awaitReports(views);
    this.#countAll(entry, 1);
    this.#addMissingViews(name, entry);
    for (const { view } of views.values()) this.#persist(name, entry, view);
    return present?.zone !== of.zone || hasNewReport;
  }

  has(host: string): boolean {
    return this.#hosts.has(host);
  }

  hasReport(host: string): boolean {
    return this.#hosts.get(host)?.hasReport === true;
  }

  /** Whether a peer has yet to be queried for the host. */
  hasUnknown(host: string): boolean {
    return [...(this.#hosts.get(host)?.views.values() ?? [])].some(({ view }) => view.state === "unknown");
  }

  /** Returns one view as it was recorded. Its timestamps are not corrected for confirmations or clock jumps. */
  lastRecorded({ host, family, geoTag }: Omit<ViewKey, "zone">): PeerView | undefined {
    return this.#hosts.get(host)?.views.get(viewId(geoTag, family))?.view;
  }

  remove(host: string): void {
    const name = canonicalName(host);
    const entry = this.#hosts.get(name);
    if (entry === undefined || !this.#hosts.delete(name)) return;
    this.#countAll(entry, -1);
    for (const { view } of entry.views.values()) this.#deletePersisted(name, entry, view);
  }

  /** The tracked hosts of a zone, in canonical form. */
  hosts(zone: string): readonly string[] {
    const hosts: string[] = [];
    this.#hosts.forEach((entry, host) => entry.zone === zone && hosts.push(host));
    return hosts;
  }

  /** All views of a host, or none if it is not tracked. Timestamps are corrected for wall clock jumps. */
  of(host: string): readonly PeerView[] {
    const entry = this.#hosts.get(canonicalName(host));
    if (entry === undefined) return [];
    return [...entry.views.values()].map((each) =>
      this.#confirmed(entry.zone, this.#correctForClockJump(each)),
    );
  }

  /**
   * A peer is unreachable only if the A queries for all hosts of the zone have failed. `undefined` if the zone has no hosts.
   * Every answer may cause a call for each peer, so the views are counted as they change.
   */
  linkOf(zone: string, geoTag: string): Pick<PeerLinkState, "reachability" | "reason"> | undefined {
    const { reachable, unknown, unreachable } = this.#countsOf(zone, geoTag);
    if (reachable > 0) return { reachability: "reachable" };
    if (unknown > 0) return { reachability: "unknown" };
    if (unreachable === 0) return undefined;
    for (const entry of this.#hosts.values()) {
      const view = entry.zone === zone ? entry.views.get(viewId(geoTag, "A"))?.view : undefined;
      if (view !== undefined) return { reachability: "unreachable", reason: view.verdict };
    }
    return undefined;
  }

  /** Records that all of a peer's answers for a zone are still current. */
  confirm(zone: string, geoTag: string): void {
    this.#confirmedAt.set(`${zone} ${geoTag}`, this.#clock.now());
  }

  /** Applies an answer. `order` is the query's sequence number, which increases with the time it was sent. */
  record({ host, family, zone, geoTag }: ViewKey, answer: PeerAnswer, order: number): void {
    this.recordAll([host], { zone, geoTag, order, families: [family], answerOf: () => answer });
  }

  /**
   * Applies answers for many hosts without yielding, so that no plan sees a part of them. Most hosts have the same view
   * and answer as the one before, and share its result.
   */
  recordAll(
    hosts: Iterable<string>,
    { zone, geoTag, order, families = addressFamilies, answerOf }: Answers,
  ): void {
    const confirmedAt = this.#confirmedAt.get(`${zone} ${geoTag}`) ?? -Infinity;
    const slots = families.map((family): { family: AddressFamily; id: string; last?: Transition } => ({
      family,
      id: viewId(geoTag, family),
    }));
    for (const host of hosts) {
      const entry = this.#hosts.get(host);
      if (entry?.zone !== zone) continue;
      let isChanged = false;
      for (const slot of slots) {
        const from = entry.views.get(slot.id);
        if (from === undefined || order <= from.order) continue;
        const answer = answerOf(host, slot.family);
        if (
          !slot.last ||
          !sameEntry(slot.last.from, from, confirmedAt) ||
          !deepEqual(slot.last.answer, answer)
        )
          slot.last = this.#transition(from, answer, { zone, order });
        // Keep these references, so that the next host usually matches by identity.
        slot.last.from = from;
        slot.last.answer = answer;
        const { to, isChange } = slot.last;
        entry.views.set(slot.id, to);
        if (isChange) {
          this.#count(entry, from.view, -1);
          this.#count(entry, to.view, 1);
        }
        isChanged ||= isChange;
        // Without a threshold, only an earlier run can have stored anything, and the first answer deletes that.
        if (isChange && (entry.thresholdSeconds > 0 || from.order < 0)) this.#persist(host, entry, to.view);
      }
      if (isChanged) this.emit("change", host);
    }
    if (this.#limit?.update() === true) this.#applyLimit();
  }

  #transition(
    from: ViewEntry,
    answer: PeerAnswer,
    { zone, order }: Pick<Answers, "zone" | "order">,
  ): Transition {
    const before = this.#confirmed(zone, this.#correctForClockJump(from));
    const view = afterAnswer(before, answer, this.#clock.now());
    const unreachableAtMs =
      view.unreachableSince === undefined ? undefined : (from.unreachableAtMs ?? this.#clock.monotonicMs());
    const to = this.#limited({ view, order, unreachableAtMs });
    return { from, answer, to, isChange: !sameView(from.view, to.view) };
  }

  #limited(entry: ViewEntry): ViewEntry {
    return this.#limit?.apply(entry) ?? entry;
  }

  #applyLimit(): void {
    for (const [host, entry] of this.#hosts)
      for (const [id, before] of entry.views) {
        const after = this.#limited(before);
        if (after === before) continue;
        entry.views.set(id, after);
        if (entry.thresholdSeconds > 0) this.#persist(host, entry, after.view);
        this.emit("change", host);
      }
  }

  #addMissingViews(host: string, entry: HostViews): void {
    for (const [id, initial] of this.#initialViews.get(entry.zone) ?? []) {
      if (entry.views.has(id)) continue;
      const { geoTag, family } = initial.view;
      const stored = this.#store.get({ zone: entry.zone, geoTag, host, family });
      const added =
        stored === undefined
          ? initial
          : this.#limited({
              ...initial,
              view: rememberedView(initial.view, stored),
              unreachableAtMs: this.#monotonicOf(stored.unreachableSince),
            });
      entry.views.set(id, added);
      this.#count(entry, added.view, 1);
    }
  }

  #countsOf(zone: string, geoTag: string): Record<Reachability, number> {
    const ofZone = this.#counts.getOrInsertComputed(
      zone,
      () => new Map<string, Record<Reachability, number>>(),
    );
    return ofZone.getOrInsertComputed(geoTag, () => ({ reachable: 0, unknown: 0, unreachable: 0 }));
  }

  #count({ zone, thresholdSeconds, hasReport = false }: HostViews, view: PeerView, change: 1 | -1): void {
    // The persisted views and the host's standing each keep the addresses too.
    const copies = 1 + Number(thresholdSeconds > 0) + Number(hasReport);
    this.#limit?.count(view, copies, change);
    if (view.family === "A") this.#countsOf(zone, view.geoTag)[reachabilities[view.state]] += change;
  }

  #countAll(entry: HostViews, change: 1 | -1): void {
    for (const { view } of entry.views.values()) this.#count(entry, view, change);
  }

  #confirmed(zone: string, view: PeerView): PeerView {
    const at = this.#confirmedAt.get(`${zone} ${view.geoTag}`);
    const isLater = at !== undefined && view.asOf !== undefined && at > view.asOf;
    return isLater && (view.state === "fresh" || view.state === "empty") ? { ...view, asOf: at } : view;
  }

  /** Returns the view with `unreachableSince` corrected for any wall clock jump since then. */
  #correctForClockJump({ view, unreachableAtMs }: ViewEntry): PeerView {
    if (view.unreachableSince === undefined || unreachableAtMs === undefined) return view;
    const unreachableForMs = this.#clock.monotonicMs() - unreachableAtMs;
    const unreachableSince = Math.round(this.#clock.now() - unreachableForMs);
    return Math.abs(unreachableSince - view.unreachableSince) < clockJumpMs
      ? view
      : { ...view, unreachableSince };
  }

  /** Converts a persisted timestamp to monotonic time. A timestamp in the future counts as now. */
  #monotonicOf(wallMs: number | undefined): number | undefined {
    if (wallMs === undefined) return undefined;
    return this.#clock.monotonicMs() - Math.max(0, this.#clock.now() - wallMs);
  }

  #persist(host: string, entry: HostViews, view: PeerView): void {
    const { geoTag, family, targets, unreachableSince } = view;
    const reportText = hasSealedPart(view.reportText) ? view.reportText : undefined;
    const shouldPersist = entry.thresholdSeconds > 0 && (targets.length > 0 || reportText !== undefined);
    const stored = shouldPersist
      ? { targets, ...omitUndefined({ unreachableSince, reportText }) }
      : undefined;
    this.#store.set({ zone: entry.zone, geoTag, host, family }, stored);
  }

  #deletePersisted(host: string, { zone }: HostViews, { geoTag, family }: PeerView): void {
    this.#store.set({ zone, geoTag, host, family }, undefined);
  }
}

/** A polled view lacks the report that nobody asked for. It is unknown again, or a delay that the peer keeps would be missed. */
function awaitReports(views: HostViews["views"]): void {
  for (const [id, entry] of views) {
    const { state, hasGslb, reportText } = entry.view;
    const isPolled = (state === "fresh" || state === "empty") && hasGslb === undefined;
    if (isPolled && reportText === undefined)
      views.set(id, { ...entry, view: { ...entry.view, state: "unknown" } });
  }
}

/** Whether an answer has the same result for both. A later confirmation replaces the time of a current answer. */
function sameEntry(a: ViewEntry, b: ViewEntry, confirmedAt: number): boolean {
  if (a === b) return true;
  const { state, asOf = Infinity } = a.view;
  const areConfirmed =
    (state === "fresh" || state === "empty") && Math.max(asOf, b.view.asOf ?? Infinity) <= confirmedAt;
  return (
    (areConfirmed || a.view.asOf === b.view.asOf) &&
    a.unreachableAtMs === b.unreachableAtMs &&
    sameView(a.view, b.view)
  );
}

function viewId(geoTag: string, family: AddressFamily): string {
  return `${geoTag} ${family}`;
}
