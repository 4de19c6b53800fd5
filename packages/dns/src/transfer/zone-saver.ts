import type { Logger, Runtime } from "@meridian/runtime";
import type { Zone } from "../zone/zone.ts";
import type { ZoneMemory } from "./transfer-memory.ts";
import type { TakeRecord } from "./transfer-reader.ts";
import { ZoneCopy } from "./zone-copy.ts";

/** Minimum interval between writes. Changes lost in a crash are transferred again. */
const saveIntervalMs = 60_000;

/** Throttles writes of a secondary zone to disk. A failed write is logged and retried. */
export class ZoneSaver {
  readonly folder: string;
  readonly #clock: Runtime["clock"];
  readonly #log: Logger;
  readonly #copy: ZoneCopy;
  readonly #memory: ZoneMemory | undefined;
  #dirty: "no" | "time" | "content" = "no";
  #storedMs: number = Number.NEGATIVE_INFINITY;

  constructor(
    { disk, clock }: Pick<Runtime, "disk" | "clock">,
    options: {
      readonly folder: string;
      readonly origin: string;
      readonly log: Logger;
      readonly memory?: ZoneMemory | undefined;
    },
  ) {
    const { folder, origin, log } = options;
    this.folder = folder;
    this.#clock = clock;
    this.#log = log;
    this.#memory = options.memory;
    this.#copy = new ZoneCopy({ disk, clock, folder, origin });
  }

  read(take: TakeRecord, onChunk: () => void): Promise<number | undefined> {
    return this.#copy.read(take, onChunk);
  }

  mark(what: "time" | "content"): void {
    if (this.#dirty !== "content") this.#dirty = what;
  }

  /** Drops the pending write, if any. */
  cancel(): void {
    this.#dirty = "no";
  }

  /** Deletes the copy. A failure is logged. */
  async remove(): Promise<void> {
    try {
      await this.#copy.remove();
    } catch (error) {
      this.#log.warn("failed to delete an outdated copy of the secondary zone", { error });
    }
  }

  /** When the next write is due, in monotonic milliseconds, or `undefined` if the copy is up to date. */
  get dueMs(): number | undefined {
    return this.#dirty === "no" ? undefined : this.#storedMs + saveIntervalMs;
  }

  async storeIfDue(zone: Zone, checkedAtMs: number): Promise<void> {
    if (this.dueMs !== undefined && this.dueMs <= this.#clock.monotonicMs())
      await this.store(zone, checkedAtMs);
  }

  /** @param checkedAtMs wall-clock time of the last successful refresh */
  async store(zone: Zone, checkedAtMs: number): Promise<void> {
    const dirty = this.#dirty;
    if (dirty === "no") return;
    this.#dirty = "no";
    this.#storedMs = this.#clock.monotonicMs();
    try {
      if (dirty === "time") return await this.#copy.markChecked(checkedAtMs);
      using snapshot = zone.snapshot();
      // Saving holds no memory, but its garbage must be collected in time.
      await this.#copy.write(snapshot, checkedAtMs, () => this.#memory?.hold(0));
    } catch (error) {
      this.mark(dirty);
      this.#log.warn("failed to save the secondary zone to disk", { error });
    }
  }
}
