import type { FieldSchema, MessageSchema } from "./message-schema.ts";
import { wireTypes, type WireCursor } from "./wire-cursor.ts";

type Value = Record<string, unknown>;

/** The key tag and value field number of a map entry. */
const keyTag = 0x0a;
const valueNumber = 2;

/** Decodes protobuf messages to their JSON representation. */
export class MessageDecoder {
  /** The number of unknown fields in the current `decode` call. */
  #unknown = 0;

  /**
   * Decodes the message in the cursor's remaining range.
   *
   * @returns the value, and the number of fields at any depth that were dropped because the schema does not know them
   * @throws ControllerError `MalformedResponse`
   */
  decode(
    schema: MessageSchema,
    cursor: WireCursor,
  ): { readonly value: Value; readonly unknownFields: number } {
    this.#unknown = 0;
    const value: Value = {};
    this.#message(schema, cursor, value);
    return { value, unknownFields: this.#unknown };
  }

  #message(schema: MessageSchema, cursor: WireCursor, value: Value): void {
    const { fields, always } = schema;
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
    field: FieldSchema,
    tag: number,
    { cursor, value }: { readonly cursor: WireCursor; readonly value: Value },
  ): void {
    const { name, shape } = field;
    if (shape === "map") return this.#entry(field, cursor, (value[name] ??= {}) as Value);
    if (shape === "list") {
      const list = (value[name] ??= []) as unknown[];
      if ((tag & 7) === field.wireType) list.push(this.#one(field, cursor));
      else if ((tag & 7) !== wireTypes.delimited) throw wrongType(cursor, field);
      // Repeated numbers may share one tag ("Packed Repeated Fields").
      else cursor.within(() => readPacked(field, cursor, list));
      return;
    }
    if ((tag & 7) !== field.wireType) throw wrongType(cursor, field);
    if (field.rule === "<") return this.#inline(field, cursor, value);
    const one = this.#one(field, cursor);
    if (field.rule !== "?" || !isEmpty(one)) value[name] = one;
  }

  #one(field: FieldSchema, cursor: WireCursor): unknown {
    const { read, typeMeta } = field;
    if (read !== undefined) return read(cursor);
    const value: Value = typeMeta === undefined ? {} : { ...typeMeta };
    this.#inline(field, cursor, value);
    return value;
  }

  /** Decodes a length-delimited message into `value`. */
  #inline({ message }: FieldSchema, cursor: WireCursor, value: Value): void {
    const outer = cursor.end;
    const end = cursor.delimited();
    cursor.end = end;
    this.#message(message as MessageSchema, cursor, value);
    cursor.end = outer;
  }

  #entry(field: FieldSchema, cursor: WireCursor, map: Value): void {
    const outer = cursor.end;
    const end = cursor.delimited();
    cursor.end = end;
    let key = "";
    let value: unknown;
    while (cursor.at < end) {
      const tag = cursor.size();
      if (tag === keyTag) key = cursor.text(cursor.delimited());
      else if (tag >>> 3 === valueNumber && (tag & 7) === field.wireType) value = this.#one(field, cursor);
      else cursor.skip(tag);
    }
    cursor.end = outer;
    setMember(map, key, value ?? this.#empty(field));
  }

  /** Fills in a field that is absent on the wire but always present in JSON. */
  #complete(field: FieldSchema, value: Value): void {
    const { name, rule, message, shape } = field;
    if (rule === "<") {
      for (const inner of (message as MessageSchema).always) this.#complete(inner, value);
    } else if (value[name] === undefined) {
      value[name] = shape === "one" && rule === "=" ? this.#empty(field) : null;
    }
  }

  /** The zero value of a field. */
  #empty({ message, absent, typeMeta }: FieldSchema): unknown {
    if (message === undefined) return absent;
    const value: Value = typeMeta === undefined ? {} : { ...typeMeta };
    for (const field of message.always) this.#complete(field, value);
    return value;
  }
}

/** Go's `omitempty` rule, for values that can appear on the wire. */
const isEmpty = (value: unknown): boolean => value === "" || value === 0 || value === false || value === null;

/** Map keys are user-controlled, so `__proto__` must not set the prototype. */
function setMember(map: Value, key: string, value: unknown): void {
  if (key === "__proto__") {
    Object.defineProperty(map, key, { value, enumerable: true, configurable: true, writable: true });
  } else map[key] = value;
}

function readPacked(field: FieldSchema, cursor: WireCursor, list: unknown[]): void {
  if (field.read === undefined || field.wireType !== wireTypes.varint) throw wrongType(cursor, field);
  while (cursor.at < cursor.end) list.push(field.read(cursor));
}

const wrongType = (cursor: WireCursor, { name }: FieldSchema): Error =>
  cursor.broken(`the wire type of field ${name} does not match the schema`);
