import { addressFamilies, familyOf, type AddressFamily } from "../../names/address-family.ts";
import { usableTargets, type PeerView } from "../peer-view.ts";
import {
  decisiveAddresses,
  hasVerifiedCertificate,
  isExcused,
  type CheckedAddress,
  type HostCheck,
} from "./health-check-plan.ts";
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
  const judged = check.addresses.map((checked) => judge(checked, check, facts));
  const kept = addressFamilies.filter((family) => !remainsAnywhere(family, judged, facts));
  const addresses = judged.map((each) =>
    kept.includes(familyOf(each.address)!)
      ? { ...each, outside: { ...each.outside!, isWithdrawn: false } }
      : each,
  );
  // With headers, the observers only connect.
  const { verifyCertificate = false, headers } = check.settings.http ?? {};
  const isVerified =
    verifyCertificate &&
    headers === undefined &&
    addresses.some(({ outside }) => outside?.observations?.some(hasVerifiedCertificate));
  return { ...check, addresses, ...(isVerified && { hadCertificate: true }) };
}

function judge(
  checked: CheckedAddress,
  { certificateRequest }: HostCheck,
  { self, observed, history }: OutsideFacts,
): CheckedAddress {
  const observations = observed === undefined ? [] : observed.of(self, checked.address);
  const wasFailing = history.isWithdrawnEverywhere || history.outsideFailures.has(checked.address);
  const counted = observations?.map((each): Observation =>
    isExcused(each, certificateRequest) ? { ...each, state: "passing" } : each,
  );
  const isFailing = isFailingByMajority(counted, wasFailing);
  return {
    ...checked,
    ...(!isFailing && isFailingByMajority(observations, wasFailing) && { awaitsCertificate: true }),
    outside: { ...(observations && { observations }), isFailing, isWithdrawn: isFailing },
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

/** Whether the withdrawals leave an address of a family in some cluster. */
function remainsAnywhere(
  family: AddressFamily,
  addresses: readonly CheckedAddress[],
  { observed, views, history }: OutsideFacts,
): boolean {
  const own = addresses.filter(({ address }) => familyOf(address) === family);
  if (!isWithdrawnEverywhere(own)) return true;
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
