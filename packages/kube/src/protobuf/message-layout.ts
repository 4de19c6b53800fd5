import type { FieldDescription, MessageDescription, Presence } from "../built-in/description.ts";
import { scalarReaders, type ValueReader } from "./field-values.ts";
import { wireTypes } from "./wire-cursor.ts";

/** A field's description, prepared for decoding. */
export interface FieldLayout {
  readonly name: string;
  readonly presence: Presence;
  readonly shape: FieldDescription["shape"];
  /** The wire type of one value, or of one element of a list. */
  readonly wireType: number;
  /** Set for scalar fields. */
  readonly read: ValueReader | undefined;
  /** The JSON value of a scalar, or of a scalar map value, that is absent on the wire. */
  readonly absent: unknown;
  /** Set for message fields. */
  readonly message: MessageLayout | undefined;
}

export interface MessageLayout {
  readonly description: MessageDescription;
  /** Indexed by field number. */
  readonly fields: readonly (FieldLayout | undefined)[];
  /** Fields that are always present in JSON, and inline fields, which may contain some. */
  readonly always: readonly FieldLayout[];
}

const layouts = new WeakMap<MessageDescription, MessageLayout>();

export function layoutOf(description: MessageDescription): MessageLayout {
  const known = layouts.get(description);
  if (known !== undefined) return known;
  const fields: (FieldLayout | undefined)[] = [];
  const always: FieldLayout[] = [];
  const layout: MessageLayout = { description, fields, always };
  layouts.set(description, layout); // Register it first, because messages can be recursive.
  for (const { number, name, presence, shape, type } of description.fields) {
    const scalar = typeof type === "string" ? scalarReaders[type] : undefined;
    const field: FieldLayout = {
      name,
      presence,
      shape,
      wireType: scalar?.wireType ?? wireTypes.delimited,
      read: scalar?.read,
      // Go decodes absent bytes as empty in a map, and as null elsewhere.
      absent: shape === "map" && type === "bytes" ? "" : scalar?.absent,
      message: typeof type === "string" ? undefined : layoutOf(type),
    };
    fields[number] = field;
    if (presence === "=" || presence === "!" || presence === "<") always.push(field);
  }
  return layout;
}
