import type { Prng } from "./prng.ts";

/** The latency and crash behaviour of a simulated disk. */
export interface DiskConditions {
  /** The latency of one operation. */
  readonly latencyMs: { readonly min: number; readonly max: number };
  /** The probability that an unsynced append survives a power loss. Otherwise it is torn or lost. */
  readonly unsyncedSurvival: number;
}

interface StoredFile {
  /** Synced data, which survives any crash. */
  durable: Uint8Array[];
  /** Appends since the last sync, oldest first. */
  unsynced: Uint8Array[];
}

/** An operation in flight. After a crash it may or may not have been applied. */
export interface PendingEffect {
  readonly apply: () => unknown;
}

/** The storage behind a simulated disk. It tracks synced and unsynced data, and persists across restarts. */
export class SimDiskDevice {
  readonly #random: Prng;
  readonly #files = new Map<string, StoredFile>();
  readonly #pending = new Set<PendingEffect>();
  conditions: DiskConditions;
  #failure: Error | undefined;

  constructor(random: Prng, conditions: DiskConditions) {
    this.#random = random;
    this.conditions = conditions;
  }

  latencyMs(): number {
    return this.#random.between(this.conditions.latencyMs.min, this.conditions.latencyMs.max);
  }

  /** Makes every operation fail with `error` until called with `undefined`. */
  fail(error: Error | undefined): void {
    this.#failure = error;
  }

  checkHealth(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  begin(apply: () => unknown): PendingEffect {
    const pending: PendingEffect = { apply };
    this.#pending.add(pending);
    return pending;
  }

  finish(pending: PendingEffect): void {
    this.#pending.delete(pending);
  }

  read(path: string): Uint8Array | undefined {
    const file = this.#files.get(path);
    return file && new Uint8Array(Buffer.concat([...file.durable, ...file.unsynced]));
  }

  sizeBytes(path: string): number {
    const file = this.#files.get(path);
    return file === undefined ? 0 : sizeOf(file.durable) + sizeOf(file.unsynced);
  }

  write(path: string, content: Uint8Array): void {
    this.#files.set(path, { durable: [content], unsynced: [] });
  }

  create(path: string): void {
    if (!this.#files.has(path)) this.#files.set(path, { durable: [], unsynced: [] });
  }

  append(path: string, bytes: Uint8Array): void {
    this.#log(path).unsynced.push(bytes);
  }

  sync(path: string): void {
    const file = this.#log(path);
    file.durable.push(...file.unsynced);
    file.unsynced = [];
  }

  truncate(path: string, sizeBytes: number): void {
    const content = this.read(path) ?? new Uint8Array();
    this.#files.set(path, { durable: [content.slice(0, sizeBytes)], unsynced: [] });
  }

  remove(path: string): void {
    this.#files.delete(path);
  }

  list(folder: string): readonly string[] {
    const prefix = folder === "" ? "" : `${folder}/`;
    const names = [...this.#files.keys()]
      .filter((path) => path.startsWith(prefix) && !path.slice(prefix.length).includes("/"))
      .map((path) => path.slice(prefix.length));
    return names.sort();
  }

  /** Simulates a process crash. Each operation in flight is applied or not at random, and completed writes are kept. */
  loseProcess(): void {
    for (const pending of this.#pending) {
      if (this.#random.chance(0.5)) pending.apply();
    }
    this.#pending.clear();
  }

  /** Simulates a power loss. In addition to a process crash, each unsynced append is kept, torn or lost at random. */
  losePower(): void {
    this.loseProcess();
    for (const file of this.#files.values()) {
      if (file.unsynced.length === 0) continue;
      file.durable.push(...this.#survivors(file.unsynced));
      file.unsynced = [];
    }
  }

  /** A lost append before a surviving one leaves a hole of zeros, as on file systems that reorder writes. */
  #survivors(unsynced: readonly Uint8Array[]): Uint8Array[] {
    const fates = unsynced.map((bytes) => {
      if (this.#random.chance(this.conditions.unsyncedSurvival)) return { bytes, keptBytes: bytes.length };
      const torn = this.#random.chance(0.5);
      return { bytes, keptBytes: torn ? this.#random.below(bytes.length) : 0 };
    });
    const lastKept = fates.findLastIndex((fate) => fate.keptBytes > 0);
    return fates.slice(0, lastKept + 1).map(({ bytes, keptBytes }, index) => {
      if (index === lastKept) return bytes.slice(0, keptBytes);
      const withHole = new Uint8Array(bytes.length);
      withHole.set(bytes.subarray(0, keptBytes));
      return withHole;
    });
  }

  #log(path: string): StoredFile {
    const file = this.#files.get(path);
    if (file === undefined) throw new Error(`cannot write to ${path}: it was removed while its log was open`);
    return file;
  }
}

/** @deprecated Use {@link SimDiskDevice}. */
export type Platter = SimDiskDevice;

function sizeOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, chunk) => sum + chunk.length, 0);
}
