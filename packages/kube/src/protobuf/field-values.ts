import type { ScalarType } from "../built-in/description.ts";
import { wireTypes, type WireCursor } from "./wire-cursor.ts";

/** Reads the value after a tag and returns its JSON representation. */
export type ValueReader = (cursor: WireCursor) => unknown;

interface ScalarReader {
  readonly wireType: number;
  readonly read: ValueReader;
  /** The JSON value of a field that is absent on the wire. */
  readonly absent: unknown;
}

/** Readers by schema type name, for scalars and for messages that have a custom JSON form. */
export const scalarReaders: Readonly<Record<ScalarType, ScalarReader>> = {
  string: delimited((cursor) => cursor.text(cursor.delimited()), ""),
  int32: { wireType: wireTypes.varint, read: (cursor) => cursor.integer(), absent: 0 },
  int64: { wireType: wireTypes.varint, read: (cursor) => cursor.int64(), absent: 0 },
  double: { wireType: wireTypes.fixed64, read: readDouble, absent: 0 },
  bool: { wireType: wireTypes.varint, read: (cursor) => cursor.integer() !== 0, absent: false },
  bytes: delimited(readBase64, null),
  Time: delimited((cursor) => cursor.within(readTime), null),
  MicroTime: delimited((cursor) => cursor.within(readMicroTime), null),
  Quantity: delimited((cursor) => cursor.within(readWrappedText) || "0", "0"),
  IntOrString: delimited((cursor) => cursor.within(readIntOrString), 0),
  Json: delimited((cursor) => cursor.within(readJson), null),
  Strings: delimited((cursor) => cursor.within(readStrings), null),
};

function delimited(read: ValueReader, absent: unknown): ScalarReader {
  return { wireType: wireTypes.delimited, read, absent };
}

function readDouble(cursor: WireCursor): number {
  const value = cursor.double();
  if (!Number.isFinite(value)) throw cursor.broken(`JSON has no number ${value}`);
  return value;
}

function readBase64(cursor: WireCursor): string {
  const end = cursor.delimited();
  const text = cursor.bytes.toString("base64", cursor.at, end);
  cursor.at = end;
  return text;
}

/** Reads a `metav1.Time`, which has second precision. The zero time is an empty message, and null in JSON. */
function readTime(cursor: WireCursor): string | null {
  const instant = readInstant(cursor);
  return instant === undefined ? null : `${secondsText(cursor, instant.seconds)}Z`;
}

/** Reads a `metav1.MicroTime`, which has six decimal places. */
function readMicroTime(cursor: WireCursor): string | null {
  const instant = readInstant(cursor);
  if (instant === undefined) return null;
  const micros = String(Math.floor(instant.nanos / 1000)).padStart(6, "0");
  return `${secondsText(cursor, instant.seconds)}.${micros}Z`;
}

function readInstant(cursor: WireCursor): { readonly seconds: number; readonly nanos: number } | undefined {
  if (cursor.at === cursor.end) return undefined;
  let seconds = 0;
  let nanos = 0;
  while (cursor.at < cursor.end) {
    const tag = cursor.size();
    if (tag === 0x08) seconds = cursor.integer();
    else if (tag === 0x10) nanos = cursor.integer();
    else cursor.skip(tag);
  }
  return { seconds, nanos };
}

/** Caches the last formatted time, since an object's timestamps are often equal. */
let lastText: { readonly seconds: number; readonly text: string } = { seconds: Number.NaN, text: "" };

/** `2026-01-01T00:00:00` */
function secondsText(cursor: WireCursor, seconds: number): string {
  if (lastText.seconds === seconds) return lastText.text;
  const time = new Date(seconds * 1000);
  if (Number.isNaN(time.getTime())) throw cursor.broken(`timestamp ${seconds} is out of range`);
  lastText = { seconds, text: time.toISOString().slice(0, -5) };
  return lastText.text;
}

/** Reads a message that wraps one string. */
function readWrappedText(cursor: WireCursor): string {
  let text = "";
  while (cursor.at < cursor.end) {
    const tag = cursor.size();
    if (tag === 0x0a) text = cursor.text(cursor.delimited());
    else cursor.skip(tag);
  }
  return text;
}

function readIntOrString(cursor: WireCursor): number | string {
  let isText = false;
  let number = 0;
  let text = "";
  while (cursor.at < cursor.end) {
    const tag = cursor.size();
    if (tag === 0x08) isText = cursor.integer() === 1;
    else if (tag === 0x10) number = cursor.integer();
    else if (tag === 0x1a) text = cursor.text(cursor.delimited());
    else cursor.skip(tag);
  }
  return isText ? text : number;
}

/** Reads embedded JSON, such as `FieldsV1` or a `RawExtension`. */
function readJson(cursor: WireCursor): unknown {
  const text = readWrappedText(cursor);
  return text === "" ? null : cursor.json(text);
}

/** Reads a string list that is wrapped in a message because it is a map value. */
function readStrings(cursor: WireCursor): readonly string[] | null {
  const texts: string[] = [];
  while (cursor.at < cursor.end) {
    const tag = cursor.size();
    if (tag === 0x0a) texts.push(cursor.text(cursor.delimited()));
    else cursor.skip(tag);
  }
  return texts.length === 0 ? null : texts;
}
