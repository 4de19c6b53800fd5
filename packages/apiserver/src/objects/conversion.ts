/** Converts custom resources between API versions with their CRD's webhook. Nothing is cached. */
import { decodeTrustedJson, encodeJson } from "../json/json-text.ts";
import {
  type ApiObject,
  asObject,
  type ResourceDefinition,
  type ServedResource,
  servedApiVersion,
  storedResource,
} from "../resource/definition.ts";
import type { StorageEvent, StoredRecord } from "../storage/storage.ts";
import { resourceVersionOf } from "./resource-version.ts";
import { prunedAndDefaulted } from "./schema-defaults.ts";

/** The stored size of the objects in one call, unless one object is larger. A call holds several copies of them. */
const batchBytesMax = 512 * 1024;

/** Returns the records with their values in the resource's version. @throws StatusError 429, 500. */
export async function convertRecords(
  resource: ServedResource,
  records: readonly StoredRecord[],
): Promise<readonly StoredRecord[]> {
  const batches: StoredRecord[][] = [];
  let bytes = Infinity;
  for (const record of records) {
    if (bytes + record.value.length > batchBytesMax) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)!.push(record);
    bytes += record.value.length;
  }
  return (await Array.fromAsync(batches, (batch) => convertBatch(resource, batch))).flat();
}

async function convertBatch(
  resource: ServedResource,
  records: readonly StoredRecord[],
): Promise<readonly StoredRecord[]> {
  const { definition } = resource;
  const apiVersion = servedApiVersion(resource);
  // Reads in the stored version never wait for the webhook.
  if (definition.convert === undefined || records.every((record) => parse(record).apiVersion === apiVersion))
    return records;
  const foreign = new Set<StoredRecord>();
  const load = (): ApiObject[] =>
    records.flatMap((record) => {
      const stored = parse(record);
      if (stored.apiVersion === apiVersion) return [];
      foreign.add(record);
      const metadata = { ...stored.metadata, resourceVersion: resourceVersionOf(record.modRevision) };
      return [normalized(definition, { ...stored, metadata })];
    });
  const storedBytes = records.reduce((sum, { value }) => sum + value.length, 0);
  const converted = (await definition.convert(load, apiVersion, storedBytes)).values();
  return records.map((record) =>
    foreign.has(record) ? { ...record, value: Buffer.from(encodeJson(converted.next().value)) } : record,
  );
}

/** Converts the records of a batch of events. @throws StatusError 429, 500. */
export async function convertEvents(
  resource: ServedResource,
  events: readonly StorageEvent[],
): Promise<readonly StorageEvent[]> {
  const all = events.flatMap((event) =>
    [event.type === "put" ? event.record : [], event.previous ?? []].flat(),
  );
  const records = [...new Set(all)];
  const converted = await convertRecords(resource, records);
  const byRecord = new Map(records.map((record, index) => [record, converted[index] ?? record]));
  const of = (record: StoredRecord): StoredRecord => byRecord.get(record) ?? record;
  return events.map((event) =>
    event.type === "put"
      ? { ...event, record: of(event.record), previous: event.previous && of(event.previous) }
      : { ...event, previous: of(event.previous) },
  );
}

/** Converts one object to the resource's version. @throws StatusError 429, 500. */
export async function convertObject(to: ServedResource, object: ApiObject): Promise<ApiObject> {
  const { definition } = to;
  const apiVersion = servedApiVersion(to);
  if (object.apiVersion === apiVersion) return object;
  const [converted = { ...object, apiVersion }] =
    (await definition.convert?.(() => [object], apiVersion)) ?? [];
  return normalized(definition, converted);
}

/**
 * Returns the object to store, and what a read of it will return. Both conversions happen before the write, so a failing
 * webhook leaves nothing behind.
 */
export async function convertForWrite(
  resource: ServedResource,
  object: ApiObject,
): Promise<{ readonly stored: ApiObject; readonly served: ApiObject }> {
  const stored = await convertObject(storedResource(resource.definition), object);
  return { stored, served: await convertObject(resource, stored) };
}

/** Whether a custom resource is stored in another version than its CRD's storage version. */
export function needsMigration(definition: ResourceDefinition, record: StoredRecord): boolean {
  return (
    definition.custom &&
    definition.versions.length > 1 &&
    parse(record).apiVersion !== definition.stored.apiVersion
  );
}

function parse(record: StoredRecord): ApiObject {
  return asObject(decodeTrustedJson(new TextDecoder().decode(record.value)));
}

/** Prunes and defaults an object with the schema of its own version, if the CRD still has that version. */
function normalized(definition: ResourceDefinition, object: ApiObject): ApiObject {
  const schema = definition.versions.find(
    ({ name }) => object.apiVersion === `${definition.group}/${name}`,
  )?.schema;
  return schema === undefined ? object : prunedAndDefaulted(schema, object);
}
