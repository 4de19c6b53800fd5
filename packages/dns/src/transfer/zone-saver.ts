import type { Logger, Runtime } from "@meridian/runtime";
import type { Zone } from "../zone/zone.ts";
import type { ZoneMemory } from "./transfer-memory.ts";
import type { TakeRecord } from "./transfer-reader.ts";
import { ZoneCopy } from "./zone-copy.ts";

/** Minimum interval between writes. Changes lost in a crash are transferred again. */
const saveIntervalMs = 60_000;

interface ZoneSaverOptions {
  readonly zone: Zone;
  readonly log: Logger;
  readonly memory: ZoneMemory | undefined;
}

/** Throttles writes of a secondary zone to its folder, if it has one. A failed write is logged and retried. */
export class ZoneSaver {
  /** Wall-clock time of the last successful refresh, which is saved with the zone. */
  checkedAtMs = 0;
  readonly #runtime: Pick<Runtime, "disk" | "clock">;
  readonly #options: ZoneSaverOptions;
  #copy: ZoneCopy | undefined;
  #dirty: "no" | "time" | "content" = "no";
  #storedMs: number = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, "disk" | "clock">, options: ZoneSaverOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  get folder(): string | undefined {
    return this.#copy?.folder;
  }

  /** Switches to a folder without changing any files. */
  useFolder(folder: string | undefined): void {
    const { disk, clock } = this.#runtime;
    const { origin } = this.#options.zone;
    this.#copy = folder === undefined ? undefined : new ZoneCopy({ disk, clock, folder, origin });
    [this.#dirty, this.#storedMs] = ["no", Number.NEGATIVE_INFINITY];
  }

  /** Leaves no outdated copy in either folder, because a restart with that folder would roll the zone back. */
  async moveTo(folder: string | undefined, { isCurrent }: { readonly isCurrent: boolean }): Promise<void> {
    const previous = this.#copy;
    this.useFolder(folder);
    await this.#remove(this.#copy);
    if (isCurrent) this.mark("content");
    await this.store();
    // If the save failed, the new folder may be a mistake, and the previous copy is the only one.
    if (this.#dirty !== "no") return;
    await this.#remove(previous);
    // The new copy is gone too if both paths lead to the same folder.
    if (isCurrent && (await this.#copy?.exists().catch(() => false)) === false) this.mark("content");
    await this.store();
  }

  /** See `ZoneCopy.read`. */
  async read(take: TakeRecord, onChunk: () => void): Promise<number | undefined> {
    return this.#copy?.read(take, onChunk);
  }

  mark(what: "time" | "content"): void {
    if (this.#copy !== undefined && this.#dirty !== "content") this.#dirty = what;
  }

  /** Drops the pending write, if any. */
  cancel(): void {
    this.#dirty = "no";
  }

  /** When the next write is due, in monotonic milliseconds. Infinite if the copy is up to date. */
  get dueMs(): number {
    return this.#dirty === "no" ? Infinity : this.#storedMs + saveIntervalMs;
  }

  async storeIfDue(): Promise<void> {
    if (this.dueMs <= this.#runtime.clock.monotonicMs()) await this.store();
  }

  async store(): Promise<void> {
    const { zone, log, memory } = this.#options;
    const dirty = this.#dirty;
    if (dirty === "no") return;
    this.#dirty = "no";
    this.#storedMs = this.#runtime.clock.monotonicMs();
    try {
      if (dirty === "time") return await this.#copy?.markChecked(this.checkedAtMs);
      using snapshot = zone.snapshot();
      // Saving holds no memory, but its garbage must be collected in time.
      await this.#copy?.write(snapshot, this.checkedAtMs, () => memory?.hold(0));
    } catch (error) {
      this.mark(dirty);
      log.warn("failed to save the secondary zone to disk", { error });
    }
  }

  async #remove(copy: ZoneCopy | undefined): Promise<void> {
    try {
      await copy?.remove();
    } catch (error) {
      this.#options.log.warn("failed to delete an outdated copy of the secondary zone", { error });
    }
  }
}
