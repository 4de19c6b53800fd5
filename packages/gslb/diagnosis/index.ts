/**
 * A fleet as plain JSON: where traffic goes, why, and what is broken. This entry point also loads in a browser.
 * `readFleet` and `FleetReader` from `@meridian/gslb` read the model from Kubernetes.
 *
 * @module @meridian/gslb/diagnosis
 */

export type * from "./fleet-model.ts";
export type * from "./history-model.ts";
export { moveText } from "./history-text.ts";
export type { Difference, DifferenceCause, PeerDifference } from "../src/decide/difference.ts";
export { groupBy } from "../src/text/group-by.ts";
export { hostHeadline } from "./host-headline.ts";
export type { ClusterExplanation } from "./host-headline.ts";
export { counted, durationText, listed, percent } from "../src/text/phrases.ts";
export { compareRows, hostStates } from "./row-order.ts";
export type {
  ClusterState,
  PeerAuthentication,
  PeerLinkState,
  ZoneState,
} from "../src/state/cluster-state.ts";
