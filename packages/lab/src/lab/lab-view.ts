import { podType } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { LabEvent, LabState, ServerCounters } from "../lab-state.ts";
import { composeState, historyRecord, noCounters, type LabScene } from "./compose-state.ts";
import { LabLog } from "./lab-log.ts";
import { PendingEvents } from "./pending-events.ts";
import type { Truth, TruthReading } from "./truth.ts";
import { VersionLine } from "./version-line.ts";

/** Changes within this interval are batched into one snapshot. */
const settleMs = 15;
/** The interval for republishing values that change without an event, such as lag. */
const tickMs = 250;
/**
 * While there are subscribers, the API server is also polled every few ticks, because its counters lag its responses.
 */
const refreshEveryTicks = 4;
/** Number of writes retained to compute how far a copy is behind. */
const writesMax = 1_000;
/** The limit on reads per refresh. The truth is read again if a copy has already seen a newer write. */
const readingsMax = 5;

interface LabViewOptions {
  readonly truth: Truth;
  readonly scene: () => LabScene;
  /** Runs `work` exclusively of commands and other refreshes. */
  readonly serialize: <T>(work: () => Promise<T>) => Promise<T>;
  readonly signal: AbortSignal;
}

/** Reads the truth and the copies, logs their changes, and publishes snapshots. */
export class LabView {
  readonly #runtime: Runtime;
  readonly #options: LabViewOptions;
  readonly #instance: string;
  readonly #log: LabLog;
  readonly #listeners = new Set<(state: LabState) => void>();
  readonly #pending = new PendingEvents();
  #isRefreshScheduled = false;
  #line = new VersionLine("0");
  #reading: TruthReading | undefined;
  #seenVersion = 0;
  #writes: readonly number[] = [];
  #countedBefore: ServerCounters = noCounters;
  #stateText = "";
  #state: LabState | undefined;

  constructor(runtime: Runtime, options: LabViewOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#instance = runtime.random.uuid();
    this.#log = new LabLog(runtime.clock);
  }

  get line(): VersionLine {
    return this.#line;
  }

  /** The most recent reading of the truth. */
  get reading(): TruthReading | undefined {
    return this.#reading;
  }

  /** The API server's counters when the lab started. */
  get countedBefore(): ServerCounters {
    return this.#countedBefore;
  }

  get state(): LabState {
    if (this.#state === undefined) throw new Error("the lab state has not been loaded yet");
    return this.#state;
  }

  /** Calls `listener` with each new state until the returned function is called. */
  subscribe(listener: (state: LabState) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Clears the log, and counts versions and requests from the given baseline. */
  begin(zero: string, countedBefore: ServerCounters): void {
    this.#line = new VersionLine(zero);
    this.#countedBefore = countedBefore;
    this.#seenVersion = 0;
    this.#writes = [];
    this.#pending.clear();
    this.#log.clear();
  }

  log(event: LabEvent): void {
    this.#log.add(event);
  }

  /** Logs an event that belongs to a write, once that write has been seen in the history. */
  logWithWrite(event: LabEvent): void {
    this.#pending.add(event);
    this.scheduleRefresh();
  }

  /** Number of known Pod writes after a version. */
  behind(resourceVersion: string): number {
    const version = this.#line.versionOf(resourceVersion);
    return this.#writes.filter((write) => write > version).length;
  }

  /** Schedules a refresh. Calls made before it starts are coalesced. */
  scheduleRefresh(): void {
    if (this.#isRefreshScheduled || this.#options.signal.aborted) return;
    this.#isRefreshScheduled = true;
    this.#runtime.clock.after(settleMs, () => {
      void this.#options.serialize(async () => {
        this.#isRefreshScheduled = false;
        try {
          await this.refresh();
        } catch (error) {
          if (!this.#options.signal.aborted)
            this.#runtime.log.warn("failed to read lab state from the API server", { error });
        }
      });
    });
  }

  /** Republishes the state periodically until the signal aborts. */
  startTicker(): void {
    let cancel = (): void => {};
    let ticks = 0;
    const tick = (): void => {
      const reading = this.#reading;
      const isDue = ++ticks % refreshEveryTicks === 0 && this.#listeners.size > 0;
      if (reading !== undefined && (isDue || this.#isAhead(reading))) this.scheduleRefresh();
      else if (reading !== undefined && !this.#isRefreshScheduled) this.#publish(reading);
      cancel = this.#runtime.clock.after(tickMs, tick);
    };
    tick();
    this.#options.signal.addEventListener("abort", () => cancel(), { once: true });
  }

  /** Reads the truth, compacts the history to its limit, and publishes a snapshot. */
  async refresh(): Promise<void> {
    const signal = this.#options.signal;
    for (let readings = 1; !signal.aborted; readings++) {
      let reading = await this.#options.truth.read();
      this.#noteWrites(reading);
      const keep = this.#options.scene().historyMax;
      if (reading.changes.length > keep) {
        await this.#options.truth.compact({ keep });
        reading = await this.#options.truth.read();
        this.#noteWrites(reading);
      }
      this.#reading = reading;
      if (readings < readingsMax && this.#isAhead(reading)) continue;
      for (const event of this.#pending.takeAll()) this.#log.add(event);
      return this.#publish(reading);
    }
  }

  #isAhead(reading: TruthReading): boolean {
    const version = this.#line.versionOf(reading.resourceVersion);
    return this.#options
      .scene()
      .copies.some(({ informer }) => this.#line.versionOf(informer.version) > version);
  }

  /** Logs the new writes in the history, each together with its pending events. */
  #noteWrites(reading: TruthReading): void {
    for (const event of this.#pending.takeIncidents(this.#seenVersion)) this.#log.add(event);
    for (const change of reading.changes) {
      const { by, change: kind, name, version } = historyRecord(change, this.#line);
      if (version <= this.#seenVersion) continue;
      this.#seenVersion = version;
      if (change.resource !== podType.plural) continue;
      this.#writes = [...this.#writes, version].slice(-writesMax);
      if (by.who === "controller") {
        for (const event of this.#pending.takeActs({ change: kind, name })) this.#log.add(event);
      }
      this.#log.add({ code: writeCodes[kind], name, version, by });
      for (const event of this.#pending.takeIncidents(version)) this.#log.add(event);
    }
  }

  #publish(reading: TruthReading): void {
    const scene = this.#options.scene();
    const oldestResumable = this.#line.versionOf(reading.compactedResourceVersion);
    for (const copy of scene.copies) {
      const behind = this.behind(copy.informer.version);
      const about = { line: this.#line, writes: this.#writes, behind, oldestResumable };
      for (const event of copy.newEvents(about)) this.#log.add(event);
    }
    const state = composeState({
      instance: this.#instance,
      line: this.#line,
      reading,
      writes: this.#writes,
      ...scene,
      countedBefore: this.#countedBefore,
      log: this.#log.entries,
    });
    const text = JSON.stringify(state);
    if (text === this.#stateText) return;
    this.#stateText = text;
    this.#state = { counter: (this.#state?.counter ?? 0) + 1, ...state };
    for (const listener of this.#listeners) listener(this.#state);
  }
}

const writeCodes = { created: "podCreated", changed: "podChanged", deleted: "podDeleted" } as const;
