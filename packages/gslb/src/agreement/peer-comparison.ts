import { WorkSlices } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { Difference } from "../decide/difference.ts";
import type { Steps } from "../tasks/steps.ts";
import { textHash } from "../text/text-hash.ts";
import { childPaths, leafDepth, type AnswerTree } from "./answer-tree.ts";
import { digestNodeBytes, type DigestNode } from "./digest-records.ts";
import {
  answersDiffer,
  explainDifference,
  isNxdomain,
  isServed,
  outcomeOf,
  staticAnswer,
} from "./host-answer.ts";

export interface PeerComparisonOptions {
  readonly clock: Clock;
  readonly tree: AnswerTree;
  readonly zone: string;
  /** The geo tags of this cluster and of the peer. */
  readonly self: string;
  readonly peer: string;
  /** Queries the peer for the node at a path. `undefined` if that fails. */
  readonly fetch: (path: string) => Promise<DigestNode | undefined>;
  /** How long a difference must last before it is reported. */
  readonly graceMs: (difference: Difference) => number;
  /** The memory for the peer's nodes. Further ones are not compared, so fewer differing hosts are counted. */
  readonly bytesMax: () => number;
}

/** A host that two clusters answer differently. */
export interface HostDifference {
  /** Absent if only the peer has the host. */
  readonly host: string | undefined;
  readonly difference: Difference;
}

interface Tracked extends HostDifference {
  /** A hash of both clusters' outcomes. */
  readonly outcomes: number;
  /** When these outcomes were first seen, in monotonic milliseconds. */
  readonly sinceMs: number;
  readonly isLasting: boolean;
}

/** Limit on the changed nodes that one round fetches at each level. The rest wait for the next round. */
const fetchesMax = 64;
/** Unchanged leaves that one round fetches again, because a cause can change without changing a digest. */
const refreshesMax = 2;
const emptyNode: DigestNode = { digest: 0, children: new Map(), answers: new Map() };

/**
 * Compares this cluster's tree with one peer's, by descending into the nodes whose digests differ. Those nodes are cached,
 * so a difference that lasts costs few queries.
 */
export class PeerComparison {
  readonly #options: PeerComparisonOptions;
  /** The peer's nodes that differ, least recently fetched first. */
  readonly #nodes = new Map<string, DigestNode & { readonly bytes: number }>();
  /** By leaf path, then by host ID. */
  readonly #leaves = new Map<string, ReadonlyMap<string, Tracked>>();

  constructor(options: PeerComparisonOptions) {
    this.#options = options;
  }

  *lasting(): IterableIterator<HostDifference> {
    for (const each of this.#tracked()) if (each.isLasting) yield each;
  }

  /** Whether a difference has been seen, but has not lasted long enough. */
  get isPending(): boolean {
    for (const { isLasting } of this.#tracked()) if (!isLasting) return true;
    return false;
  }

  clear(): void {
    this.#nodes.clear();
    this.#leaves.clear();
  }

  /** Runs one round. Hosts below a node that could not be fetched keep their state. */
  async compare(root: DigestNode, nowMs: number): Promise<void> {
    const { tree } = this.#options;
    if (root.digest === tree.digest("")) return this.clear();
    const agreeing = new Set<string>();
    let level: ReadonlyMap<string, DigestNode> = new Map([["", root]]);
    for (let depth = 1; depth <= leafDepth; depth += 1) {
      const differing = new Map<string, number>();
      for (const [parent, { children }] of level)
        for (const path of childPaths(parent)) {
          const digest = children.get(path.slice(-1)) ?? 0;
          if (digest === tree.digest(path)) agreeing.add(path);
          else differing.set(path, digest);
        }
      level = await this.#read(differing, depth === leafDepth ? refreshesMax : 0);
    }
    for (const known of [this.#nodes, this.#leaves])
      for (const path of known.keys()) if (agreeing.has(path) || agreeing.has(path[0]!)) known.delete(path);
    const slices = new WorkSlices(backgroundClock(this.#options.clock));
    for (const [path, leaf] of level) {
      this.#leaves.set(path, await slices.finish(this.#compareLeaf(path, leaf, nowMs)));
      await slices.pause();
    }
  }

  /** Iterates over a snapshot of the leaves. */
  *#tracked(): IterableIterator<Tracked> {
    for (const leaf of [...this.#leaves.values()]) yield* leaf.values();
  }

  /** Returns the peer's nodes that have these digests, as far as they are cached or can be fetched. */
  async #read(digests: ReadonlyMap<string, number>, refreshes: number): Promise<Map<string, DigestNode>> {
    const nodes = new Map<string, DigestNode>();
    for (const [path, digest] of digests) {
      if (digest !== 0) continue;
      nodes.set(path, emptyNode);
      this.#nodes.delete(path);
    }
    const cached = [...this.#nodes.keys()].filter((path) => digests.has(path));
    const isCurrent = (path: string): boolean => this.#nodes.get(path)!.digest === digests.get(path);
    let freeBytes = this.#options.bytesMax();
    for (const { bytes } of this.#nodes.values()) freeBytes -= bytes;
    const hasRoom = (path: string): boolean => freeBytes > 0 || path.length < leafDepth;
    const unseen = [...digests.keys()].filter((path) => !nodes.has(path) && !this.#nodes.has(path));
    // The differences in a leaf that is not compared may have ended.
    for (const path of unseen) if (!hasRoom(path)) this.#leaves.delete(path);
    const outdated = [...unseen.filter(hasRoom), ...cached.filter((path) => !isCurrent(path))].slice(
      0,
      fetchesMax,
    );
    const current = cached.filter(isCurrent);
    for (const path of current) nodes.set(path, this.#nodes.get(path)!);
    const slices = new WorkSlices(backgroundClock(this.#options.clock));
    let paused = Promise.resolve();
    const fetches = [...outdated, ...current.slice(0, refreshes)].map(async (path) => {
      // The queries are sent in slices, so that their responses do not all arrive at once.
      paused = paused.then(() => slices.pause());
      await paused;
      const node = await this.#options.fetch(path);
      if (node === undefined) return;
      const [bytes, bytesBefore] = [digestNodeBytes(node), this.#nodes.get(path)?.bytes ?? 0];
      freeBytes += bytesBefore;
      this.#nodes.delete(path);
      if (bytes > bytesBefore && !hasRoom(path)) return void this.#leaves.delete(path);
      freeBytes -= bytes;
      // Another replica may have answered, with a digest that its parent does not list. The node is then fetched again.
      this.#nodes.set(path, { ...node, bytes });
      nodes.set(path, node);
    });
    await Promise.all(fetches);
    return nodes;
  }

  /** Takes a step per host, because a tenant can choose names that share a leaf. */
  *#compareLeaf(path: string, leaf: DigestNode, nowMs: number): Steps<ReadonlyMap<string, Tracked>> {
    const { tree, zone, self, peer, graceMs } = this.#options;
    const entries = new Map(tree.entries(path));
    const missingIn = (geoTag: string, isNx: boolean): Difference => ({
      cause: isNx ? "NXDomain" : "GslbMissing",
      clusters: [self, peer].sort(),
      geoTag,
    });
    const found = new Map<string, Tracked>();
    for (const id of new Set([...entries.keys(), ...leaf.answers.keys()])) {
      yield;
      const [own, theirs] = [entries.get(id), leaf.answers.get(id)];
      let difference: Difference | undefined;
      if (own === undefined) {
        if (isServed(theirs!)) difference = missingIn(self, !tree.hasWildcards);
      } else if (theirs === undefined) {
        const isNx = isNxdomain(own.host, zone, (host) => tree.hasWildcards && tree.has(host));
        if (isServed(own.answer) && leaf.isPartial !== true) difference = missingIn(peer, isNx);
      } else if (own.answer.mode === staticAnswer.mode) {
        if (isServed(theirs)) difference = missingIn(self, false);
      } else if (theirs.mode === staticAnswer.mode) {
        if (isServed(own.answer)) difference = missingIn(peer, false);
      } else if (answersDiffer(own.answer, theirs))
        difference = explainDifference([self, own.answer], [peer, theirs]);
      if (difference === undefined) continue;
      // A host whose answer keeps changing may be caught in transit each round, so a change restarts the grace period.
      const outcomes = textHash(
        own && theirs ? `${outcomeOf(own.answer)} ${outcomeOf(theirs)}` : difference.geoTag!,
      );
      const before = this.#leaves.get(path)?.get(id);
      const sinceMs = before?.outcomes === outcomes ? before.sinceMs : nowMs;
      const isLasting = before?.isLasting === true || nowMs - sinceMs >= graceMs(difference);
      found.set(id, { host: own?.host, difference, outcomes, sinceMs, isLasting });
    }
    return found;
  }
}
