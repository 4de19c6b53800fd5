import { ControllerError } from "../controller-error.ts";
import { scalarReaders, type ValueReader } from "./field-values.ts";
import { wireTypes } from "./wire-cursor.ts";

/**
 * When Go includes a field in JSON:
 *
 * - `=` always, as null or the zero value if absent on the wire (no `omitempty`, or a struct)
 * - `!` always, as null if absent on the wire (a pointer without `omitempty`)
 * - `*` if present on the wire (a pointer)
 * - `?` if not empty (`omitempty`)
 * - `<` its fields are merged into the parent (`inline`)
 */
export type FieldRule = "=" | "!" | "*" | "?" | "<";

export interface FieldSchema {
  readonly name: string;
  readonly rule: FieldRule;
  readonly shape: "one" | "list" | "map";
  /** The wire type of one value, or of one element of a list. */
  readonly wireType: number;
  /** Set for scalar fields. */
  readonly read: ValueReader | undefined;
  /** The JSON value of a scalar, or of a scalar map value, that is absent on the wire. */
  readonly absent: unknown;
  /** Set for message fields. */
  readonly message: MessageSchema | undefined;
  /** Set for an embedded object, such as a StatefulSet's claim template. JSON has its type, but protobuf does not. */
  readonly typeMeta: { readonly kind: string; readonly apiVersion: string } | undefined;
}

export interface MessageSchema {
  /** Indexed by field number. */
  readonly fields: readonly (FieldSchema | undefined)[];
  /** Fields that are always present in JSON, and inline fields, which may contain some. */
  readonly always: readonly FieldSchema[];
}

/** The schemas of all kinds and their messages. Each message is parsed on first use. */
export class SchemaSet {
  /** Message names by `apiVersion kind`. */
  readonly #kinds = new Map<string, string>();
  /** The inverse of `#kinds`. */
  readonly #typeMetas = new Map<string, NonNullable<FieldSchema["typeMeta"]>>();
  /** Unparsed field lists by message name. */
  readonly #lines = new Map<string, string>();
  readonly #messages = new Map<string, MessageSchema>();

  /**
   * `text` has one `apiVersion kind message` line per kind, a blank line, and one line per message. A message line has
   * the name and then the fields in JSON order, each like `1?name:string`: number, rule, name and type. A type is a
   * scalar or a message name, with a leading dot if it is in the same package. The prefix `[]` means a list, and `{}` a
   * map with string keys.
   */
  constructor(text: string) {
    const [kinds = "", messages = ""] = text.trim().split("\n\n");
    for (const line of kinds.split("\n")) {
      const [apiVersion = "", kind = "", message = ""] = line.split(" ");
      this.#kinds.set(`${apiVersion} ${kind}`, message);
      this.#typeMetas.set(message, { kind, apiVersion });
    }
    for (const line of messages.split("\n")) {
      const space = line.indexOf(" ");
      if (space < 0) this.#lines.set(line, "");
      else this.#lines.set(line.slice(0, space), line.slice(space + 1));
    }
  }

  /** The message schema of a kind, or `undefined` for an unknown kind. */
  ofKind(apiVersion: string, kind: string): MessageSchema | undefined {
    const name = this.#kinds.get(`${apiVersion} ${kind}`);
    return name === undefined ? undefined : this.message(name);
  }

  /** All kinds, as `apiVersion kind`. */
  get kinds(): readonly string[] {
    return [...this.#kinds.keys()];
  }

  message(name: string): MessageSchema {
    const known = this.#messages.get(name);
    if (known !== undefined) return known;
    const line = this.#lines.get(name);
    if (line === undefined) throw new ControllerError("UnknownKind", `protobuf schema for ${name} not found`);
    const fields: (FieldSchema | undefined)[] = [];
    const always: FieldSchema[] = [];
    const message: MessageSchema = { fields, always };
    this.#messages.set(name, message); // Register it first, because messages can be recursive.
    const folder = name.slice(0, name.indexOf(".", name.indexOf("/")));
    for (const text of line === "" ? [] : line.split(" ")) {
      const [number, field] = this.#field(text, folder);
      fields[number] = field;
      if (field.rule === "=" || field.rule === "!" || field.rule === "<") always.push(field);
    }
    return message;
  }

  #field(text: string, folder: string): readonly [number, FieldSchema] {
    const match = /^(\d+)([=!*?<])([^:]*):(\[\]|\{\}|)(\S+)$/.exec(text);
    if (match === null) throw new ControllerError("UnknownKind", `invalid field in protobuf schema: ${text}`);
    const [, number, rule, name = "", brackets, type = ""] = match;
    const shape = brackets === "[]" ? "list" : brackets === "{}" ? "map" : "one";
    const scalar = scalarReaders.get(type);
    const messageName = type.startsWith(".") ? folder + type : type;
    const field: FieldSchema = {
      name,
      shape,
      rule: rule as FieldRule,
      message: scalar === undefined ? this.message(messageName) : undefined,
      typeMeta: scalar === undefined ? this.#typeMetas.get(messageName) : undefined,
      wireType: scalar?.wireType ?? wireTypes.delimited,
      read: scalar?.read,
      // Go decodes absent bytes as empty in a map, and as null elsewhere.
      absent: shape === "map" && type === "bytes" ? "" : scalar?.absent,
    };
    return [Number(number), field];
  }
}
