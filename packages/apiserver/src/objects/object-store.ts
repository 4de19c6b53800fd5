import {
  type ApiObject,
  type ResourceDefinition,
  type ServedResource,
  servedApiVersion,
} from "../resource/definition.ts";
import { checkValueSize } from "../storage/revision-store.ts";
import type {
  ListOptions,
  ListResult,
  Revision,
  Storage,
  StoredRecord,
  WriteResult,
} from "../storage/storage.ts";
import { convertForWrite, convertObject, convertRecords } from "./conversion.ts";
import { encodeStored, type ObjectCodec } from "./object-codec.ts";
import type { ObjectJson } from "./object-json.ts";
import { resourceVersionOf } from "./resource-version.ts";

export interface ObjectRef {
  readonly namespace?: string | undefined;
  readonly name: string;
}

/** An object with its storage record, whose revision is needed for conditional writes. */
export interface StoredObject {
  readonly object: ApiObject;
  readonly record: StoredRecord;
}

/** Called with the revision of each successful write. */
export type WriteListener = (revision: Revision) => void;

const ignoreWrite: WriteListener = () => {};

/** The JSON of the objects that writes have returned, so that a response need not encode them again. */
export const writtenJson: WeakMap<ApiObject, { readonly json: ObjectJson; readonly revision: Revision }> =
  new WeakMap();

/** The prefix of all storage keys. */
export const rootKey = "/registry/";

/** Stores API objects in the key-value storage: builds keys, encodes and decodes values, and writes conditionally. */
export class ObjectStore {
  readonly storage: Storage;
  readonly #codec: ObjectCodec;
  readonly #onWrite: WriteListener;

  constructor(storage: Storage, codec: ObjectCodec, onWrite: WriteListener = ignoreWrite) {
    this.storage = storage;
    this.#codec = codec;
    this.#onWrite = onWrite;
  }

  /** Returns a view of this store that calls `onWrite` after each write made through it. */
  withWriteListener(onWrite: WriteListener): ObjectStore {
    return new ObjectStore(this.storage, this.#codec, onWrite);
  }

  /** Does not call a conversion webhook, so with one only the metadata is reliable unless the record was converted. */
  decode(resource: ServedResource, record: StoredRecord): ApiObject {
    return this.#codec.decode(resource, record);
  }

  /** Like `decode`, but returns the JSON, which usually needs no decoding. */
  json(resource: ServedResource, record: StoredRecord): ObjectJson {
    return this.#codec.json(resource, record);
  }

  async read(resource: ServedResource, ref: ObjectRef): Promise<StoredObject | undefined> {
    const record = await this.storage.get(objectKeyOf(resource.definition, ref));
    if (record === undefined) return undefined;
    const [converted = record] = resource.definition.convert ? await convertRecords(resource, [record]) : [];
    return { object: this.decode(resource, converted), record };
  }

  /** Returns the record, converted if the resource has a conversion webhook. */
  async readRecord(resource: ServedResource, ref: ObjectRef): Promise<StoredRecord | undefined> {
    const record = await this.storage.get(objectKeyOf(resource.definition, ref));
    return record && resource.definition.convert ? (await convertRecords(resource, [record]))[0] : record;
  }

  /** Converts an object to another version or group that serves the same stored objects. */
  async convert(
    object: ApiObject,
    { from, to }: { readonly from: ServedResource; readonly to: ServedResource },
  ): Promise<ApiObject> {
    if (to.definition.custom) return convertObject(to, object);
    const revision = this.storage.revision();
    const value = encodeStored(from.definition, object);
    const converted = this.decode(to, { key: "", value, modRevision: revision, createRevision: revision });
    const { resourceVersion: _, ...metadata } = converted.metadata;
    const { resourceVersion } = object.metadata;
    return {
      ...converted,
      metadata: { ...metadata, ...(resourceVersion !== undefined && { resourceVersion }) },
    };
  }

  /** Returns the stored object, or `undefined` if the name is taken. */
  create(resource: ServedResource, object: ApiObject): Promise<ApiObject | undefined> {
    return this.#write(resource, object, (key, value) => this.storage.create(key, value));
  }

  /** Returns the stored object, or `undefined` if it has changed since `old` was read. */
  update(resource: ServedResource, object: ApiObject, old: StoredObject): Promise<ApiObject | undefined> {
    this.#codec.evict(old.record.value);
    return this.#write(resource, object, (key, value) =>
      this.storage.update(key, value, old.record.modRevision),
    );
  }

  /** Stands in for the write of a dry run, and returns the object. @throws StorageError `TooLarge`. */
  async dryRun(resource: ServedResource, object: ApiObject): Promise<ApiObject> {
    const forms = resource.definition.convert && (await convertForWrite(resource, object));
    const { value } = this.#encode(resource, forms?.stored ?? object);
    checkValueSize(objectKeyOf(resource.definition, refOf(object)), value);
    return object;
  }

  #encode(resource: ServedResource, object: ApiObject): { value: Uint8Array; json: ObjectJson | undefined } {
    const { definition } = resource;
    const isStorageVersion = servedApiVersion(resource) === definition.stored.apiVersion;
    const json = isStorageVersion ? this.#codec.encode(resource, object) : undefined;
    return { value: json?.bytes ?? encodeStored(definition, object), json };
  }

  async #write(
    resource: ServedResource,
    object: ApiObject,
    store: (key: string, value: Uint8Array) => Promise<WriteResult>,
  ): Promise<ApiObject | undefined> {
    const { definition } = resource;
    const key = objectKeyOf(definition, refOf(object));
    const forms = definition.convert && (await convertForWrite(resource, object));
    const { value, json } = this.#encode(resource, forms?.stored ?? object);
    const written = await store(key, value);
    if (written.outcome !== "written") return undefined;
    this.#onWrite(written.revision);
    const result = withRevision(forms?.served ?? object, written.revision);
    if (json === undefined) return result;
    writtenJson.set(result, { json, revision: written.revision });
    // With etcd, the cache holds the bytes that came back through the watch.
    const record = this.storage.sync && (await this.storage.get(key));
    if (record?.modRevision === written.revision)
      this.#codec.remember(resource, record.value, { ...json, bytes: record.value });
    return result;
  }

  /** Deletes the object. Returns false if it has changed since it was read. */
  async remove(resource: ServedResource, stored: StoredObject): Promise<boolean> {
    const key = objectKeyOf(resource.definition, refOf(stored.object));
    this.#codec.evict(stored.record.value);
    const written = await this.storage.delete(key, stored.record.modRevision);
    if (written.outcome !== "written") return false;
    this.#onWrite(written.revision);
    return true;
  }

  /**
   * Returns all objects of a resource, or those in one namespace, in key order. They are decoded one at a time, because
   * together they may not fit the memory.
   */
  async all(resource: ServedResource, namespace?: string): Promise<IteratorObject<ApiObject>> {
    const prefix = collectionPrefix(resource.definition, namespace);
    const { records } = await this.listRecords(resource, { prefix });
    return records.values().map((record) => this.decode(resource, record));
  }

  /** Returns the records, converted if the resource has a conversion webhook. */
  async listRecords(resource: ServedResource, options: ListOptions): Promise<ListResult> {
    const result = await this.storage.list(options);
    if (resource.definition.convert === undefined) return result;
    return { ...result, records: await convertRecords(resource, result.records) };
  }
}

/** Returns the key prefix of a resource, optionally limited to one namespace. */
export function collectionPrefix(definition: ResourceDefinition, namespace?: string): string {
  const base = `${rootKey}${definition.stored.folder}/`;
  return namespace === undefined ? base : `${base}${namespace}/`;
}

export function objectKeyOf(definition: ResourceDefinition, ref: ObjectRef): string {
  return `${collectionPrefix(definition, definition.namespaced ? (ref.namespace ?? "") : undefined)}${ref.name}`;
}

export function refOf(object: ApiObject): ObjectRef {
  const { name = "", namespace } = object.metadata;
  return { name, namespace };
}

export function withRevision(object: ApiObject, revision: Revision): ApiObject {
  return { ...object, metadata: { ...object.metadata, resourceVersion: resourceVersionOf(revision) } };
}
