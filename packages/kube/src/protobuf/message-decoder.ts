import type { MessageDescription } from "../built-in/description.ts";
import { type Json, setField } from "../json.ts";
import { type FieldLayout, layoutOf, type MessageLayout } from "./message-layout.ts";
import { wireTypes, type WireCursor } from "./wire-cursor.ts";

type Value = Record<string, unknown>;

/** The key tag and value field number of a map entry. */
const keyTag = 0x0a;
const valueNumber = 2;

/** Decodes protobuf messages to the JSON that Go would write for them. */
export class MessageDecoder {
  readonly #depthMax: number;
  readonly #onMessage: (() => void) | undefined;
  #depth = 0;
  /** The number of unknown fields in the current `decode` call. */
  #unknown = 0;

  /** `depthMax` limits the nesting of messages. `onMessage` is called for each nested one, and may throw to limit them. */
  constructor(depthMax: number = 1_000, onMessage?: () => void) {
    this.#depthMax = depthMax;
    this.#onMessage = onMessage;
  }

  /**
   * Decodes the message in the cursor's remaining range.
   *
   * @returns the value, and the number of fields at any depth that were dropped because they are not described
   * @throws the cursor's error if the message is malformed
   */
  decode(
    description: MessageDescription,
    cursor: WireCursor,
  ): { readonly value: Record<string, unknown>; readonly unknownFields: number } {
    this.#unknown = this.#depth = 0;
    const value: Value = {};
    this.#message(layoutOf(description), cursor, value);
    return { value, unknownFields: this.#unknown };
  }

  #message({ fields, always }: MessageLayout, cursor: WireCursor, value: Value): void {
    while (cursor.at < cursor.end) {
      const tag = cursor.size();
      const field = fields[tag >>> 3];
      if (field === undefined) {
        this.#unknown++;
        cursor.skip(tag);
      } else this.#field(field, tag, { cursor, value });
    }
    for (const field of always) this.#complete(field, value);
  }

  #field(
    field: FieldLayout,
    tag: number,
    { cursor, value }: { readonly cursor: WireCursor; readonly value: Value },
  ): void {
    const { name, shape } = field;
    if (shape === "map") {
      if ((tag & 7) !== wireTypes.delimited) throw wrongType(cursor, field);
      return this.#entry(field, cursor, (value[name] ??= {}) as Value);
    }
    if (shape === "list") {
      const list = (value[name] ??= []) as unknown[];
      if ((tag & 7) === field.wireType) list.push(this.#one(field, cursor));
      else if ((tag & 7) !== wireTypes.delimited) throw wrongType(cursor, field);
      // Repeated numbers may share one tag ("Packed Repeated Fields").
      else cursor.within(() => readPacked(field, cursor, list));
      return;
    }
    if ((tag & 7) !== field.wireType) throw wrongType(cursor, field);
    if (field.presence === "<") return this.#inline(field, cursor, value);
    const one = this.#one(field, cursor);
    if (field.presence !== "?" || !isEmpty(one)) value[name] = one;
  }

  #one(field: FieldLayout, cursor: WireCursor): unknown {
    if (field.read !== undefined) return field.read(cursor);
    this.#onMessage?.();
    const { typeMeta, union } = (field.message as MessageLayout).description;
    // An embedded object, such as a StatefulSet's claim template, has its type in JSON but not in protobuf.
    const value: Value = typeMeta === undefined ? {} : { ...typeMeta };
    this.#inline(field, cursor, value);
    return union ? unionValue(field.message as MessageLayout, value) : value;
  }

  /** Decodes a length-delimited message into `value`. */
  #inline({ message }: FieldLayout, cursor: WireCursor, value: Value): void {
    const outer = cursor.end;
    const end = cursor.delimited();
    cursor.end = end;
    if (++this.#depth > this.#depthMax) {
      throw cursor.broken(`the message is nested deeper than ${this.#depthMax} levels`);
    }
    this.#message(message as MessageLayout, cursor, value);
    this.#depth--;
    cursor.end = outer;
  }

  #entry(field: FieldLayout, cursor: WireCursor, map: Value): void {
    const outer = cursor.end;
    const end = cursor.delimited();
    cursor.end = end;
    let key = "";
    let value: unknown;
    while (cursor.at < end) {
      const tag = cursor.size();
      if (tag === keyTag) key = cursor.key(cursor.delimited());
      else if (tag >>> 3 === valueNumber && (tag & 7) === field.wireType) value = this.#one(field, cursor);
      else cursor.skip(tag);
    }
    cursor.end = outer;
    setField(map as Record<string, Json>, key, (value ?? this.#empty(field)) as Json);
  }

  /** Fills in a field that is absent on the wire but always present in JSON. */
  #complete(field: FieldLayout, value: Value): void {
    const { name, presence, message, shape } = field;
    if (presence === "<") {
      for (const inner of (message as MessageLayout).always) this.#complete(inner, value);
    } else if (value[name] === undefined) {
      value[name] = shape === "one" && presence === "=" ? this.#empty(field) : null;
    }
  }

  /** The zero value of a field. */
  #empty({ message, absent }: FieldLayout): unknown {
    if (message === undefined) return absent;
    this.#onMessage?.();
    const value: Value = { ...message.description.typeMeta };
    for (const field of message.always) this.#complete(field, value);
    return value;
  }
}

/** Go's `omitempty` rule, for values that can appear on the wire. */
const isEmpty = (value: unknown): boolean => value === "" || value === 0 || value === false || value === null;

/** A union is a schema or an alternative: a list, or a boolean that is false unless set. */
function unionValue({ description }: MessageLayout, value: Value): unknown {
  const unset = description.fields.some(({ type }) => type === "bool") ? false : null;
  return value["schema"] ?? Object.values(value)[0] ?? unset;
}

function readPacked(field: FieldLayout, cursor: WireCursor, list: unknown[]): void {
  if (field.read === undefined || field.wireType !== wireTypes.varint) throw wrongType(cursor, field);
  while (cursor.at < cursor.end) list.push(field.read(cursor));
}

const wrongType = (cursor: WireCursor, { name }: FieldLayout): Error =>
  cursor.broken(`the wire type of field ${name} does not match the schema`);
