import type { Clock, Disk, Logger } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import type { RecordSet } from "../zone/record-set.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import type { Zone, ZoneStep } from "../zone/zone.ts";
import { decodeEntry, type JournalEntry, type JournalHead } from "./journal-entry.ts";
import { JournalRecords } from "./journal-record.ts";
import type { UpdateOutcome } from "./replay-cache.ts";

export interface ReplayOptions {
  readonly path: string;
  /** The zone, freshly loaded from its file and not yet served. */
  readonly zone: Zone;
  readonly signal?: AbortSignal | undefined;
}

export interface JournalContent {
  readonly wholeOctets: number;
  /** Size of a torn final write, which was never acknowledged. */
  readonly tornOctets: number;
  /** The owners that the journal changes. A journal without changes is valid for any version of the zone file. */
  readonly owners: ReadonlySet<string>;
  readonly hasChanges: boolean;
  readonly seen: readonly UpdateOutcome[];
}

/** Owners applied per batch. A batch takes less than one work slice. */
const ownersPerBatch = 50;
const progressMs = 1_000;

/**
 * Applies a journal to its zone, yielding to the event loop regularly. Writes nothing to disk. Discard the zone if this
 * fails. Rejects with `signal.reason` when aborted.
 *
 * @throws DnsError `BadJournal` if the journal is corrupt before its end, or belongs to another zone or serial
 */
export async function replayJournal(
  { disk, clock, log }: { readonly disk: Disk; readonly clock: Clock; readonly log: Logger },
  { path, zone, signal }: ReplayOptions,
): Promise<JournalContent> {
  const bytes = (await disk.read(path)) ?? new Uint8Array();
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
  const records = new JournalRecords(bytes);
  const changes = new Changes({ path, zone });
  for (let at = 0; ; at = records.wholeOctets) {
    const payload = records.next();
    if (payload === undefined) break;
    changes.take(payload, at);
    await yieldAndLog(() => ({ octetsRead: records.wholeOctets, ofOctets: bytes.length }));
  }
  const { wholeOctets, tornOctets } = records;
  if (tornOctets > 0 && records.isCorrupt) {
    throw new DnsError(
      "BadJournal",
      `journal ${path} of zone ${zone.origin} is corrupt at byte ${wholeOctets} of ${bytes.length}; restore it from a backup, or truncate it there and lose the later updates`,
    );
  }
  const { owners, seen, hasChanges } = changes;
  if (hasChanges) {
    changes.checkBase();
    let made = 0;
    for (const step of changes.steps()) {
      made += step;
      await yieldAndLog(() => ({ ownersMade: made, ofOwners: owners.size }));
    }
  }
  return { wholeOctets, tornOctets, owners: new Set(owners.keys()), hasChanges, seen };
}

/** Collects the final RRsets of each owner from the journal entries, then applies them to the zone. */
class Changes {
  readonly owners = new Map<string, readonly RecordSet[]>();
  readonly seen: UpdateOutcome[] = [];
  hasChanges = false;
  readonly #path: string;
  readonly #zone: Zone;
  #head: Partial<JournalHead> | undefined;
  #step: ZoneStep = {};

  constructor({ path, zone }: { readonly path: string; readonly zone: Zone }) {
    this.#path = path;
    this.#zone = zone;
  }

  /** Adds a journal record. The first must be the header. */
  take(payload: Uint8Array, at: number): void {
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
    if (!("owners" in entry)) return;
    this.hasChanges = true;
    const { serial, owners, soa, nameServers, nameServerTtl } = entry;
    for (const [owner, sets] of owners) this.owners.set(owner, sets);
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

  /** Applies the changes in batches and yields the size of each. The zone is not served until all are applied. */
  *steps(): Generator<number> {
    const zone = this.#zone;
    const owners = [...this.owners];
    try {
      for (let at = 0; at < owners.length; at += ownersPerBatch) {
        const some = owners.slice(at, at + ownersPerBatch);
        zone.load(new Map(some), zone.serial);
        yield some.length;
      }
      zone.replace(new Map(), this.#step);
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
