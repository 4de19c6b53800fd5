import { accessMessages } from "./access-messages.ts";
import { coreMessages } from "./core-messages.ts";
import { crdMessages } from "./crd-messages.ts";
import { metaMessages } from "./meta-messages.ts";
import { networkMessages } from "./network-messages.ts";
import { nodeMessages } from "./node-messages.ts";
import { persistentVolumeMessages } from "./persistent-volume-messages.ts";
import { podMessages } from "./pod-messages.ts";
import { volumeMessages } from "./volume-messages.ts";
import { workloadMessages } from "./workload-messages.ts";

export interface MessageField {
  /** Name in JSON. */
  readonly name: string;
  /** A scalar type (`s` string, `b` boolean, `i` integer, `d` double, `y` bytes) or a message name. */
  readonly type: string;
  readonly shape: "one" | "list" | "map";
  /** Whether the message's fields are inlined into its parent in JSON. */
  readonly inline: boolean;
  /** Whether a zero value is significant. Such fields are pointers in Go and are encoded only when set. */
  readonly isPointer: boolean;
}

/** The fields of a message by number. */
export type MessageSchema = ReadonlyMap<number, MessageField>;

const sources = [
  metaMessages,
  coreMessages,
  podMessages,
  volumeMessages,
  workloadMessages,
  networkMessages,
  accessMessages,
  nodeMessages,
  persistentVolumeMessages,
  crdMessages,
];

let messages: ReadonlyMap<string, MessageSchema> | undefined;

export function messageSchema(name: string): MessageSchema | undefined {
  messages ??= new Map(sources.flatMap((source) => [...parseMessages(source)]));
  return messages.get(name);
}

/** Returns the message name of a kind. `Event` exists in two groups, with different messages. */
export function messageOfKind(kind: { readonly group: string; readonly kind: string }): string {
  return kind.group === "events.k8s.io" && kind.kind === "Event" ? "NewEvent" : kind.kind;
}

/**
 * Parses the message tables. A message starts at the beginning of a line, and continuation lines are indented:
 *
 * ```text
 * Name: 1 field s, 2 other []Message, 3 labels {}s, 4 count i?,
 *   5 embedded ^Message
 * ```
 */
function* parseMessages(source: string): Generator<[string, MessageSchema]> {
  for (const [, name = "", fields = ""] of source.matchAll(/^(\w+):((?:.*\n)(?:[ ].*\n)*)/gm)) {
    const schema = new Map<number, MessageField>();
    for (const [, number, field = "", mark, shape, type = "", zero] of fields.matchAll(
      /(\d+)\s+([\w$-]+)\s+(\^?)(\[\]|\{\}|)(\w+)(\??)/g,
    )) {
      schema.set(Number(number), {
        name: field,
        type,
        shape: shape === "[]" ? "list" : shape === "{}" ? "map" : "one",
        inline: mark === "^",
        isPointer: zero === "?",
      });
    }
    yield [name, schema];
  }
}
