import type { Condition, KubeObject } from "@meridian/kube";

/** A load-balanced zone and its parent (`zonedelegations.k8gb.io`, cluster-scoped). */
export interface ZoneDelegation extends KubeObject {
  readonly spec?: ZoneDelegationSpec;
  readonly status?: ZoneDelegationStatus;
}

/** The zone, its parent, and the TTL of negative answers in seconds. */
export interface ZoneDelegationSpec {
  readonly loadBalancedZone: string;
  readonly parentZone: string;
  readonly dnsZoneNegTTL: number;
  readonly doFinalize?: boolean;
}

/** The discovered DNS servers of all clusters, and the state of the delegation. */
export interface ZoneDelegationStatus {
  /** Every address of every cluster's DNS server, one entry per address, sorted by name, then address. */
  readonly dnsServers?: readonly DnsServerEntry[];
  readonly conditions?: readonly Condition[];
  readonly observedGeneration?: number;
}

/** One address of one cluster's DNS server. */
export interface DnsServerEntry {
  readonly name: string;
  readonly address: string;
}

/** Blocks deletion of a ZoneDelegation until its delegation has been withdrawn. */
export const zoneDelegationFinalizer = "k8gb.io/finalizer";
