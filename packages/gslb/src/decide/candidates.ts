import { addressFamilies, hasTargets, noTargets, type FamilyTargets } from "../names/address-family.ts";
import { isEligible, onlyClustersAnnotation } from "../policy/only-clusters.ts";
import { limitPublicTargets, limitTargets } from "./answer-limit.ts";
import { usableTargets, viewAt, type PeerView } from "./peer-view.ts";
import type { DecideInput, Deferral, LocalTargets, ReasonRule } from "./decision.ts";

/** One cluster, before the strategy is applied. */
export interface Candidate {
  readonly geoTag: string;
  /** Whether it is eligible, is healthy and has targets. */
  readonly serves: boolean;
  readonly deferral?: Deferral;
  readonly targets: FamilyTargets;
  readonly rule: ReasonRule;
  /** Completes a sentence about the cluster, such as "is healthy". */
  readonly predicate: string;
}

/** All clusters, sorted by geo tag. */
export function candidatesOf(input: DecideInput): Candidate[] {
  const { self, splitBrainThresholdSeconds: threshold, now } = input;
  const byTag = new Map<string, PeerView[]>();
  for (const view of input.peers) {
    if (view.geoTag === self) continue;
    const views = byTag.get(view.geoTag) ?? [];
    views.push(viewAt(view, threshold, now));
    byTag.set(view.geoTag, views);
  }
  // Peers decide from the addresses that this cluster can publish, so it must do the same.
  const limit = input.strategy.hasInternalAnswers === true ? limitPublicTargets : limitTargets;
  const candidates = [localCandidate(self, { ...input.local, targets: limit(input.local.targets) })];
  for (const [geoTag, views] of byTag) candidates.push(peerCandidate(geoTag, views));
  return candidates
    .map((each) =>
      isEligible(input.strategy, each.geoTag)
        ? each
        : unusable(each.geoTag, "Excluded", `is excluded by ${onlyClustersAnnotation}`),
    )
    .sort((a, b) => (a.geoTag < b.geoTag ? -1 : 1));
}

function localCandidate(geoTag: string, local: LocalTargets): Candidate {
  if (local.isPeerOnly === true) return unusable(geoTag, "LocalWithoutAddress", "has no Gslb for the host");
  if (!local.healthy) {
    const state =
      local.cause === undefined ? "has no healthy backend" : `is unhealthy because ${local.cause}`;
    return unusable(geoTag, "LocalUnhealthy", state);
  }
  // Peers see no targets for this cluster and skip it. It must skip itself too, so that all clusters pick the same.
  if (!hasTargets(local.targets))
    return unusable(
      geoTag,
      "LocalWithoutAddress",
      `is healthy but has ${local.cause ?? "no address to publish"}`,
    );
  return { geoTag, serves: true, targets: local.targets, rule: "LocalHealthy", predicate: "is healthy" };
}

function peerCandidate(geoTag: string, views: readonly PeerView[]): Candidate {
  const targets = familiesOf(views);
  const served = views.filter((view) => usableTargets(view).length > 0);
  if (served.length > 0) {
    const held = served.every((view) => view.state === "unreachable");
    const predicate = held
      ? `is unreachable (${served[0]!.verdict}) but still within splitBrainThresholdSeconds`
      : "reports healthy targets";
    return { geoTag, serves: true, targets, rule: held ? "PeerHeld" : "PeerFresh", predicate };
  }
  const viewIn = (state: PeerView["state"]) => views.find((view) => view.state === state);
  const empty = viewIn("empty");
  if (empty !== undefined)
    return unusable(geoTag, "PeerEmpty", `reports no healthy targets (${empty.verdict})`);
  const failed = viewIn("expired") ?? viewIn("unreachable");
  if (failed === undefined || viewIn("unknown") !== undefined)
    return unusable(geoTag, "PeerUnknown", "has not been queried yet");
  return unusable(geoTag, "PeerUnreachable", `is unreachable (${failed.verdict})`);
}

function unusable(geoTag: string, rule: ReasonRule, predicate: string): Candidate {
  return { geoTag, serves: false, targets: noTargets, rule, predicate };
}

function familiesOf(views: readonly PeerView[]): FamilyTargets {
  const of = (family: (typeof addressFamilies)[number]): readonly string[] =>
    views.filter((view) => view.family === family).flatMap((view) => usableTargets(view));
  return { A: of("A"), AAAA: of("AAAA") };
}
