import { parseApiVersion } from "../group-version.ts";
import type { Json } from "../json.ts";
import type {
  FieldDescription,
  MessageDescription,
  Presence,
  ResourceDescription,
  ScalarType,
  SubresourceDescription,
} from "./description.ts";

/**
 * Looks up kinds, messages and resources in their text form. Each is parsed on first use.
 *
 * The text has three sections, separated by blank lines. `TAGS` is any number of `;name` or `;name=a,b`, with `~` for a space.
 *
 * 1. Kinds: `apiVersion kind message`.
 * 2. Messages: `name TAGS`, and then the fields, each like `1?name:string TAGS`: number, presence, name and type. A type
 *    is a scalar or a message name, with a leading dot if it is in the same package. The prefix `[]` means a list, and
 *    `{}` a map.
 * 3. Resources: `apiVersion plural kind TAGS`, and then the subresources, each as `name TAGS`.
 */
export class KindCatalog {
  readonly #text: string;
  readonly #messages = new Map<string, MessageDescription>();
  #kinds: readonly KindName[] | undefined;
  #resources: readonly ResourceDescription[] | undefined;

  constructor(text: string) {
    this.#text = text;
  }

  /** All kinds, including those that only subresources use, such as Scale. */
  get kinds(): readonly KindName[] {
    return (this.#kinds ??= this.#section(0).map(([apiVersion = "", kind = "", message = ""]) => ({
      apiVersion,
      kind,
      message,
    })));
  }

  /** All resources. Groups and versions are in discovery order. */
  get resources(): readonly ResourceDescription[] {
    return (this.#resources ??= this.#section(2).map(parseResource));
  }

  /** The message of a kind, or `undefined` for an unknown kind. */
  ofKind(apiVersion: string, kind: string): MessageDescription | undefined {
    const found = this.kinds.find((of) => of.kind === kind && of.apiVersion === apiVersion);
    return found === undefined ? undefined : this.message(found.message);
  }

  /** Looks up a message by name, such as `meta/v1.DeleteOptions`. @throws RangeError if there is none. */
  message(name: string): MessageDescription {
    const known = this.#messages.get(name);
    if (known !== undefined) return known;
    const [head = "", ...fieldTexts] = this.#messageLine(name).split(" ");
    const [, tags] = splitTags(head);
    const kind = this.kinds.find(({ message }) => message === name);
    const fields: FieldDescription[] = [];
    const message = new Message(name, fields, { tags, kind });
    this.#messages.set(name, message); // Register it first, because messages can be recursive.
    for (const text of fieldTexts) fields.push(this.#field(text, name.slice(0, name.lastIndexOf("."))));
    return message;
  }

  #section(index: number): readonly (readonly string[])[] {
    const lines = this.#text.trim().split("\n\n")[index]?.split("\n") ?? [];
    return lines.map((line) => line.split(" "));
  }

  /** Searches the text, because most programs use too few messages to justify an index. */
  #messageLine(name: string): string {
    const text = this.#text;
    for (let at = text.indexOf(`\n${name}`); at >= 0; at = text.indexOf(`\n${name}`, at + 1)) {
      const end = text.indexOf("\n", at + 1);
      const line = text.slice(at + 1, end < 0 ? undefined : end);
      if (" ;".includes(line.charAt(name.length))) return line;
    }
    throw new RangeError(`message ${name} not found`);
  }

  #field(text: string, goPackage: string): FieldDescription {
    const [head, tags] = splitTags(text);
    const match = /^(\d+)([=!*?<])([^:]*):(\[\]|\{\}|)(\S+)$/.exec(head);
    if (match === null) throw new RangeError(`invalid field description: ${text}`);
    const [, number, presence, name = "", brackets, type = ""] = match;
    const listMapKeys = tags.get("keys")?.split(",");
    const listType = listMapKeys !== undefined ? "map" : tags.has("set") ? "set" : "atomic";
    const fallback = tags.get("default");
    return {
      name,
      number: Number(number),
      presence: presence as Presence,
      shape: brackets === "[]" ? "list" : brackets === "{}" ? "map" : "one",
      type: type.includes(".")
        ? this.message(type.startsWith(".") ? goPackage + type : type)
        : (type as ScalarType),
      required: tags.has("required"),
      enum: tags.get("enum")?.split(","),
      default: fallback === undefined ? undefined : (JSON.parse(fallback) as Json),
      listType: brackets === "[]" ? listType : undefined,
      listMapKeys,
      mapType: tags.get("map") as FieldDescription["mapType"],
      patchStrategy: tags.get("patch"),
      patchMergeKey: tags.get("mergeKey"),
    };
  }
}

/** A kind and the name of its message. */
export interface KindName {
  readonly apiVersion: string;
  readonly kind: string;
  readonly message: string;
}

type Tags = ReadonlyMap<string, string>;

class Message implements MessageDescription {
  readonly name: string;
  readonly fields: readonly FieldDescription[];
  readonly typeMeta: MessageDescription["typeMeta"];
  readonly mapType: MessageDescription["mapType"];
  readonly union: boolean;
  #properties: ReadonlyMap<string, FieldDescription> | undefined;

  constructor(
    name: string,
    fields: readonly FieldDescription[],
    { tags, kind }: { readonly tags: Tags; readonly kind: KindName | undefined },
  ) {
    this.name = name;
    this.fields = fields;
    this.typeMeta = kind === undefined ? undefined : { kind: kind.kind, apiVersion: kind.apiVersion };
    this.mapType = tags.get("map") as MessageDescription["mapType"];
    this.union = tags.has("union");
  }

  get properties(): ReadonlyMap<string, FieldDescription> {
    return (this.#properties ??= new Map(
      this.fields.flatMap((field) =>
        field.presence === "<" && typeof field.type === "object"
          ? [...field.type.properties]
          : [[field.name, field]],
      ),
    ));
  }
}

/** The verbs of custom resources and of most built-in ones. */
export const standardVerbs: readonly string[] = [
  "create",
  "delete",
  "deletecollection",
  "get",
  "list",
  "patch",
  "update",
  "watch",
];

function parseResource([
  apiVersion = "",
  plural = "",
  head = "",
  ...rest
]: readonly string[]): ResourceDescription {
  const [kind, tags] = splitTags(head);
  const subresources = rest.map((text): SubresourceDescription => {
    const [name, own] = splitTags(text);
    return {
      name,
      apiVersion: own.get("apiVersion") ?? apiVersion,
      kind: own.get("kind") ?? kind,
      verbs: own.get("verbs")?.split(",") ?? [],
    };
  });
  const { group, version } = parseApiVersion(apiVersion);
  return {
    apiVersion,
    group,
    version,
    kind,
    plural,
    singular: kind.toLowerCase(),
    namespaced: tags.has("namespaced"),
    shortNames: tags.get("short")?.split(",") ?? [],
    categories: tags.get("categories")?.split(",") ?? [],
    verbs: tags.get("verbs")?.split(",") ?? standardVerbs,
    subresources,
  };
}

function splitTags(text: string): readonly [head: string, tags: Tags] {
  const [head = "", ...tags] = text.split(";");
  return [
    head,
    new Map(
      tags.map((tag) => {
        const [name = "", value = ""] = tag.split("=");
        return [name, value.replaceAll("~", " ")];
      }),
    ),
  ];
}
