import { utf8Length } from "@meridian/kube";
import { unsliced } from "@meridian/runtime/internal";
import { omitUndefined } from "../resources/omit-undefined.ts";
import {
  packHosts,
  scopeMax,
  type HistoryCause,
  type StoredEntry,
  type StoredHistory,
  type StoredMove,
} from "../state/stored-history.ts";
import type { Steps } from "../tasks/steps.ts";
import { groupBy } from "../text/group-by.ts";

/** Something that happened to a host, or to a cluster as a whole. */
export interface Change extends Omit<StoredEntry, "moves"> {
  readonly move?: Pick<StoredMove, "from" | "to"> & { readonly host: string };
}

type Head = Omit<StoredEntry, "moves">;

/** An entry that further changes with the same cause may join. */
interface OpenEntry {
  head: Head;
  lastAt: number;
  /** Whether the cause itself has been recorded, such as a drain, and not only its moves. */
  hasFact: boolean;
  /** The moves by host. A change to a cluster as a whole has its subject here too, without a move. */
  readonly subjects: Map<string, Change["move"]>;
  /** The stored form of the moves, until they change. */
  stored?: readonly StoredMove[] | undefined;
}

/** A change joins an entry that has had one within `gapMs`, and that is no older than `openMs`. */
const gapMs = 15_000;
const openMs = 120_000;
/** Open entries hold their hosts uncompressed, so the oldest is closed early once all together have this many. */
const openSubjectsMax = 30_000;
const namedHostsMax = 10;
const noteLengthMax = 200;
/** Further policy changes share an entry without a note, so that one rollout cannot push out the rest of the record. */
const openPolicyNotesMax = 20;
/** Each kind has its own limits, so that a flapping application or link cannot push out the other kinds. */
const kinds: Readonly<Partial<Record<HistoryCause, "peer" | "request">>> = {
  Unreachable: "peer",
  Reachable: "peer",
  Draining: "request",
  Drained: "request",
  Undraining: "request",
  Undrained: "request",
  FailbackRequested: "request",
  DeletionGrace: "request",
  NameServerDrained: "request",
  NameServerUndrained: "request",
  HostRemoved: "request",
};
const limits = { entries: 200, bytes: 96 * 1024, packedBytes: 96 * 1024 };

/** Groups changes into entries by their cause, and keeps the newest entries that fit. */
export class HistoryLog {
  #closed: readonly StoredEntry[] = [];
  #open: OpenEntry[] = [];

  /** Oldest first. */
  get entries(): readonly StoredEntry[] {
    return bounded([...this.#closed, ...this.#open.map(storedEntry)]);
  }

  /** Faster than filtering `entries`: it compresses only the hosts of entries that share their limits with this cause. */
  entriesWith(cause: HistoryCause): readonly StoredEntry[] {
    const open = this.#open.filter(({ head }) => kinds[head.cause] === kinds[cause]);
    return bounded([...this.#closed, ...open.map(storedEntry)]).filter((entry) => entry.cause === cause);
  }

  /** Caches the stored form of one open entry per step. */
  *compress(): Steps {
    for (const entry of [...this.#open]) {
      storedEntry(entry);
      yield;
    }
  }

  add({ move, note, ...change }: Change): void {
    const { at, cause, cluster, shares, scope = [] } = change;
    const subject = move?.host ?? `cluster ${cluster} ${scope.join()}`;
    this.close(at);
    const head = {
      ...change,
      ...omitUndefined({ note: this.#keptNote(change, note && unsliced(note.slice(0, noteLengthMax))) }),
    };
    // An entry that is older than the subject's last change would put its changes out of order.
    const latest = this.#open.findLast((each) => each.subjects.has(subject) || isSameCause(each.head, head));
    // A new host reaches the clusters one after another, which is still its addition.
    const addition = cause === "GslbCreated" && latest?.head.cause === "HostAdded" ? latest : undefined;
    const fits =
      latest?.subjects.has(subject) === false && (move !== undefined || isSameRequest(latest, head));
    const joinable = addition ?? (fits ? latest : undefined);
    const entry =
      joinable !== undefined && isOpen(joinable, at)
        ? joinable
        : { head, lastAt: at, subjects: new Map(), hasFact: false, stored: undefined };
    if (entry !== joinable) this.#open.push(entry);
    const joined = move === undefined ? withFact(entry.head, head) : withMove(entry, head);
    entry.head = { ...joined, at: Math.min(at, entry.head.at) };
    entry.hasFact ||= move === undefined;
    entry.lastAt = Math.max(at, entry.lastAt);
    entry.subjects.set(subject, move && entry === addition ? { ...move, from: [] } : move);
    entry.stored = undefined;
    // A plan is read after a pause, so an entry that was added before it may have a later time.
    const index = this.#open.lastIndexOf(entry);
    for (const [each, other] of this.#open.entries())
      if (each >= index || other.head.at > entry.head.at) other.head = { ...other.head, shares };
  }

  #keptNote({ at, cause }: Head, note: string | undefined): string | undefined {
    if (cause !== "PolicyChanged") return note;
    const open = this.#open.filter((entry) => entry.head.cause === cause && isOpen(entry, at));
    return open.length < openPolicyNotesMax || open.some(({ head }) => head.note === note) ? note : undefined;
  }

  /** Frees the entries that can take no more changes. */
  close(now: number): void {
    const first = this.#open.findIndex((entry) => isOpen(entry, now));
    let subjects = 0;
    const excess =
      this.#open.findLastIndex((entry) => (subjects += entry.subjects.size) >= openSubjectsMax) + 1;
    const count = Math.max(first < 0 ? this.#open.length : first, this.#open.length - limits.entries, excess);
    if (count > 0) this.#closed = bounded([...this.#closed, ...this.#open.splice(0, count).map(storedEntry)]);
  }

  /** Replaces everything up to the time at which another replica, or an earlier run, wrote its record. */
  continueFrom({ entries, writtenAt }: StoredHistory): void {
    this.#closed = [...entries, ...this.#closed.filter(({ at }) => at > writtenAt)];
    this.#open = this.#open.filter(({ head }) => head.at > writtenAt);
  }
}

/** A policy change is identified by its note, which names the settings. */
function isSameCause(a: Head, b: Head): boolean {
  return a.cause === b.cause && a.cluster === b.cluster && (a.cause !== "PolicyChanged" || a.note === b.note);
}

/** `drain --host` stores one drain for each host, all with the same author and reason. */
function isSameRequest({ head, hasFact }: OpenEntry, fact: Head): boolean {
  const haveScopes = head.scope !== undefined && fact.scope !== undefined;
  return !hasFact || (haveScopes && head.by === fact.by && head.note === fact.note);
}

function withFact(head: Head, fact: Head): Head {
  const scope = fact.scope && [...new Set([...(head.scope ?? []), ...fact.scope])].slice(0, scopeMax);
  return { ...head, ...fact, ...omitUndefined({ scope }) };
}

/** A note about one host's move is dropped when it does not hold for the next host. */
function withMove({ head, hasFact }: OpenEntry, move: Head): Head {
  const { note, ...rest } = head;
  return hasFact || note === move.note ? head : rest;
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
      const packed = hosts.length > namedHostsMax ? packHosts(hosts, limits.packedBytes) : undefined;
      return {
        from,
        to,
        hosts: hosts.slice(0, namedHostsMax),
        hostCount: hosts.length,
        ...omitUndefined({ packed }),
      };
    });
  return { ...entry.head, moves: entry.stored };
}

/** Older entries first lose their full lists of hosts, and are then dropped. */
function bounded(entries: readonly StoredEntry[]): readonly StoredEntry[] {
  const rooms = { peer: { ...limits }, request: { ...limits }, other: { ...limits } };
  const newestFirst = entries.toSorted((a, b) => a.at - b.at).reverse();
  const kept = newestFirst.flatMap((entry) => {
    const room = rooms[kinds[entry.cause] ?? "other"];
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
