import { objectKey, type EndpointSlice, type KubeObject, type Service } from "@meridian/kube";
import { serviceKeyOf } from "../cache-transforms.ts";
import { exposureIndexBytes } from "../exposure-index.ts";
import { labelIndexBytes } from "../label-index.ts";
import { lookupBytes } from "../../references/addresses/exposed-addresses.ts";
import { solverLabel } from "../../references/certificate-requests.ts";
import { isExposed } from "../../references/exposed-services.ts";
import { referenceTarget } from "../../references/reference-target.ts";
import type { Gslb } from "../../resources/gslb.ts";
import { includedAddresses, servedBytes } from "../../resources/record-cost.ts";
import { namespaceOf } from "../../tasks/namespace-of.ts";
import { peakFactor, type CacheDemand, type ReferenceKey, type ServedGslb } from "./allocate-cache.ts";
import { servicePortsJson, sliceCounts } from "./backend-summaries.ts";
import { labelKeys, selectorKeys } from "./selector-keys.ts";

/** The keys, indexes and bookkeeping of any cached object. */
const entryBytes = 600;
/** A slice's `SliceCounts`, and its entry in `SliceKeys`. */
const countsBytes = 170;
/** A Gslb's plan keeps it decoded. */
const gslbFactor = 3;
/** The plan and status of a Gslb that serves nothing. The record budget counts those of the others. */
const idleGslbBytes = 12_000;
/** Covers the entry for one Service of one host in a cached status, so that writing a status does not displace its Gslb. */
const backendCreditBytes = 160;
/** An IPv6 address with its quotes and comma. A longer text in a forged status earns no more. */
const addressJsonBytesMax = 42;
/** V8 stores a numeric key in an array with gaps, which costs as much as this many values. */
const numericKeyValues = 8;
/** A namespace, a slash and a name. A longer reference is not kept, because an omitted Gslb's demand stays in memory. */
const keyLengthMax = 63 + 1 + 253;
/** Not counted, because list items of built-in kinds lack them. An object must cost the same after a list as after a watch event. */
const typeFields = /(?<=^\{)(?:"(?:apiVersion|kind)":"[^"]*",)+/;
const typeFieldsBytesMax = 128;
const comma = 0x2c;
const brace = 0x7b;
const colon = 0x3a;
const quote = 0x22;
const zero = 0x30;
const nine = 0x39;

/** Estimates the memory of an object in an informer cache. */
export function cacheDemandOf(object: KubeObject, json: Uint8Array, kind: string): CacheDemand {
  const key = objectKey(object.metadata);
  const serviceKey = kind === "EndpointSlice" ? serviceKeyOf(object as EndpointSlice)?.[0] : undefined;
  const counts = serviceKey === undefined ? undefined : sliceCounts(object as EndpointSlice);
  const portsJson = kind === "Service" ? servicePortsJson(object) : undefined;
  const summaryBytes =
    (counts === undefined ? 0 : countsBytes) + ((counts?.portsJson ?? portsJson)?.length ?? 0);
  const demand = {
    kind,
    key,
    since: Date.parse(object.metadata.creationTimestamp ?? "") || 0,
    bytes:
      entryBytes +
      jsonBytes(json) +
      labelIndexBytes(object) +
      indexBytes(object, kind) +
      lookupBytes(object) +
      summaryBytes,
    usedAs: serviceKey ?? key,
    selectedAs: needsReference(object, kind) ? labelKeys(object, kind) : undefined,
    served: undefined,
    counts,
    portsJson,
  };
  if (kind !== "Gslb") return demand;
  const served = servedBy(object);
  const bytes = gslbFactor * demand.bytes;
  if (served !== undefined) return { ...demand, served, bytes };
  return { ...demand, bytes: bytes + idleGslbBytes, wants: referenceKeys(object) };
}

/** A Gslb's status does not name the Services that give it addresses, the aliases of its backends, or its ACME solvers. */
function needsReference(object: KubeObject, kind: string): boolean {
  if (kind === "Service") {
    const { spec } = object as Service;
    return !isExposed(spec) && spec?.type !== "ExternalName";
  }
  const isRoute = kind === "Ingress" || kind.endsWith("Route");
  return isRoute ? object.metadata.labels?.[solverLabel] === undefined : kind === "EndpointSlice";
}

function referenceKeys(gslb: Gslb): readonly ReferenceKey[] {
  const target = referenceTarget(gslb);
  if (target.by === "nothing") return [];
  const { kind } = target.kind.objects;
  const namespace = target.by === "selector" ? target.namespace : namespaceOf(target.key);
  // Traefik needs even the Services with weight 0, which the status does not list.
  const services = kind === "IngressRoute" ? selectorKeys(namespace, "Service", { requirements: [] }) : [];
  if (target.by === "selector") return [...selectorKeys(namespace, kind, target.selector), ...services];
  return target.key.length > keyLengthMax ? [] : [target.key, ...services];
}

/** The demand of a Gslb whose hosts are answered, although its stored status lists none yet. */
export function withPlannedHosts(stored: CacheDemand, served: ServedGslb): CacheDemand {
  return { ...stored, served, bytes: stored.bytes - idleGslbBytes, stored };
}

/**
 * Estimates the memory of a deleted Gslb in its grace period.
 *
 * @param servedHosts how many of its hosts it still serves. The record budget counts only those. `undefined` if the period was
 *   ended early, so that only its record is kept.
 */
export function deletedDemandOf(gslb: Gslb, servedHosts: number | undefined): CacheDemand {
  const json = Buffer.from(JSON.stringify(gslb));
  const demand = { ...cacheDemandOf(gslb, json, "Gslb"), isDeleted: true };
  const { served, bytes } = demand;
  if (served === undefined) return demand;
  // The record has the priority of a served Gslb, because a replica that missed it would keep serving the hosts.
  if (servedHosts === undefined)
    return {
      ...demand,
      served: { uses: [], heldBytes: 0, heldHosts: 0, creditBytes: 0 },
      bytes: entryBytes + json.length,
    };
  if (servedHosts === 0) return { ...demand, served: undefined, bytes: bytes + idleGslbBytes };
  // A terminating or omitted Gslb still has a demand of its own, and its hosts must not count twice.
  return {
    ...demand,
    served: { ...served, heldBytes: 0, heldHosts: 0, creditBytes: Math.min(creditBytes(servedHosts), bytes) },
  };
}

function indexBytes(object: KubeObject, kind: string): number {
  if (kind === "Service") return exposureIndexBytes(object);
  // A slice's summary keeps its ports decoded.
  return kind === "EndpointSlice" ? 64 * Math.max(0, ((object as EndpointSlice).ports?.length ?? 0) - 8) : 0;
}

/** Ordinary JSON has about one value per 16 bytes. Denser JSON is charged per value, because decoding it costs more. */
export function jsonBytes(json: Uint8Array): number {
  const head = Buffer.from(json.subarray(0, typeFieldsBytesMax)).toString("latin1");
  const start = typeFields.exec(head)?.[0].length ?? 0;
  return Math.max(json.length - start, 16 * jsonValues(json.subarray(start)));
}

/** Estimates the values in JSON without parsing it. An array adds none of its own, and punctuation in strings counts too. */
export function jsonValues(json: Uint8Array): number {
  let values = 0;
  for (let at = 0, end = json.length; at < end; at++) {
    const byte = json[at];
    if (byte === comma || byte === brace) values++;
    else if (byte === colon && followsNumericKey(json, at)) values += numericKeyValues;
  }
  return values;
}

function followsNumericKey(json: Uint8Array, colonAt: number): boolean {
  if (json[colonAt - 1] !== quote) return false;
  let at = colonAt - 2;
  while (json[at]! >= zero && json[at]! <= nine) at--;
  return json[at] === quote;
}

export function servedBy(gslb: Gslb): ServedGslb | undefined {
  const servers = gslb.status?.servers ?? [];
  if (servers.length === 0) return undefined;
  const backends = servers.flatMap((server) => server.services ?? []);
  const services = new Set(backends.map(objectKey));
  // The charge for a host covers one cached Service. Further ones take their namespace's share of the caches.
  const creditedServices = Math.min(services.size, servers.length);
  const proxies = gslb.status?.proxies?.map(({ service }) => service) ?? [];
  const addressBytes = addressCreditBytes(gslb);
  const { namespace = "" } = gslb.metadata;
  const refersToOwn = [undefined, "", namespace].includes(gslb.spec?.resourceRef?.namespace);
  const isOwn = (key: ReferenceKey): boolean =>
    typeof key === "string" ? namespaceOf(key) === namespace : refersToOwn;
  const keys = [...referenceKeys(gslb), ...services];
  const borrows = keys.filter((key) => !isOwn(key));
  return {
    // A proxy is found by its address, so a tenant cannot name any Service as one.
    uses: [...new Set([objectKey(gslb.metadata), ...keys.filter(isOwn), ...proxies])],
    ...(borrows.length > 0 && { borrows }),
    creditBytes:
      creditBytes(servers.length + creditedServices) + backendCreditBytes * backends.length + addressBytes,
    // The record budget's charge for an address leaves no room for this credit, so the caches' limit shrinks by as much.
    heldBytes: servedBytes(gslb) + peakFactor * addressBytes,
    heldHosts: servers.length,
  };
}

/** A namespace can fill its credit with any objects, so it must stay close to what the Gslb ordinarily needs. */
function creditBytes(hostsAndServices: number): number {
  return 12_000 + 2_000 * hostsAndServices;
}

/** Covers the answered addresses that the record budget charges for, so that writing them does not displace their Gslb. */
function addressCreditBytes({ status }: Gslb): number {
  const chargedCount = status?.loadBalancer?.exposedIps?.length ?? 0;
  if (chargedCount <= includedAddresses) return 0;
  let bytes = 0;
  for (const { host = "" } of status?.servers ?? []) {
    const addresses = status?.healthyRecords?.[host];
    if (!Array.isArray(addresses)) continue;
    for (const { length } of addresses.slice(includedAddresses, chargedCount))
      bytes += Math.min(Math.max(16, length + 3), addressJsonBytesMax);
  }
  return gslbFactor * bytes;
}
