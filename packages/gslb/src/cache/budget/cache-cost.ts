import { objectKey, type EndpointSlice, type KubeObject } from "@meridian/kube";
import { serviceKeyOf } from "../cache-transforms.ts";
import { exposureIndexBytes } from "../exposure-index.ts";
import { labelIndexBytes } from "../label-index.ts";
import { lookupBytes } from "../../references/addresses/exposed-addresses.ts";
import { referenceTarget } from "../../references/reference-target.ts";
import type { Gslb } from "../../resources/gslb.ts";
import { servedBytes } from "../../resources/record-cost.ts";
import type { CacheDemand, ServedGslb } from "./allocate-cache.ts";

/** The keys, indexes and bookkeeping of any cached object. */
const entryBytes = 600;
/** A Gslb's plan keeps it decoded. */
const gslbFactor = 3;
/** The plan and status of a Gslb that serves nothing. The record budget counts those of the others. */
const idleGslbBytes = 12_000;
/** V8 stores a numeric key in an array with gaps, which costs as much as this many values. */
const numericKeyValues = 8;
const codeOf = (character: string): number => character.charCodeAt(0);
const [comma, brace, colon, quote] = [codeOf(","), codeOf("{"), codeOf(":"), codeOf('"')];
const [zero, nine] = [codeOf("0"), codeOf("9")];

/** Estimates the memory of an object in an informer cache. */
export function cacheDemandOf(object: KubeObject, json: Uint8Array, kind: string): CacheDemand {
  const key = objectKey(object.metadata);
  const demand = {
    kind,
    key,
    since: Date.parse(object.metadata.creationTimestamp ?? "") || 0,
    bytes:
      entryBytes + jsonBytes(json) + labelIndexBytes(object) + indexBytes(object, kind) + lookupBytes(object),
    usedAs: (kind === "EndpointSlice" && serviceKeyOf(object as EndpointSlice)?.[0]) || key,
    served: undefined,
  };
  if (kind !== "Gslb") return demand;
  const served = servedBy(object);
  return { ...demand, served, bytes: gslbFactor * demand.bytes + (served === undefined ? idleGslbBytes : 0) };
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
function jsonBytes(json: Uint8Array): number {
  let values = 0;
  for (let at = 0; at < json.length; at++)
    if (json[at] === comma || json[at] === brace) values++;
    else if (json[at] === colon && followsNumericKey(json, at)) values += numericKeyValues;
  return Math.max(json.length, 16 * values);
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
  const services = new Set(servers.flatMap((server) => server.services ?? []).map(objectKey));
  const target = referenceTarget(gslb);
  const referenced = "key" in target ? [target.key] : [];
  const proxies = gslb.status?.proxies?.map(({ service }) => service) ?? [];
  return {
    uses: [...new Set([objectKey(gslb.metadata), ...referenced, ...services, ...proxies])],
    creditBytes: creditBytes(servers.length + services.size),
    heldBytes: servedBytes(gslb),
    heldHosts: servers.length,
  };
}

function creditBytes(hostsAndServices: number): number {
  return 16_000 + 2_000 * hostsAndServices;
}
