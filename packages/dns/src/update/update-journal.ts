import type { Clock, Disk, DiskLog, Logger } from "@meridian/runtime";
import { openFileReader, replaceFile } from "../large-files.ts";
import { typeFromText } from "../message/codes.ts";
import { concatenate } from "../message/octets.ts";
import type { RecordSet } from "../zone/record-set.ts";
import type { WorkSlices } from "../zone/work-slices.ts";
import type { Zone } from "../zone/zone.ts";
import { encodeEntry, type ChangeEntry, type JournalEntry, type JournalHead } from "./journal-entry.ts";
import { scanJournal } from "./journal-record.ts";
import { replayJournal, type JournalContent, type ReplayOptions } from "./journal-replay.ts";
import type { JournaledOwners } from "./journaled-owners.ts";
import type { UpdateOutcome } from "./replay-cache.ts";
import type { ZoneChange } from "./zone-draft.ts";

const compactBytesMin = 1024 * 1024;
/** Owners or outcomes per record of a compacted journal. Encoding one record takes about a millisecond. */
const ownersPerRecord = 100;
/** A record of a compacted journal also ends after this many characters of RDATA. */
const recordCharactersMax = 64 * 1024;
/** Peak memory per byte of an entry while it is drafted, encoded or replayed. */
export const workBytesPerByte = 64;
/** Entries up to this size, which include the records of a compacted journal, need no memory set aside. */
const ordinaryEntryBytes = 256 * 1024;
const durable = { durableAppends: true } as const;

interface JournalFile {
  readonly disk: Disk;
  readonly path: string;
  readonly head: JournalHead;
  readonly zone: Zone;
}

/**
 * An append-only log of a zone's acknowledged updates. The zone file is never modified; the journal is replayed over it
 * at startup.
 *
 * An entry holds the resulting RRsets of its owners rather than the operations. Only an owner's last entry matters, so
 * compaction writes each owner once.
 */
export class UpdateJournal implements AsyncDisposable {
  readonly #file: JournalFile;
  readonly #touched: JournaledOwners;
  #largestChangeBytes: number;
  /** Whether a compaction would leave the entries as they are. */
  #isCompact = false;
  #log: DiskLog;
  /** Total size of the intact, durable records. */
  #bytes: number;
  #compactAt: number;
  #hasChanges: boolean;
  #broken = false;

  private constructor(file: JournalFile, log: DiskLog, replayed: JournalContent) {
    this.#file = file;
    this.#log = log;
    this.#bytes = log.sizeBytes;
    this.#touched = replayed.owners;
    this.#largestChangeBytes = replayed.largestChangeBytes;
    this.#hasChanges = replayed.hasChanges;
    this.#compactAt = Math.max(compactBytesMin, 2 * log.sizeBytes);
  }

  /**
   * Opens a journal and replays it into a freshly loaded zone.
   *
   * @throws see `replayJournal`
   */
  static async open(
    runtime: { readonly disk: Disk; readonly clock: Clock; readonly log: Logger },
    reading: ReplayOptions,
  ): Promise<{ readonly journal: UpdateJournal; readonly seen: readonly UpdateOutcome[] }> {
    const { path, zone } = reading;
    const { disk } = runtime;
    const head = {
      format: "meridian update journal 1",
      origin: zone.origin,
      baseSerial: zone.serial,
    } as const;
    const replayed = await replayJournal(runtime, reading);
    const { tornOctets, wholeOctets, seen, hasChanges } = replayed;
    if (tornOctets > 0) {
      runtime.log.warn("removed an incomplete, unacknowledged record from the end of the update journal", {
        path,
        zone: zone.origin,
        octets: tornOctets,
      });
    }
    if (!hasChanges) {
      // Start a new journal based on the current zone file.
      await disk.replace(
        path,
        concatenate([head, ...(seen.length === 0 ? [] : [{ seen }])].map(encodeEntry)),
      );
    }
    const log = await disk.openLog(path, durable);
    if (hasChanges && wholeOctets < log.sizeBytes) await log.truncate(wholeOctets);
    return { journal: new UpdateJournal({ disk, path, head, zone }, log, replayed), seen };
  }

  /** Estimates the memory that it takes to maintain and replay the journal, besides the zone. */
  get usedBytes(): number {
    const excessBytes = Math.max(0, this.#largestChangeBytes - ordinaryEntryBytes);
    return this.#touched.usedBytes + workBytesPerByte * excessBytes;
  }

  /**
   * Resolves when the change is durable. Apply it to the zone only after that. On failure, the entry is discarded.
   *
   * @param seen the outcome of the signed update that caused the change
   */
  async append(
    change: ZoneChange,
    { serial, seen }: { readonly serial: number; readonly seen?: UpdateOutcome | undefined },
  ): Promise<void> {
    const entry = { ...change.step, serial, owners: [...change.owners] };
    await this.#repair();
    const bytes = await this.#write(seen === undefined ? entry : { ...entry, seen: [seen] });
    this.#hasChanges = true;
    this.#isCompact = false;
    this.#largestChangeBytes = Math.max(this.#largestChangeBytes, bytes);
    this.#touched.add(this.#file.zone, entry.owners);
  }

  /** Records the outcome of a signed update that changed nothing. Resolves when it is durable. */
  async note(seen: UpdateOutcome): Promise<void> {
    await this.#repair();
    await this.#write({ seen: [seen] });
  }

  /** Makes the next compaction due if it may release the memory that is set aside for a large entry. */
  reclaim(): void {
    if (!this.#isCompact && this.#largestChangeBytes > ordinaryEntryBytes) this.#compactAt = 0;
  }

  /**
   * Rewrites the journal with one entry per owner once it has doubled in size, yielding to the event loop. The zone
   * must contain all appended changes and must not change during the call.
   */
  async compactIfLarge({
    slices,
    seen,
  }: {
    readonly slices: WorkSlices;
    readonly seen: Iterable<UpdateOutcome>;
  }): Promise<void> {
    if (this.#bytes < this.#compactAt || this.#broken) return;
    const { disk, path, head, zone } = this.#file;
    const changes = this.#hasChanges ? compactedEntries(zone, this.#touched.names()) : [];
    let [bytes, largestChangeBytes] = [0, 0];
    async function* records(): AsyncGenerator<Uint8Array> {
      for (const entries of [[head], seenEntries(seen), changes]) {
        for (const entry of entries) {
          const record = encodeEntry(entry);
          bytes += record.length;
          if ("owners" in entry) largestChangeBytes = Math.max(largestChangeBytes, record.length);
          yield record;
          await slices.pause();
        }
      }
    }
    await this.#log.close();
    // The log is closed, so the next append must reopen it even if the rest fails.
    this.#broken = true;
    try {
      await replaceFile(disk, path, records());
    } catch (error) {
      // The replacement is atomic, so either the old or the new file is intact.
      await using reader = await openFileReader(disk, path);
      this.#bytes = (await scanJournal(reader, () => {})).wholeOctets;
      throw error;
    }
    this.#bytes = bytes;
    this.#largestChangeBytes = largestChangeBytes;
    this.#isCompact = true;
    this.#compactAt = Math.max(compactBytesMin, 2 * bytes);
    await this.#repair();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#log.close();
  }

  /** @returns the size of the record */
  async #write(entry: JournalEntry): Promise<number> {
    const octets = encodeEntry(entry);
    try {
      await this.#log.append(octets);
    } catch (error) {
      this.#broken = true;
      throw error;
    }
    this.#bytes += octets.length;
    return octets.length;
  }

  /** After a failed write the end of the file is undefined. Reopens it and truncates it to the last intact record. */
  async #repair(): Promise<void> {
    if (!this.#broken) return;
    await this.#log.close().catch(() => {});
    this.#log = await this.#file.disk.openLog(this.#file.path, durable);
    await this.#log.truncate(this.#bytes);
    this.#broken = false;
  }
}

/** In small records, because the journals of many zones may be compacted at once. */
function* seenEntries(outcomes: Iterable<UpdateOutcome>): Generator<JournalEntry> {
  let seen: UpdateOutcome[] = [];
  for (const outcome of outcomes) {
    if (seen.push(outcome) < ownersPerRecord) continue;
    yield { seen };
    seen = [];
  }
  yield { seen };
}

function* compactedEntries(zone: Zone, touched: Iterable<string>): Generator<ChangeEntry> {
  const { serial: _serial, ...soa } = zone.soa;
  const nameServerTtl = zone.recordSetsOf(zone.origin).find((set) => set.type === "NS")?.ttl;
  const common = {
    serial: zone.serial,
    soa,
    nameServers: zone.nameServers,
    ...(nameServerTtl === undefined ? {} : { nameServerTtl }),
  };
  const own = ({ type }: RecordSet): boolean =>
    type !== "SOA" && type !== "NS" && !zone.apexExtraTypes.has(typeFromText(type));
  let owners: ChangeEntry["owners"][number][] = [];
  let characters = 0;
  for (const owner of touched) {
    if (owners.length === ownersPerRecord || characters > recordCharactersMax) {
      yield { ...common, owners };
      [owners, characters] = [[], 0];
    }
    const sets = zone.recordSetsOf(owner);
    owners.push([owner, owner === zone.origin ? sets.filter(own) : sets]);
    for (const { data } of sets) for (const text of data) characters += text.length;
  }
  yield { ...common, owners };
}
