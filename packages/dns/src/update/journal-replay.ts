import type { Clock, Disk, Logger } from "@meridian/runtime";
import { DnsError, dnsErrorText } from "../dns-error.ts";
import { openFileReader } from "../large-files.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import type { Zone, ZoneStep } from "../zone/zone.ts";
import { decodeEntry, type ChangeEntry, type JournalEntry, type JournalHead } from "./journal-entry.ts";
import { scanJournal } from "./journal-record.ts";
import { JournaledOwners } from "./journaled-owners.ts";
import { seenMax, type UpdateOutcome } from "./replay-cache.ts";

export interface ReplayOptions {
  readonly path: string;
  /** The zone, freshly loaded from its file and not yet served. */
  readonly zone: Zone;
  readonly signal?: AbortSignal | undefined;
  /** Called regularly, and before large allocations with their size. Throw DnsError `TooLarge` to end the replay. */
  readonly checkMemory?: ((nextBytes: number) => void) | undefined;
}

export interface JournalContent {
  readonly wholeOctets: number;
  /** Size of a torn final write, which was never acknowledged. */
  readonly tornOctets: number;
  /** The owners that the journal changes. A journal without changes is valid for any version of the zone file. */
  readonly owners: JournaledOwners;
  readonly largestChangeBytes: number;
  readonly hasChanges: boolean;
  readonly seen: readonly UpdateOutcome[];
}

/** Owners applied per batch. A batch takes less than one work slice. */
const ownersPerBatch = 50;
const progressMs = 1_000;
/** Memory is checked after this much of the journal, which also limits a batch. */
const checkIntervalBytes = 32 * 1024;
/** The least that a record takes while it is decoded. An estimate that is too high would reject journals that fit. */
const decodedBytesPerByte = 3;
/** The index of owners doubles its table whenever its size passes a power of two. */
const indexGrowthBytesPerOwner = 56;

/**
 * Applies a journal to its zone, yielding to the event loop regularly. Writes nothing to disk. Discard the zone if this
 * fails. Rejects with `signal.reason` when aborted.
 *
 * @throws DnsError `BadJournal` if the journal is corrupt before its end, or belongs to another zone or serial,
 * or `TooLarge` from `checkMemory`
 */
export async function replayJournal(
  { disk, clock, log }: { readonly disk: Disk; readonly clock: Clock; readonly log: Logger },
  { path, zone, signal, checkMemory }: ReplayOptions,
): Promise<JournalContent> {
  let uncheckedBytes = Infinity;
  const allocate = (bytes: number): void => {
    uncheckedBytes += bytes;
    if (uncheckedBytes < decodedBytesPerByte * checkIntervalBytes) return;
    uncheckedBytes = 0;
    try {
      checkMemory?.(bytes);
    } catch (error) {
      const problem = `with the updates in journal ${path} of zone ${zone.origin}, ${dnsErrorText(error)}`;
      throw new DnsError("TooLarge", `${problem}. The journal is unchanged`);
    }
  };
  await using file = await openFileReader(disk, path);
  const reader = {
    sizeBytes: file.sizeBytes,
    read(at: number, length: number) {
      if (at < file.sizeBytes) allocate(Math.min(length, file.sizeBytes - at));
      return file.read(at, length);
    },
  };
  const slices = new WorkSlices(clock);
  let loggedMs = clock.monotonicMs();
  const yieldAndLog = async (progress: () => Readonly<Record<string, number>>): Promise<void> => {
    const pause = slices.pause();
    if (pause === undefined) return;
    await pause;
    signal?.throwIfAborted();
    if (clock.monotonicMs() - loggedMs < progressMs) return;
    loggedMs = clock.monotonicMs();
    log.info("replaying the update journal", { path, zone: zone.origin, ...progress() });
  };

  signal?.throwIfAborted();
  const changes = new Changes({ path, zone }, allocate);
  const { wholeOctets, tornOctets, isCorrupt } = await scanJournal(reader, (payload, at) => {
    changes.take(payload, at);
    return yieldAndLog(() => ({ octetsRead: at, ofOctets: reader.sizeBytes }));
  });
  if (isCorrupt) {
    throw new DnsError(
      "BadJournal",
      `journal ${path} of zone ${zone.origin} is corrupt at byte ${wholeOctets} of ${reader.sizeBytes}; restore it from a backup, or truncate it there and lose the later updates`,
    );
  }
  const { owners, seen, hasChanges, largestChangeBytes } = changes;
  if (hasChanges) {
    changes.checkBase();
    let made = 0;
    const run = async (steps: Iterable<number>): Promise<void> => {
      for (const step of steps) {
        made += step;
        await yieldAndLog(() => ({ ownersMade: made, ofOwners: owners.size }));
      }
    };
    await run(changes.clear());
    await scanJournal(reader, (payload, at) => run(changes.apply(payload, at)));
    changes.finish();
  }
  return { wholeOctets, tornOctets, owners, hasChanges, largestChangeBytes, seen };
}

/**
 * Finds the last entry of each owner in a first pass over the journal, and applies those in a second. Keeping the decoded
 * RRsets instead would take several times the memory of the zone.
 */
class Changes {
  readonly owners = new JournaledOwners();
  readonly seen: UpdateOutcome[] = [];
  hasChanges = false;
  largestChangeBytes = 0;
  readonly #path: string;
  readonly #zone: Zone;
  #head: Partial<JournalHead> | undefined;
  #step: ZoneStep = {};
  /** Called before memory is allocated. */
  readonly #allocate: (bytes: number) => void;

  constructor({ path, zone }: ReplayOptions, allocate: (bytes: number) => void) {
    this.#allocate = allocate;
    this.#path = path;
    this.#zone = zone;
  }

  /** Adds a journal record. The first must be the header. */
  take(payload: Uint8Array, at: number): void {
    this.#allocate(decodedBytesPerByte * payload.length);
    let value: unknown;
    try {
      value = decodeEntry(payload);
    } catch (cause) {
      throw this.#unreadable(`the record at byte ${at}`, cause);
    }
    if (this.#head === undefined) {
      this.#head = value as Partial<JournalHead>;
      this.#checkOrigin();
      return;
    }
    const entry = value as JournalEntry;
    this.seen.push(...(entry.seen ?? []));
    if (this.seen.length > 2 * seenMax) this.seen.splice(0, this.seen.length - seenMax);
    if (!("owners" in entry)) return;
    this.largestChangeBytes = Math.max(this.largestChangeBytes, payload.length);
    this.hasChanges = true;
    const { serial, owners, soa, nameServers, nameServerTtl } = entry;
    for (const change of this.#attempt(() => [...owners])) {
      const { size } = this.owners;
      const [owner] = change;
      if ((size & (size - 1)) === 0 && this.owners.lastAt(owner) === undefined)
        this.#allocate(indexGrowthBytesPerOwner * size);
      this.#attempt(() => this.owners.add(this.#zone, [change], at));
    }
    this.#step = {
      ...this.#step,
      serial,
      ...(soa === undefined ? {} : { soa }),
      ...(nameServers === undefined ? {} : { nameServers }),
      ...(nameServerTtl === undefined ? {} : { nameServerTtl }),
    };
  }

  checkBase(): void {
    const { serial, origin } = this.#zone;
    const baseSerial = this.#head?.baseSerial;
    if (baseSerial === serial) return;
    throw new DnsError(
      "BadJournal",
      `journal ${this.#path} is based on serial ${baseSerial} of zone ${origin}, but the zone file has serial ${serial}; restore the old zone file, or delete the journal and lose its updates`,
    );
  }

  /** Removes the file's records of the changed owners first, so that their memory is reused. */
  *clear(): Generator<number> {
    for (const owner of this.owners.namesInFile()) {
      this.#zone.load(new Map([[owner, []]]), this.#zone.serial);
      yield 0;
    }
  }

  /** Applies a record in batches and yields the size of each. The zone is not served until all are applied. */
  *apply(payload: Uint8Array, at: number): Generator<number> {
    this.#allocate(decodedBytesPerByte * payload.length);
    const { owners = [] } = decodeEntry(payload) as Partial<ChangeEntry>;
    const last = owners.filter(([owner]) => this.owners.lastAt(owner) === at);
    const bytesPerOwner = payload.length / Math.max(1, owners.length);
    const perBatch = Math.min(ownersPerBatch, Math.ceil(checkIntervalBytes / bytesPerOwner));
    for (let index = 0; index === 0 || index < last.length; index += perBatch) {
      const some = new Map(last.slice(index, index + perBatch));
      this.#allocate(decodedBytesPerByte * bytesPerOwner * some.size);
      if (some.size > 0) this.#attempt(() => this.#zone.load(some, this.#zone.serial));
      yield some.size;
    }
  }

  finish(): void {
    this.#attempt(() => this.#zone.replace(new Map(), this.#step));
  }

  #attempt<T>(change: () => T): T {
    try {
      return change();
    } catch (cause) {
      throw this.#unreadable("one of its records", cause);
    }
  }

  #checkOrigin(): void {
    const { format, origin } = this.#head!;
    if (format === "meridian update journal 1" && origin === this.#zone.origin) return;
    throw new DnsError(
      "BadJournal",
      `journal ${this.#path} belongs to ${origin ?? "an unknown zone"}, not to zone ${this.#zone.origin}; give each zone its own journal`,
    );
  }

  #unreadable(what: string, cause: unknown): DnsError {
    return new DnsError(
      "BadJournal",
      `journal ${this.#path}: ${what} cannot be applied to zone ${this.#zone.origin}; it may have been written by another version`,
      { cause },
    );
  }
}
