import type { ObservedInformer } from "@meridian/controller";
import { WorkSlices } from "@meridian/dns";
import { messageOf, type Disk, type Runtime } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { SnapshotConfig } from "../config/snapshot-config.ts";
import { encodeSnapshot, toPages, type Page, type SnapshotOwner } from "./snapshot-file.ts";

export interface SnapshotWriterOptions extends Pick<SnapshotConfig, "path"> {
  readonly owner: SnapshotOwner;
  /** The limit for the compressed objects. */
  readonly bytesMax?: number | undefined;
  /** The running informers. */
  readonly informers: ReadonlySet<ObservedInformer>;
  /** What is saved for an informer. Default: its objects. */
  readonly encode?: (informer: ObservedInformer) => Iterable<Uint8Array>;
}

interface PackedCache {
  /** The result of `revisionOf` when it was packed. */
  readonly revision: string;
  /** `undefined` if they did not fit. `bytes` is then a lower bound. */
  readonly pages: readonly Page[] | undefined;
  readonly bytes: number;
}

const checkMs = 1_000;
/** While no object changes, the file's time lags by at most this much. */
const refreshMs = 10_000;
/** A write delays the next by this multiple of its duration, so that large caches use at most 5% of a core. */
const throttleFactor = 20;
/** The caches include Secrets. */
const mode = 0o600;

/**
 * Keeps the snapshot file up to date with the informer caches. Only those that changed are compressed again. That runs in
 * slices, so that a failover can run meanwhile.
 */
export class SnapshotWriter {
  readonly #runtime: Pick<Runtime, "clock" | "disk" | "log">;
  readonly #options: SnapshotWriterOptions;
  #packed = new Map<ObservedInformer, PackedCache>();
  /** `undefined` until all informers watch. Until then nothing is written, so restored data keeps its age. */
  #confirmedAt: number | undefined;
  /** The time in the file, or `undefined` if it must be written again. */
  #writtenAt: number | undefined;
  #isFailing = false;

  constructor(runtime: Pick<Runtime, "clock" | "disk" | "log">, options: SnapshotWriterOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  get isFailing(): boolean {
    return this.#isFailing;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    for (;;) {
      const startMs = clock.monotonicMs();
      await this.#update(signal);
      const writeMs = clock.monotonicMs() - startMs;
      await clock.sleep(Math.max(checkMs, Math.min(refreshMs, writeMs * throttleFactor)), signal);
    }
  }

  async #update(signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    // A stopping operator's informers leave one by one.
    signal.throwIfAborted();
    const informers = [...this.#options.informers].filter(({ status }) => status.hasSynced);
    // An open watch may be dead, so the time is that of the last event or bookmark.
    if (informers.every(({ status }) => status.connected))
      this.#confirmedAt = Math.round(clock.now() - Math.min(...informers.map(({ status }) => status.lagMs)));
    if (this.#confirmedAt === undefined) return;
    const packed = new Map<ObservedInformer, PackedCache>();
    let isChanged = informers.length !== this.#packed.size;
    const slices = new WorkSlices(backgroundClock(clock));
    let freeBytes = this.#options.bytesMax ?? Infinity;
    for (const informer of informers) {
      const cache = await this.#pack(informer, freeBytes, slices);
      isChanged ||= cache !== this.#packed.get(informer);
      if (cache.pages !== undefined) freeBytes -= cache.bytes;
      packed.set(informer, cache);
    }
    signal.throwIfAborted();
    this.#packed = packed;
    if (isChanged || Math.abs(this.#confirmedAt - (this.#writtenAt ?? Infinity)) >= refreshMs)
      await this.#write(this.#confirmedAt);
  }

  /** Returns the previous result if it still holds. */
  async #pack(informer: ObservedInformer, bytesMax: number, slices: WorkSlices): Promise<PackedCache> {
    const revision = revisionOf(informer);
    const before = this.#packed.get(informer);
    if (before?.revision === revision) {
      if (before.bytes > bytesMax) return { ...before, pages: undefined };
      if (before.pages !== undefined) return before;
    }
    const pages: Page[] = [];
    let bytes = 0;
    for (const page of toPages(this.#options.encode?.(informer) ?? informer.encoded())) {
      bytes += page.length;
      if (bytes > bytesMax) return { revision, bytes, pages: undefined };
      pages.push(page);
      await slices.pause();
    }
    return { revision, bytes, pages };
  }

  async #write(confirmedAt: number): Promise<void> {
    const { disk, log } = this.#runtime;
    const { path, owner, bytesMax } = this.#options;
    try {
      const caches: Record<string, readonly Page[]> = {};
      for (const [{ id }, { pages }] of this.#packed) {
        if (pages === undefined) throw new Error(`the compressed objects exceed ${bytesMax} bytes`);
        caches[id] = pages;
      }
      await disk.replace(path.slice(1), encodeSnapshot({ owner, confirmedAt, caches }), { mode });
      if (this.#isFailing) log.info("the snapshot is written again", { path });
      this.#isFailing = false;
      this.#writtenAt = confirmedAt;
    } catch (error) {
      const isOverBudget = this.#packed.values().some(({ pages }) => pages === undefined);
      if (!this.#isFailing)
        log.warn("failed to write the snapshot, so a restart would have to wait for the API server", {
          path,
          error,
          remedy: isOverBudget
            ? "raise the memory limit or MERIDIAN_BUDGET_CACHE_MIB"
            : "make the volume of MERIDIAN_SNAPSHOT_FILE writable, and free space on it",
        });
      this.#isFailing = true;
      this.#writtenAt = undefined;
      // An outdated snapshot could bring back addresses that this replica has withdrawn.
      await disk.remove(path.slice(1)).catch(() => {});
    }
  }
}

/** The writer removes a file that it cannot replace. In a folder where it can do neither, an outdated file remains. */
export async function folderProblem(disk: Disk, path: string): Promise<string | undefined> {
  const probe = `${path.slice(1)}.probe`;
  try {
    await disk.replace(probe, new Uint8Array());
    await disk.remove(probe);
    return undefined;
  } catch (cause) {
    return `it may be outdated, because its folder is not writable: ${messageOf(cause)}`;
  }
}

/** Changes with the cache. The cache budget drops and fetches objects without a list or an event. */
function revisionOf({ status: { replaces, events, objects } }: ObservedInformer): string {
  return [replaces, events, objects].join();
}
