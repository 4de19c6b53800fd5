import { formatMicroTime, formatTime, parseApiVersion } from "@meridian/kube";
import { decodeJson } from "../json/json-text.ts";
import { type MessageField, messageOfKind, messageSchema } from "./message-schema.ts";
import { readFields, WireError, type WireValue } from "./wire-reader.ts";

/** The magic number that starts the Kubernetes protobuf envelope. */
const magic = [0x6b, 0x38, 0x73, 0x00];
const depthMax = 100;

/** Thrown for a kind that has no protobuf schema here. The client can send JSON instead. */
export class UnknownMessageError extends Error {
  override readonly name = "UnknownMessageError";
}

/**
 * Decodes a protobuf object of a built-in kind to the same value as the equivalent JSON.
 *
 * @throws WireError, UnknownMessageError, JsonTextError
 */
export function decodeProtobufObject(body: Uint8Array): unknown {
  if (!magic.every((byte, index) => body[index] === byte))
    throw new WireError("the body does not start with the Kubernetes protobuf prefix k8s\\x00");
  const envelope = readEnvelope(body.subarray(magic.length));
  if (envelope.contentType === "application/json") return decodeJson(utf8(envelope.raw)).value;
  const { apiVersion, kind } = envelope;
  const { group } = parseApiVersion(apiVersion);
  const message = decodeMessage(envelope.raw, messageOfKind({ group, kind }), 0);
  return { ...(apiVersion !== "" && { apiVersion }), ...(kind !== "" && { kind }), ...message };
}

/** Reads the `runtime.Unknown` envelope: the type metadata and the encoded object. */
function readEnvelope(bytes: Uint8Array): {
  readonly apiVersion: string;
  readonly kind: string;
  readonly raw: Uint8Array;
  readonly contentType: string;
} {
  const envelope = { apiVersion: "", kind: "", raw: new Uint8Array(), contentType: "" };
  for (const [number, value] of readFields(bytes)) {
    if (value.kind !== "bytes") continue;
    if (number === 1) {
      for (const [part, text] of readFields(value.bytes)) {
        if (text.kind !== "bytes") continue;
        if (part === 1) envelope.apiVersion = utf8(text.bytes);
        if (part === 2) envelope.kind = utf8(text.bytes);
      }
    }
    if (number === 2) envelope.raw = value.bytes as Uint8Array<ArrayBuffer>;
    if (number === 4) envelope.contentType = utf8(value.bytes);
  }
  return envelope;
}

function decodeMessage(bytes: Uint8Array, name: string, depth: number): Record<string, unknown> {
  if (depth > depthMax) throw new WireError(`the message is nested deeper than ${depthMax} levels`);
  const schema = messageSchema(name);
  if (schema === undefined) throw new UnknownMessageError(`protobuf is not supported for ${name}: send JSON`);
  const result: Record<string, unknown> = {};
  for (const [number, value] of readFields(bytes)) {
    const field = schema.get(number);
    if (field !== undefined) addField(result, field, { value, depth });
  }
  return result;
}

function addField(
  result: Record<string, unknown>,
  field: MessageField,
  read: { readonly value: WireValue; readonly depth: number },
): void {
  const { name } = field;
  if (field.inline) {
    Object.assign(result, decodeMessage(bytesOf(read.value), field.type, read.depth + 1));
    return;
  }
  switch (field.shape) {
    case "list": {
      const list = (result[name] as unknown[] | undefined) ?? [];
      list.push(decodeValue(field.type, read));
      result[name] = list;
      return;
    }
    case "map": {
      const { key, content } = decodeEntry(field.type, read);
      result[name] = { ...(result[name] as Record<string, unknown> | undefined), [key]: content };
      return;
    }
    case "one": {
      const value = decodeValue(field.type, read);
      // Go always encodes non-pointer fields, so their zero value means unset.
      if (value === undefined || (!field.isPointer && isZero(value))) return;
      result[name] = value;
    }
  }
}

function decodeEntry(
  type: string,
  read: { readonly value: WireValue; readonly depth: number },
): { readonly key: string; readonly content: unknown } {
  let key = "";
  let content: unknown = type === "s" || type === "y" ? "" : undefined;
  for (const [number, value] of readFields(bytesOf(read.value))) {
    if (number === 1) key = utf8(bytesOf(value));
    if (number === 2) content = decodeValue(type, { value, depth: read.depth + 1 });
  }
  if (key === "__proto__") throw new WireError('the field name "__proto__" is not supported');
  return { key, content };
}

function decodeValue(
  type: string,
  { depth, value }: { readonly value: WireValue; readonly depth: number },
): unknown {
  switch (type) {
    case "s":
      return utf8(bytesOf(value));
    case "y":
      return Buffer.from(bytesOf(value)).toString("base64");
    case "b":
      return varintOf(value) !== 0n;
    case "i":
      return integer(varintOf(value));
    case "d":
      return numberOf(value);
    case "strings":
      return [...readFields(bytesOf(value))].map(([, item]) => utf8(bytesOf(item)));
    case "Quantity":
      return [...readFields(bytesOf(value))].map(([, text]) => utf8(bytesOf(text)))[0] ?? "0";
    case "Time":
      return decodeTime(bytesOf(value), (ms) => formatTime(ms));
    case "MicroTime":
      return decodeTime(bytesOf(value), (ms) => formatMicroTime(ms));
    case "IntOrString":
      return decodeIntOrString(bytesOf(value));
    case "Raw": {
      const raw = [...readFields(bytesOf(value))].find(([number]) => number === 1)?.[1];
      return raw === undefined ? undefined : decodeJson(utf8(bytesOf(raw))).value;
    }
    default: {
      const message = decodeMessage(bytesOf(value), type, depth + 1);
      const choices = choicesOf.get(type);
      return choices === undefined
        ? message
        : choices.map((name) => message[name]).find((choice) => choice !== undefined);
    }
  }
}

/** Union messages, which decode to the first of these fields that is set. */
const choicesOf = new Map<string, readonly string[]>([
  ["SchemaOrSchemas", ["schema", "schemas"]],
  ["SchemaOrFlag", ["schema", "flag"]],
  ["SchemaOrNames", ["schema", "names"]],
]);

/** Decodes seconds and nanoseconds. An empty message is the zero time, which means unset. */
function decodeTime(bytes: Uint8Array, format: (ms: number) => string): string | undefined {
  let seconds: bigint | undefined;
  let nanos = 0n;
  for (const [number, value] of readFields(bytes)) {
    if (number === 1) seconds = BigInt.asIntN(64, varintOf(value));
    if (number === 2) nanos = BigInt.asIntN(32, varintOf(value));
  }
  if (seconds === undefined) return undefined;
  const ms = Number(seconds) * 1_000 + Number(nanos) / 1_000_000;
  if (Math.abs(ms) > 8_640_000_000_000_000) throw new WireError("timestamp is out of range");
  return format(ms);
}

function decodeIntOrString(bytes: Uint8Array): number | string {
  let isText = false;
  let int = 0;
  let text = "";
  for (const [number, value] of readFields(bytes)) {
    if (number === 1) isText = varintOf(value) === 1n;
    if (number === 2) int = Number(BigInt.asIntN(32, varintOf(value)));
    if (number === 3) text = utf8(bytesOf(value));
  }
  return isText ? text : int;
}

function integer(value: bigint): number | bigint {
  const signed = BigInt.asIntN(64, value);
  const number = Number(signed);
  return Number.isSafeInteger(number) ? number : signed;
}

function numberOf(value: WireValue): number {
  if (value.kind !== "fixed64") throw new WireError("wrong wire type: expected a 64-bit field");
  const { buffer, byteOffset } = value.bytes;
  return new DataView(buffer, byteOffset, 8).getFloat64(0, true);
}

function bytesOf(value: WireValue): Uint8Array {
  if (value.kind !== "bytes") throw new WireError("wrong wire type: expected a length-delimited field");
  return value.bytes;
}

function varintOf(value: WireValue): bigint {
  if (value.kind !== "varint") throw new WireError("wrong wire type: expected a varint");
  return value.value;
}

const decoder = new TextDecoder("utf-8", { fatal: true });

function utf8(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch (error) {
    throw new WireError("string field is not valid UTF-8", { cause: error });
  }
}

function isZero(value: unknown): boolean {
  return value === "" || value === 0 || value === false;
}
