import type { ListMeta } from "@meridian/kube";
import { readBody, type HttpBody } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import { ContainerScanner } from "./container-scanner.ts";
import { isWhiteSpace } from "./json-scan.ts";
import { documentBytesMaxDefault, parseDocument } from "./json-stream.ts";
import type { JsonSpan } from "./object-reading.ts";

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const openBrace = 0x7b;
const closeBrace = 0x7d;
const openBracket = 0x5b;
const closeBracket = 0x5d;

/** Size limit for a list excluding its items. */
const frameBytesMax = 1024 * 1024;

/**
 * Streams a JSON list: calls `onItem` for each item as it arrives, then returns the list's metadata. Accepts any field
 * order and white space, and treats `items: null` as empty.
 *
 * @throws ControllerError `MalformedResponse`, `ResponseTooLarge`, `TruncatedResponse`, and any error from `onItem` or
 * `chunks`
 */
export async function readListStream(
  chunks: HttpBody,
  onItem: (item: JsonSpan) => void,
  onChunk: () => void = () => {},
): Promise<ListMeta> {
  const frame = new ListFrame();
  const scanner = new ContainerScanner({
    containerBytesMax: documentBytesMaxDefault,
    between: (bytes, start, end) => frame.between(bytes, start, end),
    onContainer: onItem,
  });
  await readBody(chunks, (chunk) => {
    onChunk();
    scanner.push(chunk);
  });
  scanner.finish();
  return frame.metadata();
}

/**
 * Collects everything in a list except its items. This is small, so it is scanned byte by byte and parsed at the end
 * as, for example, `{"kind":"PodList","metadata":{"resourceVersion":"7"},"items":[]}`.
 */
class ListFrame {
  #bytes: Buffer = Buffer.allocUnsafe(1024);
  #length = 0;
  #depth = 0;
  #inString = false;
  #escaped = false;
  /** The most recent string. At a top-level `[`, it is the array's field name. */
  #lastText = "";
  #textStart = 0;
  /** True inside the `items` array. */
  #inItems = false;

  /** Returns where the next item starts, or `end`. */
  between(bytes: Uint8Array, start: number, end: number): number {
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number;
      if (!this.#inItems) {
        this.#keep(byte);
        this.#scan(byte);
      } else if (byte === openBrace) {
        return at;
      } else if (byte === closeBracket) {
        this.#inItems = false;
        this.#keep(byte);
        this.#depth--;
      } else if (byte !== comma && !isWhiteSpace(byte)) {
        throw new ControllerError("MalformedResponse", `unexpected byte ${byte} at the start of a list item`);
      }
    }
    return end;
  }

  /** @throws ControllerError `TruncatedResponse`, `MalformedResponse` */
  metadata(): ListMeta {
    if (this.#depth > 0) {
      throw new ControllerError("TruncatedResponse", "the list ended before its closing brace");
    }
    const list = parseDocument(this.#bytes.subarray(0, this.#length));
    const { items, metadata } = (list ?? {}) as { readonly items?: unknown; readonly metadata?: unknown };
    // Some servers send null for an empty list. A response without an `items` field is not a list.
    const isList = items === null || (Array.isArray(items) && items.length === 0);
    if (typeof metadata === "object" && metadata !== null && isList) return metadata;
    throw new ControllerError("MalformedResponse", "the response is not a Kubernetes list");
  }

  #scan(byte: number): void {
    if (this.#inString) {
      if (this.#escaped) this.#escaped = false;
      else if (byte === backslash) this.#escaped = true;
      else if (byte === quote) {
        this.#inString = false;
        this.#lastText = this.#bytes.toString("latin1", this.#textStart, this.#length - 1);
      }
    } else if (byte === quote) {
      this.#inString = true;
      this.#textStart = this.#length;
    } else if (byte === openBrace || byte === openBracket) {
      this.#inItems = byte === openBracket && this.#depth === 1 && this.#lastText === "items";
      this.#depth++;
    } else if (byte === closeBrace || byte === closeBracket) {
      this.#depth--;
    }
  }

  #keep(byte: number): void {
    if (this.#length === this.#bytes.length) {
      if (this.#length >= frameBytesMax) {
        throw new ControllerError(
          "ResponseTooLarge",
          `the list, excluding its items, exceeds the limit of ${frameBytesMax} bytes`,
        );
      }
      this.#bytes = Buffer.concat([this.#bytes], this.#length * 2);
    }
    this.#bytes[this.#length++] = byte;
  }
}
