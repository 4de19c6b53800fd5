import { ownField } from "@meridian/kube";
import type { FamilyTargets } from "../../names/address-family.ts";
import { hasStrategyLabel, type DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import { allDownModeOf } from "../host-records.ts";
import { peerHasGslb } from "../peer-view.ts";
import type { LocalTargets } from "../decision.ts";
import { labelledStanding, type FailbackLabels } from "./failback-labels.ts";
import type { FailbackFacts } from "./failback.ts";
import type { Member } from "./members.ts";
import type { HostState, Standing } from "./standing.ts";

/** What the standings of a host's clusters depend on, besides the peers' reports. */
export interface StandingFacts extends FailbackFacts {
  readonly local: LocalTargets;
  /** `undefined` if this cluster has stored nothing about the host. */
  readonly state?: HostState | undefined;
  /** The host's previous address records. */
  readonly stored: readonly DnsEndpointRecord[];
}

export interface StandingContext {
  readonly members: readonly Member[];
  readonly labels: FailbackLabels | undefined;
}

/** Keeps a report within a few kilobytes. */
const addressesPerFamilyMax = 100;

/** The addresses of a host's previous answer, unless they were never healthy: fallback addresses, or no operator's records. */
export function previousAnswer(stored: readonly DnsEndpointRecord[]): readonly string[] {
  return stored.flatMap((record) => {
    const wasHealthy = [undefined, "last-healthy"].includes(allDownModeOf(record));
    return hasStrategyLabel(record) && wasHealthy ? (record.targets ?? []) : [];
  });
}

/** The phase of a cluster for which none is stored, judging by the host's previous records. */
export function earlierPhase(
  member: Member,
  { members, labels }: StandingContext,
  { stored }: StandingFacts,
): Standing {
  if (labels !== undefined) return labelledStanding(member, members, labels);
  // The delay is often added during an outage, to keep traffic from returning at once.
  const hasGslb = member.views.every((view) => peerHasGslb(view) !== false);
  const wasPlanned = stored.some(hasStrategyLabel);
  return hasGslb && wasPlanned ? { phase: "steady" } : {};
}

export function onOwnClock(time: number, geoTag: string, { fleet }: StandingFacts): number {
  return time - (ownField(fleet.clockOffsets, geoTag) ?? 0);
}

export function limited({ A, AAAA }: FamilyTargets): FamilyTargets {
  return {
    A: A.toSorted().slice(0, addressesPerFamilyMax),
    AAAA: AAAA.toSorted().slice(0, addressesPerFamilyMax),
  };
}

export function areAllKnown(members: readonly Member[]): boolean {
  return members.every(({ contact }) => contact !== "unknown");
}
