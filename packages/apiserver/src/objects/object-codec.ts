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
import { resourceVersionOf } from "./resource-version.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Encodes an object for storage: in the storage version and without its `resourceVersion`. */
export function encodeStored(definition: ResourceDefinition, object: ApiObject): Uint8Array {
  const { apiVersion, view } = definition.stored;
  const stored = view?.apiVersion === object.apiVersion ? view.toStored(object) : object;
  const { resourceVersion: _, ...metadata } = stored.metadata;
  return encoder.encode(encodeJson({ ...stored, apiVersion, metadata }));
}

/** The cache limit, measured in encoded bytes. The decoded objects take several times as much memory. */
const decodedBytesMax = 32 * 1024 * 1024;

/**
 * Decodes stored objects into the requested API version through an LRU cache, so that watches and lists share one
 * decoded object per record and version.
 */
export class ObjectCodec {
  /** Keyed by the identity of the encoded value, least recently used first. */
  readonly #decoded = new Map<Uint8Array, Map<ServedResource["version"], ApiObject>>();
  #bytes = 0;

  decode(resource: ServedResource, record: StoredRecord): ApiObject {
    const { value } = record;
    const versions = this.#decoded.get(value);
    const object = versions?.get(resource.version) ?? decodeStored(resource, record);
    if (versions !== undefined) this.#decoded.delete(value);
    else this.#bytes += value.length;
    this.#decoded.set(
      value,
      (versions ?? new Map<ServedResource["version"], ApiObject>()).set(resource.version, object),
    );
    this.#evict();
    return object;
  }

  #evict(): void {
    for (const value of this.#decoded.keys()) {
      if (this.#bytes <= decodedBytesMax) return;
      this.#decoded.delete(value);
      this.#bytes -= value.length;
    }
  }
}

/** Applies the schema on each read, because the object may have been stored under another schema. */
function decodeStored(resource: ServedResource, record: StoredRecord): ApiObject {
  const { custom, rules, stored: form } = resource.definition;
  const { schema } = resource.version;
  const apiVersion = servedApiVersion(resource);
  const stored = decodeTrustedJson(decoder.decode(record.value)) as ApiObject;
  const {
    apiVersion: _,
    kind,
    metadata,
    ...fields
  } = form.view?.apiVersion === apiVersion ? form.view.fromStored(stored) : stored;
  const resourceVersion = resourceVersionOf(record.modRevision);
  const object: ApiObject = { apiVersion, kind, metadata: { ...metadata, resourceVersion }, ...fields };
  // A built-in object keeps the unknown fields that an older version accepted, until its next update.
  const defaulted = asObject(schema.applyDefaults(custom ? schema.prune(asJson(object)) : asJson(object)));
  return rules.defaults?.(defaulted) ?? defaulted;
}
