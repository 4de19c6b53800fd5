import type { Status } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { chunksOf, joined } from "../http/pieces.ts";
import { encodeJson } from "../json/json-text.ts";
import { resourceVersionOf } from "../objects/resource-version.ts";
import { recordFilter, type Selection } from "../objects/selection.ts";
import { type ApiObject, servedApiVersion } from "../resource/definition.ts";
import { partialObject } from "../resource/partial-object.ts";
import { emptyTable } from "../resource/table.ts";
import type { Revision, StorageEvent, StoredRecord } from "../storage/storage.ts";
import { type RecordPieces, recordPieces } from "./record-pieces.ts";

const lineStart = (type: string): Uint8Array => Buffer.from(`{"type":"${type}","object":`);
const lineStarts = {
  ADDED: lineStart("ADDED"),
  MODIFIED: lineStart("MODIFIED"),
  DELETED: lineStart("DELETED"),
  BOOKMARK: lineStart("BOOKMARK"),
  ERROR: lineStart("ERROR"),
};
const lineEnd = Buffer.from("}\n");
const tableEnd = Buffer.from("]}");

/** One TLS record. Each busy watch holds about a chunk in the socket's buffers, and there can be thousands. */
const chunkBytes = 16 * 1024;
/** A larger batch is encoded as the client reads it. */
const sharedBytesMax = 1024 * 1024;

type EventType = keyof typeof lineStarts;

/** Encodes watch events as JSON lines, in the negotiated representation. */
export class WatchEncoder {
  readonly #context: ApiContext;
  readonly #request: ApiRequest;
  readonly #matches: (record: StoredRecord) => boolean;
  readonly #piecesOf: RecordPieces;
  /** Equal for watches that send the same bytes for the same events. */
  readonly #key: string;
  #columnsSent = false;

  /** @throws StatusError 400. */
  constructor(context: ApiContext, request: ApiRequest, selection: Selection) {
    this.#context = context;
    this.#request = request;
    this.#matches = recordFilter(context.objects, request.resource, selection);
    this.#piecesOf = recordPieces(context, request);
    const { form, path, query } = request;
    this.#key = JSON.stringify([path, form, query.get("labelSelector"), query.get("fieldSelector")]);
  }

  /** Encodes an ADDED event for each object that matches the selectors. */
  initial(records: readonly StoredRecord[]): Iterable<Uint8Array> {
    return chunksOf(records, chunkBytes, (record) =>
      this.#matches(record) ? this.#event("ADDED", record, record.modRevision) : [],
    );
  }

  changes(events: readonly StorageEvent[]): Iterable<Uint8Array> {
    const chunks = chunksOf(events, chunkBytes, (event) => this.#change(event));
    let bytes = 0;
    for (const event of events) bytes += (event.type === "put" ? event.record : event.previous).value.length;
    // Only the first event of a table has the columns.
    if (bytes > sharedBytesMax || this.#request.form.representation === "table") return chunks;
    return this.#context.streams.share(
      `${events[0]?.revision} ${events.at(-1)?.revision} ${this.#key}`,
      chunks,
    );
  }

  /** Encodes a bookmark at `revision`. `initialEnd` marks the end of the initial events. */
  bookmark(revision: Revision, options: { readonly initialEnd?: boolean } = {}): Uint8Array {
    const { resource } = this.#request;
    const object = {
      kind: resource.definition.kind,
      apiVersion: servedApiVersion(resource),
      metadata: {
        resourceVersion: resourceVersionOf(revision),
        ...(options.initialEnd === true && { annotations: { "k8s.io/initial-events-end": "true" } }),
      },
    };
    return joined(line("BOOKMARK", this.#represent(object)));
  }

  error(status: Status): Uint8Array {
    return joined(line("ERROR", status));
  }

  /**
   * Returns the pieces of a change. An object that starts matching the selectors is ADDED, and one that stops matching
   * is DELETED. Returns none if it matched neither before nor after.
   */
  #change(event: StorageEvent): Uint8Array[] {
    const { previous, revision } = event;
    const before = previous !== undefined && this.#matches(previous);
    if (event.type === "put" && this.#matches(event.record))
      return this.#event(before ? "MODIFIED" : "ADDED", event.record, revision);
    // Send the last matching state with this write's version, so that a client resuming there does not get the event
    // again.
    return before ? this.#event("DELETED", previous, revision) : [];
  }

  #event(type: EventType, record: StoredRecord, revision: Revision): Uint8Array[] {
    const pieces = this.#piecesOf(record, revision);
    if (this.#request.form.representation !== "table") return [lineStarts[type], ...pieces, lineEnd];
    const table = encodeJson(this.#emptyTable({ resourceVersion: resourceVersionOf(revision) }));
    return [lineStarts[type], Buffer.from(table.slice(0, -tableEnd.length)), ...pieces, tableEnd, lineEnd];
  }

  #represent(bookmark: ApiObject): unknown {
    const { form } = this.#request;
    switch (form.representation) {
      case "object":
        return bookmark;
      case "partial":
        return partialObject(bookmark, form.metaVersion);
      case "table":
        return this.#emptyTable({ ...bookmark.metadata });
    }
  }

  #emptyTable(metadata: Readonly<Record<string, unknown>>): unknown {
    const { form, resource } = this.#request;
    const withColumns = !this.#columnsSent;
    this.#columnsSent = true;
    return emptyTable(resource, { metaVersion: form.metaVersion, metadata, withColumns });
  }
}

function line(type: EventType, object: unknown): Uint8Array[] {
  return [lineStarts[type], Buffer.from(encodeJson(object)), lineEnd];
}
