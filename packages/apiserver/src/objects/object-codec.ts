import type { ObjectMeta } from "@meridian/kube";
import {
  type ApiObject,
  type ResourceDefinition,
  type ServedResource,
  asJson,
  asObject,
  servedApiVersion,
} from "../resource/definition.ts";
import { decodeTrustedJson, encodeJson } from "../json/json-text.ts";
import type { StoredRecord } from "../storage/storage.ts";
import { DecodeCache } from "./decode-cache.ts";
import { type ObjectJson, objectJsonOf } from "./object-json.ts";
import { resourceVersionOf } from "./resource-version.ts";
import { prunedAndDefaulted } from "./schema-defaults.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Encodes an object for storage: in the storage version and without its `resourceVersion`. */
export function encodeStored(definition: ResourceDefinition, object: ApiObject): Uint8Array {
  const { apiVersion, view } = definition.stored;
  const stored = view?.apiVersion === object.apiVersion ? view.toStored(object) : object;
  const { resourceVersion: _, ...metadata } = stored.metadata;
  return encoder.encode(encodeJson({ ...stored, apiVersion, metadata }));
}

/** Reads only a record's metadata, without its `resourceVersion`. It is the same in every API version. */
export function storedMetadata(record: StoredRecord): ObjectMeta {
  return (JSON.parse(decoder.decode(record.value)) as ApiObject).metadata;
}

type Version = ServedResource["version"];

/** Converts stored values to objects or JSON in the requested API version. The caches are keyed by the value's identity. */
export class ObjectCodec {
  readonly #decoded: DecodeCache;
  /** An entry shares the stored bytes, unless the API version or new defaults make the JSON differ from them. */
  readonly #json = new WeakMap<Version, WeakMap<Uint8Array, ObjectJson>>();

  constructor(cacheBytesMax?: number) {
    this.#decoded = new DecodeCache(cacheBytesMax);
  }

  decode(resource: ServedResource, record: StoredRecord): ApiObject {
    const { value } = record;
    let object = this.#decoded.get(value, resource.version);
    if (object !== undefined) return object;
    object = parseStored(resource, record);
    const hasDefaults = this.#json.get(resource.version)?.get(value)?.bytes === value;
    if (!hasDefaults) object = withDefaults(resource, object);
    this.#decoded.add(value, resource.version, object);
    return object;
  }

  json(resource: ServedResource, record: StoredRecord): ObjectJson {
    const { value } = record;
    const known = this.#json.get(resource.version)?.get(value);
    if (known !== undefined) return known;
    const object =
      this.#decoded.get(value, resource.version) ?? withDefaults(resource, parseStored(resource, record));
    const json = objectJsonOf(object);
    return this.remember(
      resource,
      value,
      Buffer.compare(json.bytes, value) === 0 ? { ...json, bytes: value } : json,
    );
  }

  /** Returns the JSON of an object that is written in its storage version. Its bytes are the value to store. */
  encode(resource: ServedResource, object: ApiObject): ObjectJson {
    const json = objectJsonOf(withDefaults(resource, object));
    return this.remember(resource, json.bytes, json);
  }

  /** Records the JSON of a stored value. */
  remember({ version }: ServedResource, value: Uint8Array, json: ObjectJson): ObjectJson {
    let ofVersion = this.#json.get(version);
    if (ofVersion === undefined) this.#json.set(version, (ofVersion = new WeakMap()));
    ofVersion.set(value, json);
    return json;
  }

  /** Drops the decoded objects of a value. */
  evict(value: Uint8Array): void {
    this.#decoded.evict(value);
  }
}

function parseStored(resource: ServedResource, record: StoredRecord): ApiObject {
  const { view } = resource.definition.stored;
  const apiVersion = servedApiVersion(resource);
  const stored = decodeTrustedJson(decoder.decode(record.value)) as ApiObject;
  const {
    apiVersion: _,
    kind,
    metadata,
    ...fields
  } = view?.apiVersion === apiVersion ? view.fromStored(stored) : stored;
  const resourceVersion = resourceVersionOf(record.modRevision);
  return {
    apiVersion,
    kind,
    metadata: { ...metadata, resourceVersion },
    ...fields,
  };
}

/** Applied on each read, because the object may have been stored under another schema. */
function withDefaults(resource: ServedResource, object: ApiObject): ApiObject {
  const { custom, rules } = resource.definition;
  const { schema } = resource.version;
  // A built-in object keeps the unknown fields that an older version accepted, until its next update.
  const defaulted = custom
    ? prunedAndDefaulted(schema, object)
    : asObject(schema.applyDefaults(asJson(object)));
  return rules.defaults?.(defaulted) ?? defaulted;
}
