import type { ObjectLike } from "@meridian/kube";
import { ControllerError } from "../controller-error.ts";
import type { ContainerSpan } from "./container-scanner.ts";
import { endOfPlainText, isText, isWhiteSpace, noKey, skipToKey, skipToValue, unsure } from "./json-scan.ts";
import { parseDocument } from "./json-stream.ts";
import { ObjectReader } from "./object-reader.ts";
import { readingOf, type JsonSpan } from "./object-reading.ts";
import type { WatchEvent } from "./requests.ts";
import type { RawWatchEvent } from "./wire-format.ts";

type ChangeType = "ADDED" | "MODIFIED" | "DELETED";

const quote = 0x22;
const openBrace = 0x7b;

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
const typeName: Uint8Array = bytesOf('type"');
const objectName: Uint8Array = bytesOf('object"');
const changeTypes: readonly (readonly [ChangeType, Uint8Array])[] = [
  ["MODIFIED", bytesOf('MODIFIED"')],
  ["ADDED", bytesOf('ADDED"')],
  ["DELETED", bytesOf('DELETED"')],
];

/** Reads watch events from JSON documents. Changed objects stay undecoded; other events are rare and are parsed. */
export class WatchEventReader {
  readonly #kind: string;
  readonly #reader: ObjectReader;
  readonly #object: { -readonly [Field in keyof JsonSpan]: JsonSpan[Field] } = {
    octets: Buffer.alloc(0),
    start: 0,
    end: 0,
    ascii: true,
  };

  constructor(type: { readonly kind: string; readonly namespaced: boolean }) {
    this.#kind = type.kind;
    this.#reader = new ObjectReader(type);
  }

  /**
   * Returns `undefined` for an unknown event type or an object of another kind.
   *
   * @throws ControllerError `MalformedResponse`
   */
  read(span: ContainerSpan): RawWatchEvent | undefined {
    const change = changeOf(span);
    if (change !== undefined) {
      const object = this.#object;
      object.octets = span.octets;
      object.start = span.innerStart;
      object.end = span.innerEnd;
      object.ascii = span.ascii;
      const reading = this.#reader.read(object);
      return reading === undefined ? undefined : { type: change, reading };
    }
    const event = parseWatchEvent(parseDocument(span.octets.subarray(span.start, span.end)));
    if (event === undefined || event.type === "ERROR") return event;
    if (event.object.kind !== this.#kind) return undefined;
    return event.type === "BOOKMARK" ? event : { type: event.type, reading: readingOf(event.object) };
  }
}

/** Fast path: returns the type of an event shaped exactly like `{"type":"MODIFIED","object":{…}}`. */
function changeOf({
  octets: bytes,
  start,
  end,
  innerCount,
  innerStart,
  innerEnd,
}: ContainerSpan): ChangeType | undefined {
  if (innerCount !== 1 || bytes[innerStart] !== openBrace) return undefined;
  let at = skipToKey(bytes, start + 1);
  if (at === unsure || at === noKey || !isText(bytes, at, typeName)) return undefined;
  at = skipToValue(bytes, at + typeName.length - 1);
  if (at === unsure || bytes[at] !== quote) return undefined;
  const typeStart = at + 1;
  at = endOfPlainText(bytes, typeStart);
  if (at === unsure) return undefined;
  at = skipToKey(bytes, at + 1);
  if (at === unsure || at === noKey || !isText(bytes, at, objectName)) return undefined;
  if (skipToValue(bytes, at + objectName.length - 1) !== innerStart) return undefined;
  for (let rest = innerEnd; rest < end - 1; rest++)
    if (!isWhiteSpace(bytes[rest] as number)) return undefined;
  return changeTypes.find(([, text]) => isText(bytes, typeStart, text))?.[0];
}

const eventTypes: ReadonlySet<unknown> = new Set(["ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR"]);

/**
 * Validates a parsed watch event. Returns `undefined` for an unknown type, which a newer server may send.
 *
 * @throws ControllerError `MalformedResponse`
 */
export function parseWatchEvent<T extends ObjectLike>(document: unknown): WatchEvent<T> | undefined {
  const { type, object } = document as { readonly type?: unknown; readonly object?: unknown };
  if (typeof type !== "string" || typeof object !== "object" || object === null) {
    throw new ControllerError("MalformedResponse", "a document in the stream is not a watch event");
  }
  if (!eventTypes.has(type)) return undefined;
  const { metadata } = object as { readonly metadata?: unknown };
  if (type !== "ERROR" && (typeof metadata !== "object" || metadata === null)) {
    throw new ControllerError("MalformedResponse", `the object in the ${type} event has no metadata`);
  }
  return { type, object } as WatchEvent<T>;
}
