import { ControllerError } from "../controller-error.ts";
import { ContainerScanner } from "./container-scanner.ts";
import { isWhiteSpace } from "./json-scan.ts";

/** Size limit for one document, far above the largest object that an API server stores (about 1.5 MiB). */
export const documentBytesMaxDefault: number = 16 * 1024 * 1024;

/**
 * Decodes concatenated JSON objects, optionally separated by white space. Chunks may be split anywhere, even inside a
 * UTF-8 sequence. Buffers at most one document and one chunk.
 *
 * @throws ControllerError `MalformedResponse`, `ResponseTooLarge`, or `TruncatedResponse` if the stream ends inside a
 * document. Errors from `chunks` are rethrown.
 */
export async function* decodeJsonStream(
  chunks: AsyncIterable<Uint8Array>,
  options: { readonly documentBytesMax?: number } = {},
): AsyncGenerator<unknown, void, undefined> {
  let documents: unknown[] = [];
  const scanner = new ContainerScanner({
    containerBytesMax: options.documentBytesMax ?? documentBytesMaxDefault,
    between: documentStart,
    onContainer: ({ octets: bytes, start, end }) =>
      void documents.push(parseDocument(bytes.subarray(start, end))),
  });
  for await (const chunk of chunks) {
    let failure: unknown;
    try {
      scanner.push(chunk);
    } catch (error) {
      failure = error;
    }
    // Deliver the documents that were complete before the error.
    const whole = documents;
    documents = [];
    yield* whole;
    if (failure !== undefined) throw failure;
  }
  scanner.finish();
}

/** Returns the offset of the next document, or `end`. Only white space (RFC 8259 §2) may separate documents. */
export function documentStart(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    if (byte === 0x7b) return at;
    if (!isWhiteSpace(byte)) {
      throw new ControllerError(
        "MalformedResponse",
        `unexpected byte ${byte} between JSON objects in the stream`,
      );
    }
  }
  return end;
}

const utf8 = new TextDecoder("utf-8", { fatal: true });

/** @throws ControllerError `MalformedResponse` */
export function parseDocument(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(utf8.decode(bytes));
  } catch (cause) {
    throw new ControllerError("MalformedResponse", `a document of ${bytes.length} bytes is not valid JSON`, {
      cause,
    });
  }
}
