import { rankOf } from "../../policy/strategy-table.ts";
import { parseHostReport, withoutReportedHost, type HostReport } from "../../protocol/host-report.ts";
import type { Candidate } from "../candidates.ts";
import type { PeerView } from "../peer-view.ts";
import type { DecideInput } from "../decision.ts";
import type { SharedValues } from "../shared-values.ts";
import type { PeerStanding } from "./standing.ts";

/** One cluster of the fleet, this one included, as a decision about a host sees it. */
export interface Member {
  readonly geoTag: string;
  /** See `rankOf`. */
  readonly rank: number;
  /** Whether it has targets that may be answered. */
  readonly serves: boolean;
  /** Its targets, or the last ones if it is lost. */
  readonly targets: readonly string[];
  readonly contact: "self" | "reachable" | "lost" | "unknown";
  /** This cluster's views of it, one per family. */
  readonly views: readonly PeerView[];
  /** What it last published. Absent if it publishes nothing, like k8gb and earlier versions. */
  readonly report: HostReport | undefined;
  readonly standing: PeerStanding;
}

/** All clusters, with empty standings. */
export function membersOf(
  candidates: readonly Candidate[],
  { self, strategy, local, peers }: DecideInput,
  shared: SharedValues,
): readonly Member[] {
  return candidates.map(({ geoTag, serves }) => {
    const own = peers.filter((view) => view.geoTag === geoTag);
    const text = reportTextIn(own);
    return {
      geoTag,
      rank: rankOf(strategy, geoTag),
      serves,
      targets:
        geoTag === self ? [...local.targets.A, ...local.targets.AAAA] : own.flatMap((view) => view.targets),
      contact: geoTag === self ? "self" : contactIn(own),
      views: own,
      report:
        text === undefined
          ? undefined
          : shared.computed("report", [withoutReportedHost(text)], () => parseHostReport(text)),
      standing: {},
    };
  });
}

export function selfIn(members: readonly Member[]): Member {
  return members.find(({ contact }) => contact === "self")!;
}

/**
 * Whether a cluster's health is in doubt, and it was not known to be unhealthy when it last answered. A returning peer's
 * families may arrive one by one, so an empty one says nothing about the other.
 */
export function mayServeUnseen({ contact, views }: Member): boolean {
  if (contact === "self") return false;
  if (contact !== "reachable" && decidingView(views)?.asOf === undefined) return true;
  return views.some(({ state, targets }) => state !== "fresh" && targets.length > 0);
}

/** Some peers never answer AAAA, so the A view decides. */
function decidingView(views: readonly PeerView[]): PeerView | undefined {
  return views.find(({ family }) => family === "A") ?? views[0];
}

function contactIn(views: readonly PeerView[]): Member["contact"] {
  const state = decidingView(views)?.state ?? "unknown";
  if (state === "unknown") return state;
  return state === "fresh" || state === "empty" ? "reachable" : "lost";
}

/** A polled peer's families arrive one by one, each with the report of its poll. */
function reportTextIn(views: readonly PeerView[]): string | undefined {
  const [first, second] = views;
  return ((second?.asOf ?? 0) > (first?.asOf ?? 0) ? second : first)?.reportText;
}
