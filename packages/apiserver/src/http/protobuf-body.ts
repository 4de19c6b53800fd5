import { isUtf8 } from "node:buffer";
import { badRequest } from "@meridian/kube";
import { builtInKinds, MessageDecoder, readEnvelope, WireCursor } from "@meridian/kube/built-in";
import { collectionsMax, decodeJson, JsonTextError, tooManyCollections } from "../json/json-text.ts";

const depthMax = 100;

/**
 * Decodes a protobuf body to the value of the JSON that a Go client would send for the same object. Returns `undefined`
 * if it is not of a built-in kind.
 *
 * @throws StatusError 400.
 */
export function decodeProtobufBody(body: Uint8Array): unknown {
  const cursor = new BodyCursor(Buffer.from(body.buffer, body.byteOffset, body.length));
  const { apiVersion, kind, contentType } = readEnvelope(cursor);
  if (contentType === "application/json") return cursor.json(cursor.text(cursor.end));
  // Clients send DeleteOptions in the API version of the resource.
  const message =
    kind === "DeleteOptions"
      ? builtInKinds.message("meta/v1.DeleteOptions")
      : builtInKinds.ofKind(apiVersion, kind);
  if (message === undefined) return undefined;
  const decoder = new MessageDecoder(depthMax, () => {
    if (--cursor.budget.left < 0) throw cursor.broken(tooManyCollections);
  });
  return { apiVersion, kind, ...decoder.decode(message, cursor).value };
}

/** Applies the rules for JSON bodies: valid UTF-8, exact 64-bit integers, and no field named `__proto__`. */
class BodyCursor extends WireCursor<Buffer> {
  /** Messages and embedded JSON count toward the same limit. */
  readonly budget = { left: collectionsMax };

  override text(end: number): string {
    const start = this.at;
    const text = super.text(end);
    if (text.includes("\ufffd") && !isUtf8(this.bytes.subarray(start, end))) {
      throw this.broken("a string is not valid UTF-8");
    }
    return text;
  }

  override key(end: number): string {
    const key = this.text(end);
    if (key === "__proto__") throw this.broken('the field name "__proto__" is not supported');
    return key;
  }

  override int64(): number | bigint {
    const start = this.at;
    const rounded = this.integer();
    if (Number.isSafeInteger(rounded)) return rounded;
    const groups = this.bytes.subarray(start, this.at);
    return BigInt.asIntN(
      64,
      groups.reduceRight((value, byte) => (value << 7n) | BigInt(byte & 0x7f), 0n),
    );
  }

  override json(text: string): unknown {
    try {
      return decodeJson(text, this.budget).value;
    } catch (error) {
      throw error instanceof JsonTextError ? this.broken(error.message) : error;
    }
  }

  override broken(why: string): Error {
    return badRequest(`the object provided is unrecognized: ${super.broken(why).message}`);
  }
}
