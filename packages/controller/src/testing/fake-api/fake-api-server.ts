import {
  apiVersionOf,
  badRequest,
  conflict,
  expired,
  formatTime,
  internalError,
  isStatusError,
  matchesFields,
  matchesLabels,
  methodNotAllowedHere,
  notFound,
  objectKey,
  parseFieldSelector,
  parseLabelSelector,
  successStatus,
  tooLargeResourceVersion,
  unknownPath,
  type KubeObject,
  type AcceptedObject,
  type ResourceType,
} from "@meridian/kube";
import type { Clock, HttpHandler, HttpResponse } from "@meridian/runtime";
import { refOf } from "../../client/resource-path.ts";
import { FakeHistory, type RecordedWrite } from "./fake-history.ts";
import { jsonBody, parseFakeRequest, type FakeRequest } from "./fake-request.ts";
import { watchResponse, type OpenWatch, type Selects } from "./fake-watch.ts";
import { createdObject, patchedObject, updatedObject } from "./fake-writes.ts";

/** Options for `FakeApiServer`. */
export interface FakeApiServerOptions {
  /** The types to serve. Requests for others get a 404. */
  readonly types: readonly ResourceType[];
  /** Called with an explanatory message for each request for an unserved type. */
  readonly onUnserved?: ((message: string) => void) | undefined;
  readonly clock: Pick<Clock, "now" | "after">;
  /** The initial resource version. Default 10. */
  readonly firstVersion?: number;
}

/** Request counts by verb. */
export interface RequestCounts {
  readonly get: number;
  /** Each page counts as one request. */
  readonly list: number;
  readonly watch: number;
  readonly write: number;
}

/**
 * An in-memory fake API server for controller tests. It serves any kind without a schema, and keeps its full history so
 * that tests can compare a cache with any past version.
 *
 * It implements a single resource version for the whole store, consistent pagination, conflicts, watches from any
 * uncompacted version, selectors, initial events, finalizers, generations and status subresources. It has no
 * defaulting, admission or garbage collection, and treats server-side apply and strategic merge patches as merge
 * patches.
 *
 * Pass `handler` to `network.serveHttp`, or use `httpTo(apiServer.handler)` to skip the network.
 */
export class FakeApiServer {
  readonly #options: FakeApiServerOptions;
  readonly #history: FakeHistory;
  readonly #watches = new Set<OpenWatch>();
  readonly #counts = { get: 0, list: 0, watch: 0, write: 0 };
  #uids = 0;

  constructor(options: FakeApiServerOptions) {
    this.#options = options;
    this.#history = new FakeHistory(options.firstVersion ?? 10);
  }

  /** The version of the newest write. */
  get version(): number {
    return this.#history.version;
  }

  get counts(): RequestCounts {
    return { ...this.#counts };
  }

  /** The number of open watches. */
  get openWatches(): number {
    return this.#watches.size;
  }

  /** Creates or replaces an object without validation, setting only its version, UID and creation time. */
  put<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(given: T): T {
    const object = given as T & KubeObject;
    const type = this.#typeOf(object);
    const before = this.#history.get(type, objectKey(object.metadata));
    const nowMs = this.#options.clock.now();
    const uid = before?.metadata.uid ?? object.metadata.uid ?? this.#nextUid();
    const creationTimestamp = before?.metadata.creationTimestamp ?? formatTime(nowMs);
    return this.#history.put(type, { ...object, metadata: { ...object.metadata, uid, creationTimestamp } });
  }

  /** Deletes an object, ignoring its finalizers. */
  remove(type: ResourceType, ref: { readonly namespace?: string; readonly name: string }): void {
    this.#history.remove(type, objectKey(ref));
  }

  get<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    ref: { readonly namespace?: string; readonly name: string },
  ): T | undefined {
    return this.#history.get(type, objectKey(ref)) as T | undefined;
  }

  /** All objects of a kind as they are now, or as they were at a version, sorted by key. */
  list<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    version: number = Infinity,
  ): readonly T[] {
    return [...this.#history.stateAt(type, version).values()] as T[];
  }

  /** Calls `observer` for each change. Returns a function that unsubscribes it. */
  observe(observer: (change: RecordedWrite) => void): () => void {
    return this.#history.observe(observer);
  }

  /** Advances the resource version, as a write to another collection would. */
  tick(): void {
    this.#history.tick();
  }

  /** Compacts the history, so that watches and continue tokens from earlier versions get 410 Gone. */
  compact(): void {
    this.#history.compact(this.#history.version);
  }

  /** Rolls back to an earlier version, as when etcd is restored from a backup, and ends all watches. */
  restore(version: number): void {
    this.#history.restore(version);
    this.endWatches();
  }

  /** Sends a bookmark on every watch. */
  bookmark(): void {
    for (const watch of this.#watches) watch.bookmark();
  }

  /** Ends all watches cleanly, as on an API server shutdown. */
  endWatches(): void {
    for (const watch of [...this.#watches]) watch.end();
  }

  readonly handler: HttpHandler = async (request) => {
    try {
      const parsed = parseFakeRequest(request, this.#options.types);
      if (!("unserved" in parsed)) return this.#answer(parsed);
      const message = `the fake API server does not serve ${parsed.unserved}; add its type to "types"`;
      this.#options.onUnserved?.(message);
      return json(404, { ...unknownPath().status, message });
    } catch (error) {
      const { status } = isStatusError(error) ? error : internalError(String(error), { cause: error });
      return json(status.code ?? 500, status);
    }
  };

  #answer(request: FakeRequest): HttpResponse {
    const { method, name, namespace, type, query } = request;
    if (method === "GET" && name !== undefined) {
      this.#counts.get++;
      return json(200, this.#present(request));
    }
    if (method === "GET" && ["1", "true"].includes(query.get("watch") ?? "")) {
      this.#counts.watch++;
      return watchResponse(request, {
        history: this.#history,
        clock: this.#options.clock,
        selects: selection(request),
        onOpen: (watch) => this.#watches.add(watch),
        onEnd: (watch) => this.#watches.delete(watch),
      });
    }
    if (method === "GET") {
      this.#counts.list++;
      return this.#list(request);
    }

    this.#counts.write++;
    const key = objectKey(refOf(request));
    const before = this.#history.get(type, key);
    const creation = { uid: this.#nextUid(), nowMs: this.#options.clock.now() };
    if (method === "POST" && name === undefined) {
      const present = (at: { readonly name: string }): KubeObject | undefined =>
        this.#history.get(type, objectKey(refOf({ name: at.name, namespace })));
      return json(201, this.#history.put(type, createdObject(request, present, creation)));
    }
    if (name === undefined) throw methodNotAllowedHere();
    if (method === "DELETE") return this.#delete(request, before);
    if (method === "PUT") return this.#store(type, before, updatedObject(request, before));
    if (method === "PATCH") return this.#store(type, before, patchedObject(request, before, creation));
    throw methodNotAllowedHere();
  }

  /** Stores a write unless it is a no-op. Removes a terminating object once it has no finalizers. */
  #store(type: ResourceType, before: KubeObject | undefined, after: KubeObject): HttpResponse {
    if (after === before) return json(200, after);
    const stored = this.#history.put(type, after);
    const { deletionTimestamp, finalizers = [] } = stored.metadata;
    if (deletionTimestamp !== undefined && finalizers.length === 0) {
      this.#history.remove(type, objectKey(stored.metadata));
    }
    return json(before === undefined ? 201 : 200, stored);
  }

  #delete(request: FakeRequest, before: KubeObject | undefined): HttpResponse {
    const { type, name = "" } = request;
    if (before === undefined) throw notFound(type, name);
    const { preconditions } = (request.body.length === 0 ? {} : jsonBody(request)) as {
      readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
    };
    const { metadata } = before;
    if ((preconditions?.uid ?? metadata.uid) !== metadata.uid)
      throw conflict(type, name, "Precondition failed: UID");
    if ((preconditions?.resourceVersion ?? metadata.resourceVersion) !== metadata.resourceVersion) {
      throw conflict(type, name, "Precondition failed: ResourceVersion");
    }
    if ((metadata.finalizers ?? []).length === 0) {
      this.#history.remove(type, objectKey(metadata));
      return json(200, successStatus());
    }
    if (metadata.deletionTimestamp !== undefined) return json(200, before);
    const deletionTimestamp = formatTime(this.#options.clock.now());
    return json(200, this.#history.put(type, { ...before, metadata: { ...metadata, deletionTimestamp } }));
  }

  #list(request: FakeRequest): HttpResponse {
    const { query, type } = request;
    const token = query.get("continue");
    const [version, start] = token === null ? [this.version, ""] : parseToken(token);
    const requested = query.get("resourceVersion") ?? "";
    if (Number(requested) > this.version) throw tooLargeResourceVersion(requested, String(this.version));
    if (version < this.#history.compactedAt) throw expired("the continue token is too old; list again");
    const selects = selection(request);
    const found = [...this.#history.stateAt(type, version)].filter(
      ([key, object]) => key > start && selects(object),
    );
    const limit = Number(query.get("limit") ?? 0);
    const page = limit > 0 ? found.slice(0, limit) : found;
    const last = page.at(-1)?.[0] ?? "";
    const rest = found.length - page.length;
    return json(200, {
      apiVersion: apiVersionOf(type),
      kind: `${type.kind}List`,
      metadata: {
        resourceVersion: String(version),
        ...(rest > 0 ? { continue: JSON.stringify([version, last]) } : {}),
      },
      // As in lists of built-in kinds, items omit `apiVersion` and `kind`.
      items: page.map(([, { apiVersion: _apiVersion, kind: _kind, ...item }]) => item),
    });
  }

  #present({ type, namespace, name = "" }: FakeRequest): KubeObject {
    const object = this.#history.get(type, objectKey(refOf({ name, namespace })));
    if (object === undefined) throw notFound(type, name);
    return object;
  }

  #typeOf({ apiVersion, kind }: KubeObject): ResourceType {
    const found = this.#options.types.find((type) => type.kind === kind && apiVersionOf(type) === apiVersion);
    if (found === undefined)
      throw new Error(`the fake API server does not serve ${apiVersion} ${kind}; add it to "types"`);
    return found;
  }

  #nextUid(): string {
    const number = (++this.#uids).toString(16).padStart(12, "0");
    return `00000000-0000-4000-8000-${number}`;
  }
}

function selection({ namespace, query, type }: FakeRequest): Selects {
  const labels = parseLabelSelector(query.get("labelSelector") ?? "");
  const fields = parseFieldSelector(query.get("fieldSelector") ?? "");
  for (const { field } of fields.requirements) {
    if (field !== "metadata.name" && field !== "metadata.namespace") {
      throw badRequest(`field label not supported: ${field}`);
    }
  }
  return ({ metadata }) =>
    (!type.namespaced || namespace === undefined || metadata.namespace === namespace) &&
    matchesLabels(labels, metadata.labels ?? {}) &&
    matchesFields(fields, (field) => (field === "metadata.name" ? metadata.name : metadata.namespace));
}

function parseToken(token: string): readonly [number, string] {
  const value: unknown = JSON.parse(token);
  if (!Array.isArray(value)) throw badRequest("continue key is not valid");
  return [Number(value[0]), String(value[1])];
}

function json(status: number, value: unknown): HttpResponse {
  return {
    status,
    headers: { "content-type": "application/json" },
    body: new TextEncoder().encode(JSON.stringify(value)),
  };
}
