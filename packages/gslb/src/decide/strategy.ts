import { addressFamilies, hasTargets, noTargets, type FamilyTargets } from "./address-family.ts";
import { usableTargets, viewAt, type PeerView } from "./peer-view.ts";

/** How a host's clusters are chosen. `geoip` decides like `roundRobin`; the DNS server applies locations per query. */
export type Strategy =
  | { readonly type: "roundRobin"; readonly weight?: Readonly<Record<string, number>> }
  | { readonly type: "geoip" }
  | { readonly type: "failover"; readonly primaryGeoTag: string };

/** This cluster's health and addresses for a host. */
export interface LocalTargets {
  readonly healthy: boolean;
  /** Why it is unhealthy, as a clause that follows "because". Default: it has no healthy backend. */
  readonly cause?: string | undefined;
  readonly targets: FamilyTargets;
}

/** Everything that a decision about one host depends on. */
export interface DecideInput {
  readonly strategy: Strategy;
  /** This cluster's geo tag. */
  readonly self: string;
  readonly local: LocalTargets;
  /** This cluster's view of each peer's targets for the host, for both families. */
  readonly peers: readonly PeerView[];
  /** How long an unreachable peer's last targets stay in use. 0 drops them immediately. */
  readonly splitBrainThresholdSeconds: number;
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** Why a cluster is or is not in the answer. A decision has one per cluster, including this one. */
export interface Reason {
  readonly geoTag: string;
  readonly picked: boolean;
  readonly rule: ReasonRule;
  /** A human-readable explanation. */
  readonly text: string;
}

/** The machine-readable rule that included or excluded a cluster. */
export type ReasonRule =
  | "LocalHealthy"
  | "LocalUnhealthy"
  | "LocalWithoutAddress"
  | "PeerFresh"
  | "PeerHeld"
  | "PeerEmpty"
  | "PeerUnreachable"
  | "PeerUnknown"
  | "Primary"
  | "NotPrimary"
  | "PrimaryUnavailable";

/** The clusters in a host's answer, with the reasons. */
export interface Decision {
  /** Targets of the picked clusters by geo tag, tags sorted. A picked cluster may lack one family, never both. */
  readonly targets: ReadonlyMap<string, FamilyTargets>;
  readonly reasons: readonly Reason[];
}

/**
 * Picks the clusters in one host's answer, and gives the reasons. The function is pure, and is shared by the
 * controller, `meridian explain` and the console.
 *
 * Clusters are picked once for both families, and each family is answered only from the picked clusters. So traffic
 * never moves from a healthy IPv4-only primary to a secondary that also has IPv6.
 */
export function decide(input: DecideInput): Decision {
  const candidates = candidatesOf(input);
  const primary = input.strategy.type === "failover" ? input.strategy.primaryGeoTag : undefined;
  const isPrimaryKnown = candidates.some((candidate) => candidate.geoTag === primary);
  const primaryServes = candidates.some((candidate) => candidate.geoTag === primary && candidate.serves);

  const targets = new Map<string, FamilyTargets>();
  const reasons: Reason[] = [];
  for (const candidate of candidates) {
    const picked = candidate.serves && (!primaryServes || candidate.geoTag === primary);
    if (picked) targets.set(candidate.geoTag, candidate.targets);
    reasons.push({
      geoTag: candidate.geoTag,
      picked,
      ...reasonOf(candidate, { primary, primaryServes, isPrimaryKnown }),
    });
  }
  return { targets, reasons };
}

/** The distinct targets of all picked clusters by family, in geo tag order. */
export function answeredTargets(decision: Decision): FamilyTargets {
  const A = new Set<string>();
  const AAAA = new Set<string>();
  for (const targets of decision.targets.values()) {
    for (const target of targets.A) A.add(target);
    for (const target of targets.AAAA) AAAA.add(target);
  }
  return { A: [...A], AAAA: [...AAAA] };
}

interface Candidate {
  readonly geoTag: string;
  readonly serves: boolean;
  readonly targets: FamilyTargets;
  readonly rule: ReasonRule;
  readonly text: string;
}

function candidatesOf(input: DecideInput): Candidate[] {
  const { self, splitBrainThresholdSeconds: threshold, now } = input;
  const byTag = new Map<string, PeerView[]>();
  for (const view of input.peers) {
    if (view.geoTag === self) continue;
    const views = byTag.get(view.geoTag) ?? [];
    views.push(viewAt(view, threshold, now));
    byTag.set(view.geoTag, views);
  }
  const candidates = [localCandidate(self, input.local)];
  for (const [geoTag, views] of byTag) candidates.push(peerCandidate(geoTag, views));
  return candidates.sort((a, b) => (a.geoTag < b.geoTag ? -1 : 1));
}

function localCandidate(geoTag: string, local: LocalTargets): Candidate {
  if (!local.healthy) {
    const state =
      local.cause === undefined ? "has no healthy backend" : `is unhealthy because ${local.cause}`;
    return excluded(geoTag, "LocalUnhealthy", `${geoTag} (this cluster) ${state}`);
  }
  // Peers see no targets for this cluster and skip it. It must skip itself too, so that all clusters pick the same.
  if (!hasTargets(local.targets)) {
    const text = `${geoTag} (this cluster) is healthy but has no address to publish`;
    return excluded(geoTag, "LocalWithoutAddress", text);
  }
  const text = `${geoTag} (this cluster) is healthy`;
  return { geoTag, serves: true, targets: local.targets, rule: "LocalHealthy", text };
}

function peerCandidate(geoTag: string, views: readonly PeerView[]): Candidate {
  const targets = familiesOf(views);
  const served = views.filter((view) => usableTargets(view).length > 0);
  if (served.length > 0) {
    const held = served.every((view) => view.state === "unreachable");
    const text = held
      ? `${geoTag} is unreachable (${served[0]!.verdict}) but still within splitBrainThresholdSeconds`
      : `${geoTag} reports healthy targets`;
    return { geoTag, serves: true, targets, rule: held ? "PeerHeld" : "PeerFresh", text };
  }
  const viewIn = (state: PeerView["state"]) => views.find((view) => view.state === state);
  const empty = viewIn("empty");
  if (empty !== undefined)
    return excluded(geoTag, "PeerEmpty", `${geoTag} reports no healthy targets (${empty.verdict})`);
  const failed = viewIn("expired") ?? viewIn("unreachable");
  if (failed === undefined || viewIn("unknown") !== undefined)
    return excluded(geoTag, "PeerUnknown", `${geoTag} has not been queried yet`);
  return excluded(geoTag, "PeerUnreachable", `${geoTag} is unreachable (${failed.verdict})`);
}

function excluded(geoTag: string, rule: ReasonRule, text: string): Candidate {
  return { geoTag, serves: false, targets: noTargets, rule, text };
}

function familiesOf(views: readonly PeerView[]): FamilyTargets {
  const of = (family: (typeof addressFamilies)[number]): readonly string[] =>
    views.filter((view) => view.family === family).flatMap((view) => usableTargets(view));
  return { A: of("A"), AAAA: of("AAAA") };
}

function reasonOf(
  candidate: Candidate,
  failover: {
    readonly primary: string | undefined;
    readonly primaryServes: boolean;
    readonly isPrimaryKnown: boolean;
  },
): { readonly rule: ReasonRule; readonly text: string } {
  const { primary, primaryServes } = failover;
  if (primary === undefined || !candidate.serves) return { rule: candidate.rule, text: candidate.text };
  if (candidate.geoTag === primary) return { rule: "Primary", text: `${candidate.text} and is the primary` };
  if (primaryServes) {
    const text = `${candidate.text} and is on standby while the primary ${primary} is available`;
    return { rule: "NotPrimary", text };
  }
  const text = `${candidate.text} and is used because ${whyNoPrimary(primary, failover.isPrimaryKnown)}`;
  return { rule: "PrimaryUnavailable", text };
}

function whyNoPrimary(primary: string, isKnown: boolean): string {
  if (primary === "") return "no primary is set";
  return isKnown ? `the primary ${primary} is unavailable` : `the primary ${primary} is not a known cluster`;
}
