import { objectKey, type KubeObject } from "@meridian/kube";
import { ControllerError } from "../controller-error.ts";

/** A resource version, stored as a number if it is a safe decimal integer to save memory. `""` means no version. */
export type CompactVersion = number | string;

/** The byte range of an encoded object. */
export interface ObjectSpan {
  /** The buffer that holds the bytes. */
  readonly octets: Buffer;
  readonly start: number;
  /** One past the last byte. */
  readonly end: number;
}

export interface JsonSpan extends ObjectSpan {
  /** Whether all its bytes are ASCII. */
  readonly ascii: boolean;
}

/** Decodes objects of one serialization format. */
export interface ObjectFormat {
  /**
   * Decodes the object in the given byte range to its JSON representation.
   *
   * @throws ControllerError `MalformedResponse`
   */
  decode(bytes: Buffer, start: number, end: number): unknown;
  /**
   * Removes `metadata.managedFields` without decoding. The result is valid until the next call. Returns `undefined` if
   * the encoding is unusual and the object must be decoded instead. Absent for JSON, which the informer handles itself.
   */
  readonly withoutManagedFields?: (reading: ObjectReading) => ObjectReading | undefined;
}

/**
 * An undecoded object with its key, UID and resource version. The bytes are valid only until the callback that receives
 * it returns, so copy them to keep them.
 */
export interface ObjectReading extends ObjectSpan {
  readonly format: ObjectFormat;
  /** `namespace/name`, or `name`. */
  readonly key: string;
  readonly version: CompactVersion;
  /** The byte range of the UID in `octets`. Empty if the object has no UID. */
  readonly uidStart: number;
  readonly uidEnd: number;
  /** The deeply frozen object, if the watch has decoded it already. See `InformerOptions.decodeAhead`. */
  readonly decoded?: unknown;
}

/**
 * Encodes a decoded object as JSON and returns it as an `ObjectReading`.
 *
 * @throws ControllerError `MalformedResponse` if it is not a Kubernetes object
 */
export function readingOf(value: unknown): ObjectReading {
  const { metadata } = (value ?? {}) as Partial<KubeObject>;
  if (typeof metadata !== "object" || metadata === null || typeof metadata.name !== "string") {
    throw new ControllerError("MalformedResponse", "an object in the response has no metadata.name");
  }
  const { uid, resourceVersion = "" } = metadata;
  const text = JSON.stringify(value);
  const bytes = Buffer.from(text);
  const quoted = typeof uid === "string" ? JSON.stringify(uid) : "";
  const uidStart = quoted.length > 2 ? bytes.indexOf(quoted, 0, "utf8") + 1 : 0;
  return {
    octets: bytes,
    start: 0,
    end: bytes.length,
    format: jsonFormat(bytes.length === text.length),
    key: objectKey(metadata),
    version: compactVersion(resourceVersion),
    uidStart,
    uidEnd: quoted.length > 2 ? uidStart + Buffer.byteLength(quoted) - 2 : 0,
  };
}

/** Converts a resource version to a number if that is lossless. */
export function compactVersion(version: string): CompactVersion {
  return /^[1-9][0-9]{0,15}$/.test(version) && Number(version) <= Number.MAX_SAFE_INTEGER
    ? Number(version)
    : version;
}

/** The JSON format. Decoding is faster if the bytes are known to be ASCII. */
export function jsonFormat(ascii: boolean): ObjectFormat {
  return ascii ? asciiJson : utf8Json;
}

const asciiJson: ObjectFormat = {
  decode: (bytes, start, end) => parseJson(bytes.toString("latin1", start, end)),
};
const utf8Json: ObjectFormat = {
  decode: (bytes, start, end) => parseJson(bytes.toString("utf8", start, end)),
};

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    const message = `an object of ${text.length} characters is not valid JSON`;
    throw new ControllerError("MalformedResponse", message, { cause });
  }
}
