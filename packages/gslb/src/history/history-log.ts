import { utf8Length } from "@meridian/kube";
import { omitUndefined } from "../resources/omit-undefined.ts";
import {
  packHosts,
  type HistoryCause,
  type StoredEntry,
  type StoredHistory,
  type StoredMove,
} from "../state/stored-history.ts";
import { groupBy } from "../text/group-by.ts";

/** Something that happened to a host, or to a cluster as a whole. */
export interface Change extends Omit<StoredEntry, "moves"> {
  readonly move?: Pick<StoredMove, "from" | "to"> & { readonly host: string };
}

/** An entry that further changes with the same cause may join. */
interface OpenEntry {
  head: Omit<StoredEntry, "moves">;
  lastAt: number;
  /** The moves by host. A change to a cluster as a whole has its subject here too, without a move. */
  readonly subjects: Map<string, Change["move"]>;
  /** The stored form of the moves, until they change. */
  stored?: readonly StoredMove[] | undefined;
}

/** A change joins an entry that has had one within `gapMs`, and that is no older than `openMs`. */
const gapMs = 15_000;
const openMs = 120_000;
const namedHostsMax = 10;
const noteLengthMax = 200;
/** Counted apart from the others, so that one flapping application cannot push them out. */
const majorCauses: ReadonlySet<HistoryCause> = new Set([
  "Unreachable",
  "Reachable",
  "Drained",
  "Undrained",
  "FailbackRequested",
  "DeletionGrace",
  "HostRemoved",
]);
/** For the major causes, and again for the others. */
const limits = { entries: 250, bytes: 128 * 1024, packedBytes: 128 * 1024 };

/** Groups changes into entries by their cause, and keeps the newest entries that fit. */
export class HistoryLog {
  #closed: readonly StoredEntry[] = [];
  #open: OpenEntry[] = [];

  /** Oldest first. */
  get entries(): readonly StoredEntry[] {
    return bounded([...this.#closed, ...this.#open.map(storedEntry)]);
  }

  add({ move, note, ...change }: Change): void {
    const { at, cause, cluster, shares } = change;
    const subject = move?.host ?? `cluster ${cluster}`;
    const head = { ...change, ...omitUndefined({ note: note?.slice(0, noteLengthMax) }) };
    this.close(at);
    // An entry that is older than the subject's last change would put its changes out of order.
    const latest = this.#open.findLast(
      (each) => each.subjects.has(subject) || (each.head.cause === cause && each.head.cluster === cluster),
    );
    // A new host reaches the clusters one after another, which is still its addition.
    const addition = cause === "GslbCreated" && latest?.head.cause === "HostAdded" ? latest : undefined;
    const joinable = addition ?? (latest?.subjects.has(subject) === false ? latest : undefined);
    const entry =
      joinable !== undefined && isOpen(joinable, at)
        ? joinable
        : { head, lastAt: at, subjects: new Map(), stored: undefined };
    if (entry !== joinable) this.#open.push(entry);
    entry.head = { ...entry.head, ...(move === undefined && head), at: Math.min(at, entry.head.at) };
    entry.lastAt = Math.max(at, entry.lastAt);
    entry.subjects.set(subject, move && entry === addition ? { ...move, from: [] } : move);
    entry.stored = undefined;
    for (const later of this.#open.slice(this.#open.lastIndexOf(entry)))
      later.head = { ...later.head, shares };
  }

  /** Frees the entries that can take no more changes. */
  close(now: number): void {
    const first = this.#open.findIndex((entry) => isOpen(entry, now));
    const count = Math.max(first < 0 ? this.#open.length : first, this.#open.length - limits.entries);
    if (count > 0) this.#closed = bounded([...this.#closed, ...this.#open.splice(0, count).map(storedEntry)]);
  }

  /** Replaces everything up to the time at which another replica, or an earlier run, wrote its record. */
  continueFrom({ entries, writtenAt }: StoredHistory): void {
    this.#closed = [...entries, ...this.#closed.filter(({ at }) => at > writtenAt)];
    this.#open = this.#open.filter(({ head }) => head.at > writtenAt);
  }
}

function isOpen({ head, lastAt }: OpenEntry, now: number): boolean {
  return Math.abs(now - lastAt) <= gapMs && now - head.at <= openMs;
}

function storedEntry(entry: OpenEntry): StoredEntry {
  entry.stored ??= groupBy(
    [...entry.subjects.values()].filter((move) => move !== undefined),
    ({ from, to }) => `${from.join()} ${to.join()}`,
  )
    .sort((a, b) => b.length - a.length)
    .map((moves) => {
      const [{ from, to }] = moves;
      const hosts = moves.map(({ host }) => host).sort();
      const packed = hosts.length > namedHostsMax ? { packed: packHosts(hosts) } : {};
      return { from, to, hosts: hosts.slice(0, namedHostsMax), hostCount: hosts.length, ...packed };
    });
  return { ...entry.head, moves: entry.stored };
}

/** Older entries first lose their full lists of hosts, and are then dropped. */
function bounded(entries: readonly StoredEntry[]): readonly StoredEntry[] {
  const [major, minor] = [{ ...limits }, { ...limits }];
  const newestFirst = entries.toSorted((a, b) => a.at - b.at).reverse();
  const kept = newestFirst.flatMap((entry) => {
    const room = majorCauses.has(entry.cause) ? major : minor;
    const brief = { ...entry, moves: entry.moves.map(({ packed: _packed, ...move }) => move) };
    const bytes = utf8Length(JSON.stringify(brief));
    if (room.entries === 0 || bytes > room.bytes) return [];
    room.entries -= 1;
    room.bytes -= bytes;
    const packedBytes = entry.moves.reduce((sum, { packed = "" }) => sum + packed.length, 0);
    if (packedBytes > room.packedBytes) return brief;
    room.packedBytes -= packedBytes;
    return entry;
  });
  return kept.reverse();
}
