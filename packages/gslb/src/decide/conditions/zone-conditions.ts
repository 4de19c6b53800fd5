import { oversizedPeerEffect } from "../../text/oversized-peer.ts";
import type { ZonePair } from "../../names/zone-names.ts";
import { oversizedPeerRemedy, transferRemedy } from "../../text/transfer-remedy.ts";
import type { ConditionOutcome } from "./condition-types.ts";

type OwnDelegation = ZonePair & { readonly ownNameServer: string };

export type DelegationOutcome =
  /** `isUnsettled`: another cluster may still overwrite the delegation. */
  | { readonly kind: "delegated"; readonly message: string; readonly isUnsettled: boolean }
  | { readonly kind: "ownAddressUnknown" | "tooManyPeers" | "withdrawing"; readonly message: string }
  | { readonly kind: "failed"; readonly message: string }
  /** The delegation is maintained manually. `isDelegated`: the parent zone lists this cluster's name server. */
  | {
      readonly kind: "noProvider";
      readonly isDelegated: boolean;
      readonly zone: OwnDelegation;
    }
  /** This cluster's name server is drained. `isDelegated`: the parent zone still lists it. */
  | {
      readonly kind: "drained";
      readonly isDelegated: boolean;
      readonly provider: string | undefined;
      readonly zone: OwnDelegation;
    }
  | { readonly kind: "drainRefused"; readonly refusal: string; readonly zone: OwnDelegation };

export interface ZoneFacts {
  readonly delegation: DelegationOutcome;
  /** Names of peer name servers that have no known address. */
  readonly unknown: readonly string[];
  /** Geo tags of peers that have an address but are unreachable at it. */
  readonly unreachable: readonly string[];
  /** Peers whose zone transfers fail, each as `geotag (reason)`. */
  readonly failedTransfers?: readonly string[];
  /** The peers whose views exceed the memory limit, each with the reason. */
  readonly oversized?: readonly string[];
  /** Peers that do not answer directly, each with the cluster that relays its view. */
  readonly relayed?: readonly { readonly geoTag: string; readonly via: string }[];
  readonly peerCount: number;
  /** Describes a configuration that works but is probably unintended. */
  readonly warning?: string | undefined;
}

/** The complete conditions of a ZoneDelegation that cannot be served. */
export function rejectedZoneConditions(
  message: string,
  reason: "InvalidZone" | "OverBudget" = "InvalidZone",
): readonly ConditionOutcome[] {
  return [
    { type: "Accepted", status: "False", reason, message },
    {
      type: "Programmed",
      status: "False",
      reason: "NotAccepted",
      message: "the zone is not served; see the Accepted condition",
    },
  ];
}

export function zoneConditions(facts: ZoneFacts): readonly ConditionOutcome[] {
  return [
    {
      type: "Accepted",
      status: "True",
      reason: facts.warning === undefined ? "Accepted" : "AcceptedWithWarnings",
      message: facts.warning ?? "the zone is served",
    },
    programmed(facts.delegation),
    peersReachable(facts),
  ];
}

function programmed(delegation: DelegationOutcome): ConditionOutcome {
  const type = "Programmed";
  switch (delegation.kind) {
    case "delegated":
      return { type, status: "True", reason: "Programmed", message: delegation.message };
    case "noProvider":
      return manualDelegation(delegation);
    case "drained":
      return drainedDelegation(delegation);
    case "drainRefused": {
      const message = `${delegation.zone.ownNameServer} keeps its NS record in spite of a drain, because ${delegation.refusal}`;
      return { type, status: "False", reason: "NameServerDrainRefused", message };
    }
    case "ownAddressUnknown":
      return { type, status: "False", reason: "OwnAddressUnknown", message: delegation.message };
    case "tooManyPeers":
      return { type, status: "False", reason: "TooManyPeers", message: delegation.message };
    case "withdrawing":
      return { type, status: "False", reason: "Withdrawing", message: delegation.message };
    case "failed":
      return { type, status: "False", reason: "ProviderFailed", message: delegation.message };
  }
}

function peersReachable(facts: ZoneFacts): ConditionOutcome {
  const { unknown, relayed = [], peerCount } = facts;
  const unreachable = facts.unreachable.filter((tag) => !relayed.some(({ geoTag }) => geoTag === tag));
  const type = "PeersReachable";
  if (unknown.length + unreachable.length === 0) {
    const transfers = transferProblem(facts);
    if (relayed.length > 0) {
      const routes = relayed.map(({ geoTag, via }) => `${geoTag} is reachable only through ${via}`);
      const remedy = "check the direct network path to the peer's DNS server";
      const details = transfers ? [remedy, transfers.message] : ["answers are not affected", remedy];
      return { type, status: "False", reason: "PeerRelayed", message: [...routes, ...details].join("; ") };
    }
    if (transfers !== undefined) return { type, status: "False", ...transfers };
    const [reason, message] =
      peerCount === 0 ? ["NoPeers", "this zone has no peers"] : ["PeersReachable", "all peers are reachable"];
    return { type, status: "True", reason, message };
  }
  const parts: string[] = [];
  if (unknown.length > 0)
    parts.push(
      `no address found for ${unknown.join(", ")}; check the glue records in the parent zone and EDGE_DNS_SERVERS`,
    );
  if (unreachable.length > 0)
    parts.push(
      `DNS queries to ${unreachable.join(", ")} are failing; check that the operator there serves this zone and that its DNS server is reachable`,
    );
  const reason = unknown.length > 0 ? "ServersUnknown" : "PeerUnreachable";
  return { type, status: "False", reason, message: parts.join("; ") };
}

function transferProblem({
  oversized = [],
  failedTransfers = [],
}: ZoneFacts): { readonly reason: "PeerTooLarge" | "TransferFailed"; readonly message: string } | undefined {
  if (oversized.length > 0) {
    const message = `the zone of ${oversized.join(", ")} is too large to transfer; ${oversizedPeerEffect}; ${oversizedPeerRemedy(...oversized)}`;
    return { reason: "PeerTooLarge", message };
  }
  if (failedTransfers.length === 0) return undefined;
  const message = `zone transfers fail from ${failedTransfers.join(", ")}; failover still works over UDP, but new hosts without a Gslb in this cluster are not discovered; ${transferRemedy(...failedTransfers)}`;
  return { reason: "TransferFailed", message };
}

function manualDelegation({
  isDelegated,
  zone: { loadBalancedZone, parentZone, ownNameServer },
}: Extract<DelegationOutcome, { kind: "noProvider" }>): ConditionOutcome {
  const type = "Programmed";
  if (isDelegated) {
    const message = `${parentZone} delegates to ${ownNameServer}`;
    return { type, status: "True", reason: "DelegatedByHand", message };
  }
  const message = `no DNS provider is configured and no delegation to this cluster was found in ${parentZone}; add the record ${loadBalancedZone} NS ${ownNameServer} and its glue address records (the external addresses of this cluster's DNS Service), or configure a provider`;
  return { type, status: "Unknown", reason: "NoProvider", message };
}

function drainedDelegation({
  isDelegated,
  provider,
  zone: { loadBalancedZone, parentZone, ownNameServer },
}: Extract<DelegationOutcome, { kind: "drained" }>): ConditionOutcome {
  const type = "Programmed";
  if (!isDelegated) {
    const message = `${ownNameServer} is drained, and ${parentZone} does not delegate to it`;
    return { type, status: "True", reason: "NameServerDrained", message };
  }
  const message =
    provider === undefined
      ? `${ownNameServer} is drained, but no DNS provider is configured; remove the record ${loadBalancedZone} NS ${ownNameServer} from ${parentZone} by hand, and keep its glue`
      : `${ownNameServer} is drained; waiting for ${provider} to remove its NS record from ${parentZone}`;
  return { type, status: "False", reason: "NameServerDraining", message };
}
