import type { KubeObject } from "@meridian/kube";

/** A set of DNS records (external-dns' `dnsendpoints.externaldns.k8s.io`). */
export interface DnsEndpoint extends KubeObject {
  readonly spec?: { readonly endpoints?: readonly DnsEndpointRecord[] | null };
  readonly status?: { readonly observedGeneration?: number };
}

/** The targets of one name and record type. */
export interface DnsEndpointRecord {
  readonly dnsName?: string;
  readonly recordType?: string;
  readonly recordTTL?: number;
  readonly targets?: readonly string[] | null;
  readonly labels?: Readonly<Record<string, string>>;
  readonly setIdentifier?: string;
  readonly providerSpecific?: readonly { readonly name?: string; readonly value?: string }[];
}

/** The operator sets this label on every answer that it plans. Users may set it too, to rotate a static record. */
export function hasStrategyLabel({ labels }: DnsEndpointRecord): boolean {
  return labels?.["strategy"] !== undefined;
}

/** The label, also used as an annotation, that says which DNS server a DNSEndpoint is for. */
export const dnsTypeLabel = "k8gb.io/dnstype";
/** The same label in the legacy group. */
export const legacyDnsTypeLabel = "k8gb.absa.oss/dnstype";

/** The labels and annotations that mark a DNSEndpoint to be served by the operator's DNS server. */
export const localDnsTypeLabels: Readonly<Record<string, string>> = {
  [dnsTypeLabel]: "local",
  [legacyDnsTypeLabel]: "local",
};

/** Whether the operator's DNS server serves a DNSEndpoint. */
export function isLocalDnsEndpoint(object: KubeObject): boolean {
  const labels = object.metadata.labels ?? {};
  return labels[dnsTypeLabel] === "local" || labels[legacyDnsTypeLabel] === "local";
}

/** On a DNSEndpoint: the decisions behind its records, as JSON. */
export const decisionsAnnotation = "meridian/decisions";

/** Marks DNSEndpoints that hold peer-only hosts: hosts that peers declare and this cluster does not. */
export const peerOnlyLabel = "meridian/fleet-hosts";

export function isPeerOnlyEndpoint(object: DnsEndpoint | undefined): boolean {
  return object?.metadata.labels?.[peerOnlyLabel] !== undefined;
}
