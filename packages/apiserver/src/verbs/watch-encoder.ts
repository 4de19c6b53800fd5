import type { Status } from "@meridian/kube";
import type { ApiRequest } from "../http/api-request.ts";
import { encodeJson } from "../json/json-text.ts";
import type { ObjectChange } from "../objects/object-store.ts";
import { resourceVersionOf } from "../objects/resource-version.ts";
import { matchesSelection, type Selection } from "../objects/selection.ts";
import { type ApiObject, servedApiVersion } from "../resource/definition.ts";
import { partialObject } from "../resource/partial-object.ts";
import { type IncludeObject, tableOf } from "../resource/table.ts";
import type { Revision } from "../storage/storage.ts";
import { includeObjectOf } from "./respond-object.ts";

type EventType = "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK";

/** Caches the JSON of objects sent in events, so that watches of the same API version share one encoding. */
const objectTexts = new WeakMap<ApiObject, string>();

/** Encodes watch events as JSON lines, in the negotiated representation. */
export class WatchEncoder {
  readonly #request: ApiRequest;
  readonly #selection: Selection;
  readonly #now: () => number;
  readonly #includeObject: IncludeObject;
  #columnsSent = false;

  /** @throws StatusError 400. */
  constructor(request: ApiRequest, options: { readonly selection: Selection; readonly now: () => number }) {
    this.#request = request;
    this.#selection = options.selection;
    this.#now = options.now;
    this.#includeObject = includeObjectOf(request.query);
  }

  /** Encodes an initial ADDED event. Returns the empty string if the object does not match the selectors. */
  initial(object: ApiObject): string {
    return this.#matches(object) ? this.#line("ADDED", object) : "";
  }

  /**
   * Encodes a change. An object that starts matching the selectors is ADDED, and one that stops matching is DELETED.
   * Returns the empty string if it matched neither before nor after.
   */
  change({ current, previous, revision }: ObjectChange): string {
    const before = previous !== undefined && this.#matches(previous);
    if (current !== undefined && this.#matches(current))
      return this.#line(before ? "MODIFIED" : "ADDED", current);
    if (!before) return "";
    // Send the last matching state with this write's version, so that a client resuming there does not get the event
    // again.
    const resourceVersion = resourceVersionOf(revision);
    return this.#line("DELETED", { ...previous, metadata: { ...previous.metadata, resourceVersion } });
  }

  /** Encodes a bookmark at `revision`. `initialEnd` marks the end of the initial events. */
  bookmark(revision: Revision, options: { readonly initialEnd?: boolean } = {}): string {
    const { resource } = this.#request;
    return this.#line("BOOKMARK", {
      kind: resource.definition.kind,
      apiVersion: servedApiVersion(resource),
      metadata: {
        resourceVersion: resourceVersionOf(revision),
        ...(options.initialEnd === true && { annotations: { "k8s.io/initial-events-end": "true" } }),
      },
    });
  }

  error(status: Status): string {
    return `{"type":"ERROR","object":${encodeJson(status)}}\n`;
  }

  #matches(object: ApiObject): boolean {
    return matchesSelection(this.#request.resource, object, this.#selection);
  }

  #line(type: EventType, object: ApiObject): string {
    return `{"type":"${type}","object":${this.#text(type, object)}}\n`;
  }

  #text(type: EventType, object: ApiObject): string {
    const { form, resource } = this.#request;
    switch (form.representation) {
      case "object":
        return objectText(object);
      case "partial":
        return encodeJson(partialObject(object, form.metaVersion));
      case "table": {
        const withColumns = !this.#columnsSent;
        this.#columnsSent = true;
        const { resourceVersion = "" } = object.metadata;
        return encodeJson(
          tableOf(resource, type === "BOOKMARK" ? [] : [object], {
            metaVersion: form.metaVersion,
            includeObject: this.#includeObject,
            now: this.#now(),
            metadata: { ...(type === "BOOKMARK" ? object.metadata : { resourceVersion }) },
            withColumns,
          }),
        );
      }
    }
  }
}

function objectText(object: ApiObject): string {
  let text = objectTexts.get(object);
  if (text === undefined) {
    text = encodeJson(object);
    objectTexts.set(object, text);
  }
  return text;
}
