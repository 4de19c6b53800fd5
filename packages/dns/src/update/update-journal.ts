import type { Clock, Disk, DiskLog, Logger } from "@meridian/runtime";
import { typeFromText } from "../message/codes.ts";
import { concatenate } from "../message/octets.ts";
import type { RecordSet } from "../zone/record-set.ts";
import type { WorkSlices } from "../zone/work-slices.ts";
import type { Zone } from "../zone/zone.ts";
import { encodeEntry, type ChangeEntry, type JournalEntry, type JournalHead } from "./journal-entry.ts";
import { JournalRecords } from "./journal-record.ts";
import { replayJournal, type JournalContent, type ReplayOptions } from "./journal-replay.ts";
import type { UpdateOutcome } from "./replay-cache.ts";
import type { ZoneChange } from "./zone-draft.ts";

const compactBytesMin = 1024 * 1024;
/** Owners per record of a compacted journal. Encoding one record takes about a millisecond. */
const ownersPerRecord = 100;
const durable = { durableAppends: true } as const;

interface JournalFile {
  readonly disk: Disk;
  readonly path: string;
  readonly head: JournalHead;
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
  readonly #touched: Set<string>;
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
    this.#touched = new Set(replayed.owners);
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
    return { journal: new UpdateJournal({ disk, path, head }, log, replayed), seen };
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
    await this.#write(seen === undefined ? entry : { ...entry, seen: [seen] });
    this.#hasChanges = true;
    for (const owner of change.owners.keys()) this.#touched.add(owner);
  }

  /** Records the outcome of a signed update that changed nothing. Resolves when it is durable. */
  async note(seen: UpdateOutcome): Promise<void> {
    await this.#repair();
    await this.#write({ seen: [seen] });
  }

  /**
   * Rewrites the journal with one entry per owner once it has doubled in size, yielding to the event loop. The zone
   * must contain all appended changes and must not change during the call.
   */
  async compactIfLarge(
    zone: Zone,
    { slices, seen }: { readonly slices: WorkSlices; readonly seen: Iterable<UpdateOutcome> },
  ): Promise<void> {
    if (this.#bytes < this.#compactAt || this.#broken) return;
    const records = [encodeEntry(this.#file.head), encodeEntry({ seen: [...seen] })];
    for (const entry of this.#hasChanges ? compactedEntries(zone, [...this.#touched]) : []) {
      records.push(encodeEntry(entry));
      const pause = slices.pause();
      if (pause !== undefined) await pause;
    }
    const content = concatenate(records);
    await this.#log.close();
    // The log is closed, so the next append must reopen it even if the rest fails.
    this.#broken = true;
    try {
      await this.#file.disk.replace(this.#file.path, content);
    } catch (error) {
      // The replacement is atomic, so either the old or the new file is intact.
      this.#bytes = intactBytesOf((await this.#file.disk.read(this.#file.path)) ?? new Uint8Array());
      throw error;
    }
    this.#bytes = content.length;
    this.#compactAt = Math.max(compactBytesMin, 2 * content.length);
    await this.#repair();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#log.close();
  }

  async #write(entry: JournalEntry): Promise<void> {
    const octets = encodeEntry(entry);
    try {
      await this.#log.append(octets);
    } catch (error) {
      this.#broken = true;
      throw error;
    }
    this.#bytes += octets.length;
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

function intactBytesOf(octets: Uint8Array): number {
  const records = new JournalRecords(octets);
  while (records.next() !== undefined);
  return records.wholeOctets;
}

function* compactedEntries(zone: Zone, touched: readonly string[]): Generator<ChangeEntry> {
  const { serial: _serial, ...soa } = zone.soa;
  const nameServerTtl = zone.recordSetsOf(zone.origin).find((set) => set.type === "NS")?.ttl;
  const common = {
    serial: zone.serial,
    soa,
    nameServers: zone.nameServers,
    ...(nameServerTtl === undefined ? {} : { nameServerTtl }),
  };
  for (let at = 0; at === 0 || at < touched.length; at += ownersPerRecord) {
    const owners = touched.slice(at, at + ownersPerRecord).map((owner) => {
      const sets = zone.recordSetsOf(owner);
      const own = ({ type }: RecordSet): boolean =>
        type !== "SOA" && type !== "NS" && !zone.apexExtraTypes.has(typeFromText(type));
      return [owner, owner === zone.origin ? sets.filter(own) : sets] as const;
    });
    yield { ...common, owners };
  }
}
