import { familyOf } from "../../names/address-family.ts";
import { usableTargets, type PeerView } from "../peer-view.ts";
import { decisiveAddresses, type CheckedAddress, type HostCheck } from "./health-check-plan.ts";
import type { Observation } from "./health-check-state.ts";
import type { HealthHistory } from "./health-history.ts";

/** The observations of one host's addresses, in all clusters. */
export interface HostObservations {
  /** `undefined` until the observers have had time to report. */
  readonly of: (geoTag: string, address: string) => readonly Observation[] | undefined;
  /** Whether a peer has itself concluded that its address fails. */
  readonly isReportedFailing: (geoTag: string, address: string) => boolean;
}

/** An observer without a verdict votes for the previous result, so that its restart changes nothing. */
export function isFailingByMajority(
  observations: readonly Observation[] | undefined,
  wasFailing: boolean,
): boolean {
  if (observations === undefined) return wasFailing;
  const votes = observations.filter(isVote);
  const failing = votes.filter(({ state }) => state === "failing" || (state === "unknown" && wasFailing));
  return 2 * failing.length > votes.length;
}

export function isVote({ state }: Observation): boolean {
  return state !== "notAllowed";
}

/** An address's state by this cluster's probes and the observers' together. */
export function combinedState({ state, outside }: CheckedAddress): CheckedAddress["state"] {
  if (outside?.isFailing === true) return "failing";
  const isOnlyObserved =
    (state === "disabled" || state === "notAllowed") && outside?.observations?.some(isVote) === true;
  return isOnlyObserved ? "passing" : state;
}

interface OutsideFacts {
  readonly self: string;
  readonly observed: HostObservations | undefined;
  readonly views: readonly PeerView[];
  readonly history: HealthHistory;
}

/** Adds the outside verdicts to a check. Every cluster applies this to the same observations, each for its own addresses. */
export function withOutsideVerdicts(check: HostCheck, facts: OutsideFacts): HostCheck {
  const { self, observed, history } = facts;
  const addresses = check.addresses.map((checked): CheckedAddress => {
    const isObserved = observed !== undefined && checked.awaitsCertificate !== true;
    const observations = isObserved ? observed.of(self, checked.address) : [];
    const wasFailing = history.isWithdrawnEverywhere || history.outsideFailures.has(checked.address);
    const isFailing = isFailingByMajority(observations, wasFailing);
    return {
      ...checked,
      outside: { ...(observations && { observations }), isFailing, isWithdrawn: isFailing },
    };
  });
  if (!isWithdrawnEverywhere(addresses) || remainsElsewhere(addresses, facts)) return { ...check, addresses };
  return {
    ...check,
    addresses: addresses.map((each) => ({ ...each, outside: { ...each.outside!, isWithdrawn: false } })),
  };
}

/** Whether the observers withdraw all addresses that they probe and that this cluster would publish. See `failsEverywhere`. */
export function isWithdrawnEverywhere(addresses: readonly CheckedAddress[]): boolean {
  const observed = decisiveAddresses(addresses).filter(
    ({ state, outside }) =>
      state !== "failing" && (outside?.isFailing === true || outside?.observations?.some(isVote) !== false),
  );
  return observed.length > 0 && observed.every(({ outside }) => outside?.isWithdrawn === true);
}

function remainsElsewhere(
  own: readonly CheckedAddress[],
  { observed, views, history }: OutsideFacts,
): boolean {
  const family = familyOf(decisiveAddresses(own)[0]!.address);
  return views.some((view) => {
    if (view.family !== family) return false;
    // At startup, the previous result holds until the peer's targets are known.
    if (view.state === "unknown") return history.isWithdrawnEverywhere;
    const verdicts = usableTargets(view).map((address) => {
      const observations = observed?.of(view.geoTag, address);
      const isFailing =
        observed?.isReportedFailing(view.geoTag, address) === true ||
        isFailingByMajority(observations, false);
      return isFailing ? "failing" : observations?.some(isVote) === true ? "passing" : "unobserved";
    });
    return verdicts.includes("passing") || (verdicts.length > 0 && !verdicts.includes("failing"));
  });
}
