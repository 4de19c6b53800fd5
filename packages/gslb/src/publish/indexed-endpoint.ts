import type { Informer, Lister } from "@meridian/controller";
import { controllerOf, objectKey } from "@meridian/kube";
import { storedSettings } from "../decide/answer-labels.ts";
import { annotatedSettings, parseGslbPolicy, type GslbPolicy } from "../decide/gslb-policy.ts";
import { publishedPolicyText } from "../protocol/policy-text.ts";
import { withDeletedMark, withNamespace } from "../protocol/published-host.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import {
  isLocalDnsEndpoint,
  isPeerOnlyEndpoint,
  type DnsEndpoint,
  type DnsEndpointRecord,
} from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { isGslbReference, isPredecessor } from "../resources/owner.ts";
import { gslbType } from "../resources/resource-types.ts";
import type { RecordSource } from "./record-claims.ts";

/** The records to serve for an object, and the DNSEndpoint on which their problems are reported. */
export interface IndexedEndpoint {
  readonly source: RecordSource;
  readonly object: DnsEndpoint;
}

/** The caches that determine whether a DNSEndpoint is served. */
export interface EndpointCache {
  readonly endpoints: { readonly lister: Pick<Lister<DnsEndpoint>, "get"> };
  readonly gslbs: {
    readonly lister: Pick<Lister<Gslb>, "get">;
    /** True while it is unknown which legacy Gslbs exist. */
    readonly isLegacyUnknown?: boolean;
  };
}

/**
 * Reads the records to serve from a stored DNSEndpoint. Returns `undefined` if it does not exist, is meant for another
 * DNS server, or belongs to a deleted Gslb and awaits garbage collection.
 *
 * A DNSEndpoint that the Gslb of the same name controls is the operator's own. It takes that Gslb's creation time, so
 * it keeps its names if it is deleted and recreated.
 */
export function readIndexedEndpoint(
  key: string,
  cache: Pick<EndpointCache, "gslbs"> & { readonly endpoints: Pick<Informer<DnsEndpoint>, "getOnce"> },
): IndexedEndpoint | undefined {
  // A start reads all DNSEndpoints in one job, and `lister.get` would keep them decoded until its end.
  const object = cache.endpoints.getOnce(key);
  if (object === undefined || !isLocalDnsEndpoint(object)) return undefined;
  // Peer-only hosts are served from their plans. An operator in another namespace may have left this object behind.
  if (isPeerOnlyEndpoint(object)) return undefined;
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

export function gslbRecordSource(
  gslb: Gslb,
  records: readonly DnsEndpointRecord[],
  policy: GslbPolicy | undefined = parseGslbPolicy(gslb, [], storedSettings(records)).policy,
): RecordSource {
  const safeguards = policy?.strategy ?? annotatedSettings(gslb, storedSettings(records));
  const text = withNamespace(publishedPolicyText(policy, safeguards), gslb.metadata.namespace ?? "");
  const policyText = graceOf(gslb) === undefined ? text : withDeletedMark(text);
  const since = gslb.metadata.creationTimestamp ?? "";
  return { key: objectKey(gslb.metadata), since, isOwn: true, records, policyText };
}

/** What an event needs of an object. */
export function identityOf({ apiVersion, kind, metadata }: DnsEndpoint): DnsEndpoint {
  const { name, namespace, uid, resourceVersion } = metadata;
  return { apiVersion, kind, metadata: omitUndefined({ name, namespace, uid, resourceVersion }) };
}
