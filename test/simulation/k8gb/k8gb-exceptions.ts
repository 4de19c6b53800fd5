import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import type { Expectation } from "../observation/observed-fleet.ts";

/**
 * The guarantees that a k8gb cluster is exempt from. All other checks apply to both Meridian and k8gb.
 *
 * 1. Targets are withdrawn within k8gb's own time limits (`k8gbTimeLimits`), because it has one worker, queries peers
 *    sequentially and does not watch Ingress addresses. After a start, and while the operator hangs, CoreDNS serves
 *    stored records of any age.
 * 2. An unreachable peer is immediately treated as having no targets, and `splitBrainThresholdSeconds` has no effect. A
 *    peer becomes unreachable after one lost datagram, if its last address is down, or if the parent did not answer
 *    during peer discovery.
 * 3. Only IPv4 is published, learned and answered. An IPv6-only cluster is ignored, and returns an empty answer itself
 *    if it is the healthy failover primary. Names under a wildcard, and names without targets, get NXDOMAIN.
 * 4. Peer addresses that do not fit into a 512-byte response are lost.
 * 5. It has no peer views, conditions or events to check (invariants 4 and 7). Its API server is not simulated (5 and
 *    6). Neither its DNS server nor any cluster's `localtargets-` names are checked for access control (8).
 * 6. It ignores annotations, drains, announced restarts and challenges, and sends no heartbeats (invariants 9 and 10).
 */
export const k8gbExceptions = 6;

/** The number of IPv4 addresses that is certain to fit into a 512-byte response. */
const untruncatedTargetsMax = 20;

/** Whether k8gb may receive only some of a cluster's published targets (exception 4). */
export function mayBeTruncated(published: readonly string[]): boolean {
  return published.filter((target) => !target.includes(":")).length > untruncatedTargetsMax;
}

/**
 * Whether a Meridian and a k8gb cluster may give different IPv4 answers, because the host is a wildcard, k8gb ignores
 * some of the targets (exception 3), or Meridian avoids a cluster (exception 6).
 */
export function mayDiffer(of: {
  readonly facts: ApplicationFacts;
  readonly ours: Expectation;
  readonly theirs: Expectation;
}): boolean {
  const { application } = of.facts;
  if (application.queryName !== application.host || of.ours.isDiverted === true) return true;
  const seen = (expectation: Expectation): string =>
    JSON.stringify([...expectation.usable].map(([tag, targets]) => [tag, targets.toSorted()]).sort());
  return seen(of.ours) !== seen(of.theirs);
}

/** Every pair of a Meridian cluster and a k8gb cluster. */
export function mixedPairs(
  ours: Iterable<Tag>,
  k8gbs: Iterable<Tag>,
): readonly { readonly our: Tag; readonly their: Tag }[] {
  return [...ours].flatMap((our) => [...k8gbs].map((their) => ({ our, their })));
}
