import type { Lister } from "@meridian/controller";
import { controllerOf, objectKey } from "@meridian/kube";
import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import { publishedPolicyText } from "../decide/published-host.ts";
import { isLocalDnsEndpoint, type DnsEndpoint, type DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isGslbReference, isPredecessor } from "../resources/owner.ts";
import { gslbType } from "../resources/resource-types.ts";
import type { RecordSource } from "./record-index.ts";

/** Records as they count, and the object on which to tell what is wrong with them. */
export interface IndexedEndpoint {
  readonly source: RecordSource;
  readonly object: DnsEndpoint;
}

/** The copies that say whether a DNSEndpoint counts. */
export interface EndpointCache {
  readonly endpoints: { readonly lister: Pick<Lister<DnsEndpoint>, "get"> };
  readonly gslbs: {
    readonly lister: Pick<Lister<Gslb>, "get">;
    /** It cannot be told whether a legacy Gslb is there. */
    readonly isLegacyUnknown?: boolean;
  };
}

/**
 * A DNSEndpoint as its records count now, `undefined` where they do not: it is gone, it is for another DNS server, or the
 * Gslb that controls it is gone and it only waits to be collected.
 *
 * It is the operator's own when the Gslb of its name controls it; it then has the age of that Gslb, so that a DNSEndpoint
 * that was deleted and written anew keeps its names.
 */
export function readIndexedEndpoint(key: string, cache: EndpointCache): IndexedEndpoint | undefined {
  const object = cache.endpoints.lister.get(key);
  if (object === undefined || !isLocalDnsEndpoint(object)) return undefined;
  const records = object.spec?.endpoints ?? [];
  const controller = controllerOf(object);
  const gslb = cache.gslbs.lister.get(key);
  const isLegacy = isGslbReference(controller) && !controller.apiVersion.startsWith(`${gslbType.group}/`);
  if (!isGslbReference(controller) || (isLegacy && gslb === undefined && cache.gslbs.isLegacyUnknown)) {
    const since = object.metadata.creationTimestamp ?? "";
    return { source: { key, since, isOwn: false, records }, object };
  }
  if (gslb === undefined) return undefined;
  if (gslb.metadata.uid !== controller.uid && !isPredecessor(controller, gslb)) return undefined;
  return { source: gslbRecordSource(gslb, records), object };
}

/** Records as those of a Gslb. */
export function gslbRecordSource(gslb: Gslb, records: readonly DnsEndpointRecord[]): RecordSource {
  const policyText = publishedPolicyText(parseGslbPolicy(gslb).policy);
  const since = gslb.metadata.creationTimestamp ?? "";
  return { key: objectKey(gslb.metadata), since, isOwn: true, records, policyText };
}
