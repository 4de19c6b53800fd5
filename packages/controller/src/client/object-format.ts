import { ControllerError } from "../controller-error.ts";
import type { ObjectReading } from "./object-reading.ts";

/** Decodes objects of one serialization format. */
export interface ObjectFormat {
  /**
   * Decodes the object in the given byte range to its JSON representation.
   *
   * @throws ControllerError `MalformedResponse`
   */
  decode(octets: Buffer, start: number, end: number): unknown;
  /**
   * Removes `metadata.managedFields` without decoding. The result is valid until the next call. Returns `undefined` if
   * the encoding is unusual and the object must be decoded instead. Absent for JSON, which the informer handles itself.
   */
  readonly withoutManagedFields?: (reading: ObjectReading) => ObjectReading | undefined;
}

/** The JSON format. Decoding is faster if the bytes are known to be ASCII. */
export function jsonFormat(ascii: boolean): ObjectFormat {
  return ascii ? asciiJson : utf8Json;
}

const asciiJson: ObjectFormat = {
  decode: (octets, start, end) => parseJson(octets.toString("latin1", start, end)),
};
const utf8Json: ObjectFormat = {
  decode: (octets, start, end) => parseJson(octets.toString("utf8", start, end)),
};

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    const message = `an object of ${text.length} characters is not valid JSON`;
    throw new ControllerError("MalformedResponse", message, { cause });
  }
}
