import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { hasTargets, splitFamilies } from "./address-family.ts";
import {
  assumedHistory,
  failbackDeferrals,
  failbackWindow,
  historyLabels,
  nextHistory,
  storedHistory,
  windowLabels,
} from "./traffic/failback.ts";
import { activeDrains, drainDeferral, type FleetState } from "./traffic/fleet-state.ts";
import { allDownModeOf, haveTargets } from "./host-records.ts";
import type { PeerView } from "./peer-view.ts";
import type { PublishedPolicy } from "./published-host.ts";
import {
  candidatesOf,
  decide,
  type DecideInput,
  type Decision,
  type Deferral,
  type Fallback,
  type LocalTargets,
} from "./strategy.ts";

/** Everything that one host's answer depends on, including its past. */
export interface HostFacts {
  readonly host: string;
  readonly policy: PublishedPolicy;
  readonly self: string;
  readonly local: LocalTargets;
  readonly views: readonly PeerView[];
  readonly fleet: FleetState;
  /** The host's previous address records. */
  readonly stored: readonly DnsEndpointRecord[];
  /** Wall-clock milliseconds. */
  readonly now: number;
}

export interface HostDecision {
  readonly decision: Decision;
  /** The deferrals in force, each with its end only if that is fixed. */
  readonly deferrals: readonly Deferral[];
  /** The state of the failback delay, to be stored with the records. */
  readonly labels: Readonly<Record<string, string>>;
  /** When a drain or a failback delay ends, in wall-clock milliseconds. */
  readonly deadlines: readonly number[];
}

/** Applies drains, flap damping, the failback delay and the all-down policy to a host's strategy. */
export function decideHost(facts: HostFacts): HostDecision {
  const { host, policy, self, local, views, fleet, stored, now } = facts;
  const { strategy, splitBrainThresholdSeconds, failbackDelaySeconds: delaySeconds } = policy;
  const input: DecideInput = { strategy, self, local, peers: views, splitBrainThresholdSeconds, now };
  const drains = activeDrains(fleet, host, now);
  // A threshold means that short outages change nothing, however many there are.
  const flapping = splitBrainThresholdSeconds === 0 ? fleet.flapping : [];
  const deferrals = [...drains.map(drainDeferral), ...flapping.map(flappingDeferral)];

  let labels = {};
  if (delaySeconds !== undefined) {
    const candidates = candidatesOf(input);
    const before = storedHistory(stored);
    // The delay is often added during an outage, to keep traffic from returning at once.
    const isJustEnabled = before.size === 0 && haveTargets(onceHealthy(stored));
    const history = nextHistory(isJustEnabled ? assumedHistory(self, views) : before, candidates, now);
    const window = failbackWindow(delaySeconds, stored, now);
    labels = { ...historyLabels(history), ...windowLabels(window) };
    const { ownOutageEnd } = fleet;
    deferrals.push(
      ...failbackDeferrals(candidates, { ...window, strategy, history, self, ownOutageEnd, now }),
    );
  }

  // Until peers have seen this cluster recover, the end of its own delay moves with the clock.
  const isOpenEnded = ({ geoTag, rule }: Deferral): boolean =>
    rule === "FailbackDelay" && geoTag === self && (fleet.ownOutageEnd ?? 0) > now;
  return {
    decision: decide({ ...input, deferrals, fallback: fallbackOf(facts) }),
    deferrals: deferrals.map((each) => (isOpenEnded(each) ? { ...each, until: undefined } : each)),
    labels,
    deadlines: deferrals.flatMap(({ until }) => until ?? []),
  };
}

function flappingDeferral(geoTag: string): Deferral {
  return { geoTag, rule: "Flapping", text: "has been unreachable repeatedly" };
}

function fallbackOf({ policy: { whenAllDown }, views, stored }: HostFacts): Fallback | undefined {
  if (whenAllDown === undefined) return undefined;
  if (whenAllDown.mode === "fallback") {
    // A peer that has not been queried yet is not down.
    const isKnown = views.every(({ state }) => state !== "unknown");
    return isKnown ? { mode: "fallback", targets: whenAllDown.addresses } : undefined;
  }
  const { targets } = splitFamilies(onceHealthy(stored).flatMap((record) => record.targets ?? []));
  return hasTargets(targets) ? { mode: "last-healthy", targets } : undefined;
}

/** Leaves out what was never healthy: fallback addresses, and records that no operator wrote, which have no strategy. */
function onceHealthy(stored: readonly DnsEndpointRecord[]): readonly DnsEndpointRecord[] {
  return stored.filter(
    (record) => record.labels?.["strategy"] !== undefined && allDownModeOf(record) !== "fallback",
  );
}
