import { createHash } from "node:crypto";
import { formatTime, objectKey } from "@meridian/kube";
import type { DnsEndpoint, DnsEndpointRecord } from "./dns-endpoint.ts";
import type { Gslb } from "./gslb.ts";
import { dnsEndpointType } from "./resource-types.ts";

/** The deletion grace period of a Gslb that no longer exists. */
export interface Grace {
  /** Wall-clock milliseconds. */
  readonly until: number;
  /** The canonical hosts that the Gslb had. It gains no others. */
  readonly hosts: ReadonlySet<string>;
}

/** A symbol, so that no stored object can have it. */
const graceKey = Symbol("grace");

export function withGrace(gslb: Gslb, grace: Grace): Gslb {
  return Object.assign({}, gslb, { [graceKey]: grace });
}

/** `undefined` for a Gslb that exists in the API server. */
export function graceOf(gslb: Gslb | undefined): Grace | undefined {
  return (gslb as { readonly [graceKey]?: Grace } | undefined)?.[graceKey];
}

const gslbAnnotation = "meridian/deleted-gslb";
const deletedAnnotation = "meridian/deleted-at";
const untilAnnotation = "meridian/answered-until";

export function graceEndpointName(key: string): string {
  return `meridian-deleted-${createHash("sha256").update(key).digest("hex").slice(0, 16)}`;
}

/**
 * The DNSEndpoint that shows a deleted Gslb's answers. It lacks the label that makes a DNS server serve it, so its records
 * cannot outlive the health checks, not even after a rollback.
 */
export function graceEndpoint(
  gslb: Gslb,
  { namespace, records }: { readonly namespace: string; readonly records: readonly DnsEndpointRecord[] },
): DnsEndpoint {
  const key = objectKey(gslb.metadata);
  return {
    apiVersion: `${dnsEndpointType.group}/${dnsEndpointType.version}`,
    kind: dnsEndpointType.kind,
    metadata: {
      namespace,
      name: graceEndpointName(key),
      labels: { "app.kubernetes.io/managed-by": "meridian" },
      annotations: {
        [gslbAnnotation]: key,
        [deletedAnnotation]: gslb.metadata.deletionTimestamp ?? "",
        [untilAnnotation]: formatTime(graceOf(gslb)!.until),
      },
    },
    spec: { endpoints: records },
  };
}

/** What a `graceEndpoint` says about its Gslb. Times are ISO 8601. `undefined` for any other DNSEndpoint. */
export function deletedGslbIn(
  endpoint: DnsEndpoint | undefined,
): { readonly key: string; readonly deletedAt: string; readonly until: string } | undefined {
  const { name, annotations = {} } = endpoint?.metadata ?? {};
  const {
    [gslbAnnotation]: key,
    [deletedAnnotation]: deletedAt = "",
    [untilAnnotation]: until = "",
  } = annotations;
  return key !== undefined && name === graceEndpointName(key) ? { key, deletedAt, until } : undefined;
}
