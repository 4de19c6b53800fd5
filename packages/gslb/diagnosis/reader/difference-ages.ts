import type { ClusterFacts } from "../cluster-facts.ts";
import type { HostRow } from "../fleet-model.ts";
import { answersFor, type Answer } from "../host-answers.ts";
import { reportedDifference } from "../local-hosts.ts";

/** How old a difference must be to count as lasting. */
const lastingMs = 15_000;
/** The same if a cluster may poll its peers only every 30 s, as k8gb does. */
const polledLastingMs = 40_000;

/**
 * Decides which differences are lasting. One is if an operator reports it, if it has been watched for long enough, or
 * if no cluster has changed its answer for that long. The last rule needs no waiting, and works with any version.
 */
export class DifferenceAges {
  /** The hosts that differ, in wall-clock milliseconds. */
  readonly #hosts = new Map<string, { readonly seenAt: number; readonly isLasting: boolean }>();

  /** The hosts whose differences are not lasting yet, and so must be marked again. */
  get recent(): readonly string[] {
    return [...this.#hosts].flatMap(([host, { isLasting }]) => (isLasting ? [] : [host]));
  }

  /** Returns the row with `lasting` set if it applies. */
  mark(
    host: string,
    row: HostRow | undefined,
    { clusters, now }: { readonly clusters: readonly ClusterFacts[]; readonly now: number },
  ): HostRow | undefined {
    if (row?.differences === undefined) {
      this.#hosts.delete(host);
      return row;
    }
    const { differences } = row;
    const { seenAt = now, isLasting: wasLasting = false } = this.#hosts.get(host) ?? {};
    const answers = answersFor(host, clusters);
    const missing = clusters.filter(({ name }) =>
      differences.some(
        ({ cause, geoTag }) => geoTag === name && (cause === "NXDomain" || cause === "GslbMissing"),
      ),
    );
    // A deletion leaves no timestamp. It is recent if a peer still has the targets, or an operator would report it.
    const isRecentDeletion = missing.some((cluster) => answers.some((answer) => wouldKnow(answer, cluster)));
    const changedAt = isRecentDeletion
      ? now
      : Math.max(...answers.map(({ local }) => local.changedAt ?? now));
    const mayPoll = missing.length === 0 && answers.some(({ cluster }) => cluster.detail !== "full");
    const isLasting =
      wasLasting ||
      answers.some(({ local }) => reportedDifference(local) !== undefined) ||
      now - Math.min(seenAt, changedAt) >= (mayPoll ? polledLastingMs : lastingMs);
    this.#hosts.set(host, { seenAt, isLasting });
    return isLasting ? { ...row, lasting: true } : row;
  }
}

function wouldKnow({ cluster, local: { record } }: Answer, other: ClusterFacts): boolean {
  const [own, theirs] = [cluster, other].map(({ published }) =>
    published?.zones.find(({ zone }) => zone === record?.zone),
  );
  const link = own?.peers.find(({ geoTag }) => geoTag === other.name);
  if (link?.reachability !== "reachable") return false;
  const isCompared =
    own?.differences !== undefined && theirs?.differences !== undefined && link.via === undefined;
  return isCompared || record!.views.some(({ geoTag, state }) => geoTag === other.name && state === "fresh");
}
