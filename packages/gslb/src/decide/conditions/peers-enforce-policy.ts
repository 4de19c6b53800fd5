import { findCondition } from "@meridian/kube";
import { isPrivateAddress } from "../../names/address-family.ts";
import { addressFilterAnnotation, addressTest } from "../../policy/address-filter.ts";
import { internalAnswersAnnotation } from "../../policy/internal-answers.ts";
import { isEligible, onlyClustersAnnotation } from "../../policy/only-clusters.ts";
import type { PublishedPolicy } from "../../policy/published-policy.ts";
import { listed } from "../../text/phrases.ts";
import { joinMessages } from "../../text/short-text.ts";
import type { GslbSnapshot } from "../gslb-snapshot.ts";
import type { HostPlan } from "../host-plan.ts";
import type { PeerView } from "../peer-view.ts";
import { outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";

interface Guarantee {
  readonly reason: string;
  /** @param isUpgraded whether the peer publishes a standing, as all versions with these settings do */
  readonly isBrokenBy: (view: PeerView, isUpgraded: boolean) => boolean;
  readonly message: (peers: string) => string;
}

/** Reports the peers that break what an annotation promises. Absent until one does. */
export function peersEnforcePolicy(
  policy: PublishedPolicy,
  hosts: readonly HostPlan[],
  { gslb, fleet }: Pick<GslbSnapshot, "gslb" | "fleet">,
): ConditionOutcome | undefined {
  const guarantees = guaranteesOf(policy);
  const broken = guarantees.flatMap(({ reason, isBrokenBy, message }) => {
    const geoTags = hosts.flatMap(({ zone, views }) => {
      const current = fleet?.(zone).standingPeers ?? [];
      return views.flatMap((view) =>
        view.state === "fresh" && isBrokenBy(view, current.includes(view.geoTag)) ? view.geoTag : [],
      );
    });
    return geoTags.length === 0 ? [] : { reason, message: message(listed([...new Set(geoTags)].sort())) };
  });
  if (broken.length > 0) {
    const message = joinMessages(broken.map((each) => each.message));
    return outcome("PeersEnforcePolicy", "False", { reason: broken[0]!.reason, message });
  }
  if (findCondition(gslb.status?.conditions, "PeersEnforcePolicy") === undefined) return undefined;
  // A peer that cannot be seen may still do what was reported.
  const isUnseen = hosts.some(({ views }) =>
    views.some(({ state }) => state !== "fresh" && state !== "empty"),
  );
  return isUnseen && guarantees.length > 0
    ? undefined
    : satisfied("PeersEnforcePolicy", "no peer publishes addresses that the annotations rule out");
}

function guaranteesOf({ strategy, addressFilter }: PublishedPolicy): readonly Guarantee[] {
  const guarantees: Guarantee[] = [];
  if (strategy.onlyClusters !== undefined)
    guarantees.push({
      reason: "ExcludedClusterPublishes",
      isBrokenBy: ({ geoTag }) => !isEligible(strategy, geoTag),
      message: (peers) =>
        `${onlyClustersAnnotation} excludes ${peers}, whose addresses are still published, so k8gb, older versions and clusters without the annotation answer with them; upgrade and annotate the Gslb there, or delete it`,
    });
  if (strategy.hasInternalAnswers === true)
    guarantees.push(
      {
        reason: "PrivateAddressesPublished",
        isBrokenBy: ({ isSealed, targets }) => isSealed !== true && targets.some(isPrivateAddress),
        message: (peers) =>
          `anyone can query the private addresses of ${peers}, despite ${internalAnswersAnnotation}; upgrade and annotate the Gslb there`,
      },
      {
        reason: "PrivateAddressesUnknown",
        isBrokenBy: (view, isUpgraded) =>
          !isUpgraded || (view.isSealed !== true && view.reportText !== undefined),
        message: (peers) =>
          `no private addresses are exchanged with ${peers}, so internal clients may get public ones; this needs the peer key, this version and ${internalAnswersAnnotation} in every cluster`,
      },
    );
  if (addressFilter !== undefined) {
    const passes = addressTest(addressFilter);
    guarantees.push({
      reason: "AddressesNotFiltered",
      isBrokenBy: ({ targets }, isUpgraded) => !isUpgraded && !targets.every(passes),
      message: (peers) =>
        `the addresses of ${peers} are answered although some fail ${addressFilterAnnotation}, which k8gb and older versions ignore; upgrade, or set k8gb.io/exposed-ip-addresses there`,
    });
  }
  return guarantees;
}
