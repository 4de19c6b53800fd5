import { formatEndpoint, type Clock, type Endpoint } from "@meridian/runtime";
import { namedHostsMax, type Difference, type PeerDifference } from "../decide/difference.ts";
import type { Steps } from "../tasks/steps.ts";
import type { AnswerTree } from "./answer-tree.ts";
import type { ClusterIdentity, DigestNode } from "./digest-records.ts";
import { geoTagConflict, type Sighting } from "./geo-tag-conflicts.ts";
import type { ZoneDifferences } from "./lasting-differences.ts";
import { PeerComparison, type HostDifference } from "./peer-comparison.ts";

/** A node and the server that sent it, `none` if the server publishes no digests, or `undefined` if the query failed. */
export type Fetched = { readonly node: DigestNode; readonly server: Endpoint } | "none" | undefined;

export interface ZoneAgreementOptions {
  readonly clock: Clock;
  readonly zone: string;
  readonly geoTag: string;
  readonly tree: AnswerTree;
  /** Queries a cluster for a node. With this cluster's geo tag, it queries any other server that claims its name. */
  readonly fetch: (geoTag: string, path: string) => Promise<Fetched>;
  /** How much longer than usual a difference may last because a peer's changes are only polled. */
  readonly lagMs: (peer: string, difference: Difference) => number;
  /** How many zones share the memory for comparisons. */
  readonly zoneCount: () => number;
}

interface Member {
  readonly comparison: PeerComparison;
  isBusy: boolean;
  /** How many rounds in a row got no digest. */
  misses: number;
  /** Times are monotonic milliseconds. */
  nextAtMs: number;
  sighting?: (Sighting & { readonly sinceMs: number; readonly atMs: number }) | undefined;
}

/** How long a difference must last. Clusters agree within 5 s, and a digest may be one round old. */
const graceMs = 10_000;
/** After this many rounds without a digest, what is known about a cluster is dropped. */
const missesMax = 3;
/** How often a server without digests is queried: k8gb, an older version, or none at all under this cluster's name. */
const idleRetryMs = 30_000;
/** Comparisons share 12 MiB equally. Each also gets 1 kB per local host, from the budget for that host. */
const comparisonBytes = { shared: 12 * 2 ** 20, perHost: 1_000 };

/** Compares this cluster's answers in one zone with each peer's, and checks that every server is the cluster it should be. */
export class ZoneAgreement {
  readonly #options: ZoneAgreementOptions;
  readonly #members = new Map<string, Member>();

  constructor(options: ZoneAgreementOptions) {
    this.#options = options;
  }

  /** Whether every cluster has been queried, and nothing is still within its grace period. */
  isSettled(self: ClusterIdentity): boolean {
    return [...this.#members.values()].every(
      ({ comparison, misses, sighting }) =>
        (sighting !== undefined || misses >= missesMax) &&
        !comparison.isPending &&
        (sighting === undefined || isLasting(sighting) || this.#conflict(sighting, self) === undefined),
    );
  }

  /** Runs one round. A cluster that has not finished the previous one is skipped, so that it delays no other. */
  async compare(peers: readonly string[], nowMs: number): Promise<void> {
    const geoTags = [this.#options.geoTag, ...peers];
    for (const geoTag of this.#members.keys()) if (!geoTags.includes(geoTag)) this.#members.delete(geoTag);
    const rounds = geoTags.map(async (geoTag) => {
      const member = this.#member(geoTag);
      if (member.isBusy || nowMs < member.nextAtMs) return;
      member.isBusy = true;
      await this.#compareWith(geoTag, member, nowMs).finally(() => (member.isBusy = false));
    });
    await Promise.all(rounds);
  }

  *differences(self: ClusterIdentity): Steps<ZoneDifferences> {
    const summary: PeerDifference[] = [];
    const byHost = new Map<string, readonly Difference[]>();
    for (const [peer, { comparison, sighting }] of [...this.#members].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const conflict = sighting && isLasting(sighting) ? this.#conflict(sighting, self) : undefined;
      if (conflict) summary.push({ ...conflict, peer, hosts: [], hostCount: this.#options.tree.size });
      const byDifference = new Map<string, HostDifference[]>();
      for (const each of comparison.lasting()) {
        const { host, difference } = each;
        if (host !== undefined) byHost.set(host, [...(byHost.get(host) ?? []), difference]);
        byDifference.getOrInsertComputed(JSON.stringify(difference), (): HostDifference[] => []).push(each);
        yield;
      }
      const groups = Array.from(byDifference.values(), (group) => ({
        ...group[0]!.difference,
        peer,
        hosts: group
          .flatMap(({ host }) => host ?? [])
          .sort()
          .slice(0, namedHostsMax),
        hostCount: group.length,
      }));
      // Sorted, because another order would be another published state.
      summary.push(...groups.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1)));
    }
    return { summary, byHost };
  }

  #conflict(sighting: Sighting, self: ClusterIdentity): Difference | undefined {
    const all = [...this.#members.values()].flatMap((member) => member.sighting ?? []);
    return geoTagConflict(sighting, self, all);
  }

  async #compareWith(expected: string, member: Member, nowMs: number): Promise<void> {
    const root = await this.#options.fetch(expected, "");
    const identity = typeof root === "object" ? root.node.identity : undefined;
    const isSelf = expected === this.#options.geoTag;
    if (typeof root !== "object" || identity === undefined) {
      // Finding nobody else under this cluster's name is the normal case.
      member.misses += isSelf && member.sighting === undefined ? missesMax : 1;
      if (member.misses < missesMax) return;
      member.comparison.clear();
      member.sighting = undefined;
      if (root !== undefined || isSelf) member.nextAtMs = nowMs + idleRetryMs;
      return;
    }
    member.misses = 0;
    const before = member.sighting;
    // The first server is kept, so that a cluster with several addresses does not change the message each round.
    member.sighting =
      before?.id === identity.id && before.geoTag === identity.geoTag
        ? { ...before, atMs: nowMs }
        : { ...identity, expected, server: formatEndpoint(root.server), sinceMs: nowMs, atMs: nowMs };
    if (isSelf || identity.geoTag !== expected.toLowerCase()) member.comparison.clear();
    else await member.comparison.compare(root.node, nowMs);
  }

  #bytesPerComparison(): number {
    const { tree, zoneCount } = this.#options;
    // This cluster is a member too.
    const comparisons = Math.max(1, (this.#members.size - 1) * zoneCount());
    return comparisonBytes.shared / comparisons + comparisonBytes.perHost * tree.size;
  }

  #member(peer: string): Member {
    const { clock, zone, geoTag: self, tree, fetch, lagMs } = this.#options;
    return this.#members.getOrInsertComputed(peer, () => {
      const comparison = new PeerComparison({
        clock,
        zone,
        tree,
        self,
        peer,
        fetch: (path) =>
          fetch(peer, path).then((found) => (typeof found === "object" ? found.node : undefined)),
        graceMs: (difference) => graceMs + lagMs(peer, difference),
        bytesMax: () => this.#bytesPerComparison(),
      });
      return { comparison, isBusy: false, misses: 0, nextAtMs: -Infinity };
    });
  }
}

function isLasting({ sinceMs, atMs }: NonNullable<Member["sighting"]>): boolean {
  return atMs - sinceMs >= graceMs;
}
