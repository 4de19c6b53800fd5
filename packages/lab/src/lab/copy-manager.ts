import type { Runtime } from "@meridian/runtime";
import type { LabRefusal } from "../lab-commands.ts";
import type { ArmedFault, ServerCounters } from "../lab-state.ts";
import type { WireIncident } from "../wire/wire-incident.ts";
import { countersSince, noCounters, sumOfCounters } from "./compose-state.ts";
import { LabCopy, type LabApiServer } from "./lab-copy.ts";
import { copyNames } from "./lab-users.ts";
import type { LabView } from "./lab-view.ts";
import type { Truth } from "./truth.ts";

/** How long a command waits for a new copy to sync before it returns anyway. */
const syncMs = 5_000;
const steadyWatchMs = 1_100;

export interface CopyManagerOptions {
  readonly apiServer: LabApiServer;
  readonly truth: Truth;
  readonly view: LabView;
  /** Cancels pending waits. */
  readonly signal: AbortSignal;
}

/** Adds and removes copies, injects faults into their wires, and logs these actions. */
export class CopyManager {
  readonly #runtime: Runtime;
  readonly #parts: CopyManagerOptions;
  #copies: readonly LabCopy[] = [];

  constructor(runtime: Runtime, parts: CopyManagerOptions) {
    this.#runtime = runtime;
    this.#parts = parts;
  }

  /** All copies, sorted by name. */
  get copies(): readonly LabCopy[] {
    return this.#copies;
  }

  /** Adds a copy under the first free name, and waits up to `syncMs` for it to sync. */
  async add(): Promise<LabRefusal | undefined> {
    const name = copyNames.find((each) => !this.#copies.some((copy) => copy.name === each));
    if (name === undefined) return { code: "TooMany", about: "copies" };
    const { apiServer, truth, view } = this.#parts;
    const counters = await truth.counters();
    const copy = new LabCopy(this.#runtime, {
      name,
      apiServer,
      countedBefore: counters.get(name) ?? noCounters,
      onChange: () => view.scheduleRefresh(),
      onIncident: (of, incident) => this.#incident(of, incident),
    });
    this.#copies = [...this.#copies, copy].toSorted((a, b) => a.name.localeCompare(b.name));
    view.log({ code: "copyAdded", copy: name });
    const waiting = new AbortController();
    const timeout = this.#runtime.clock.sleep(syncMs, waiting.signal).catch(() => {});
    await Promise.race([copy.informer.synced, timeout]);
    waiting.abort();
    return undefined;
  }

  async remove(copy: LabCopy): Promise<void> {
    this.#copies = this.#copies.filter((each) => each !== copy);
    await copy[Symbol.asyncDispose]();
    this.#parts.view.log({ code: "copyRemoved", copy: copy.name });
  }

  /** Removes all copies without logging. */
  async reset(): Promise<void> {
    const copies = this.#copies;
    this.#copies = [];
    await Promise.all(copies.map((copy) => copy[Symbol.asyncDispose]()));
  }

  /** Reads a copy `times` times, and logs the API server's counters before and after. */
  async read(copy: LabCopy, times: number): Promise<void> {
    const before = await this.#countedByServer();
    let pods = 0;
    for (let read = 0; read < times; read++) pods = copy.read().length;
    copy.reads += times;
    const after = await this.#countedByServer();
    this.#parts.view.log({ code: "copyRead", copy: copy.name, times, pods, before, after });
  }

  /** Breaks open connections and blocks traffic until `connect`. */
  async cut(copy: LabCopy): Promise<void> {
    if (copy.wire.mode === "cut") return;
    await this.#waitForStableWatch(copy);
    const { view } = this.#parts;
    copy.beginGap(view.line, "broken");
    copy.wire.cut();
    view.log({ code: "wireCut", copy: copy.name, version: this.#versionOf(copy) });
  }

  /** Keeps connections open, but holds back traffic until `connect`. */
  silence(copy: LabCopy): void {
    if (copy.wire.mode === "silent") return;
    const { view } = this.#parts;
    copy.beginGap(view.line, "silent");
    copy.wire.silence();
    view.log({ code: "wireSilent", copy: copy.name, version: this.#versionOf(copy) });
  }

  /** Ends a `cut` or `silence`. */
  async connect(copy: LabCopy): Promise<void> {
    if (copy.wire.mode === "open") return;
    const { view } = this.#parts;
    // Compact the history to its limit before the copy reconnects.
    await view.refresh();
    const behind = view.state.copies.find(({ name }) => name === copy.name)?.behind ?? 0;
    view.log({ code: "wireConnected", copy: copy.name, behind });
    copy.wire.connect();
  }

  /** Injects a fault into the next event of the copy's watch. */
  arm(copy: LabCopy, fault: ArmedFault): void {
    copy.arm(fault);
    this.#parts.view.log({ code: "faultArmed", copy: copy.name, ...fault });
  }

  /**
   * Waits until the watch has been open for over a second. The informer treats a shorter watch without events as a
   * server failure and relists, which is not what cutting the wire is meant to show.
   */
  async #waitForStableWatch(copy: LabCopy): Promise<void> {
    const { clock } = this.#runtime;
    const openMs = clock.monotonicMs() - copy.wire.watchAnsweredMs;
    if (openMs < steadyWatchMs) await clock.sleep(steadyWatchMs - openMs, this.#parts.signal);
  }

  #incident(copy: LabCopy, { code, event, ms }: WireIncident): void {
    const { view } = this.#parts;
    if (code === "eventLost") copy.beginGap(view.line, "broken");
    const { change, name, resourceVersion } = event;
    const version = view.line.versionOf(resourceVersion);
    view.logWithWrite({ code, copy: copy.name, name, change, version, ms });
  }

  #versionOf(copy: LabCopy): number | null {
    return this.#parts.view.line.versionIfAny(copy.informer.version);
  }

  async #countedByServer(): Promise<ServerCounters> {
    const counters = await this.#parts.truth.counters();
    return countersSince(this.#parts.view.countedBefore, sumOfCounters(counters.values()));
  }
}
