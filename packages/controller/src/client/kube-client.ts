import {
  apiVersionOf,
  metadataOf,
  type KubeList,
  type KubeObject,
  type ListMeta,
  type AcceptedObject,
  type ObjectLike,
  type ResourceType,
  type Status,
} from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { tryParseJson } from "@meridian/runtime/internal";
import { deadlineSignal } from "../deadline-signal.ts";
import { largeObjectBytes } from "../large-objects.ts";
import type { ApiConnections } from "./api-connections.ts";
import { ApiError } from "./api-error.ts";
import { clientTransport, type KubeClientOptions } from "./client-options.ts";
import type { CredentialSource } from "./credential.ts";
import { completeList } from "./list-response.ts";
import { withLimitedMaps } from "./map-limit.ts";
import type { ObjectReading } from "./object-reading.ts";
import { checkNamespace, checkReference, checkNoUnknownFields } from "./request-checks.ts";
import { subjectOf, type RequestSubject } from "./request-subject.ts";
import type {
  ApplyOptions,
  DeleteCollectionOptions,
  DeleteOptions,
  GetOptions,
  ListOptions,
  PartialObject,
  PatchOptions,
  RawOptions,
  RequestOptions,
  SelectionOptions,
  WatchOptions,
  WatchStream,
  WriteOptions,
} from "./requests.ts";
import { collectionPath, objectPath, refOf, withQuery, type ObjectRef } from "./resource-path.ts";
import { deadlineExceeded, type Exchange, type Transport } from "./transport.ts";
import { readRawList } from "./raw-list.ts";
import { decodeAhead } from "./decode-ahead.ts";
import { SlicedJsonParser } from "./sliced-json.ts";
import {
  openRawWatch,
  openWatchStream,
  withMapLimit,
  type RawWatch,
  type WatchBody,
} from "./watch-stream.ts";
import { responseFormat } from "./wire-format.ts";

/** Grace period after `timeoutSeconds` before the client closes a watch that the server left open. */
const watchSlackMs = 10_000;

/**
 * A client for one API server. It supports every API verb for any resource type, using plain objects.
 *
 * Every call ends by its deadline or when its signal aborts, and rejects with an `ApiError` or the signal's reason.
 * Requests are retried after a 429, and after a 5xx with `Retry-After` if that is safe, for up to ten attempts within
 * the deadline. Requests and watches share connections. Dispose of the client to close them.
 */
export class KubeClient implements AsyncDisposable {
  readonly origin: string;
  /** The default namespace. */
  readonly namespace: string;
  readonly #clock: Runtime["clock"];
  readonly #responseParser: SlicedJsonParser;
  /** Has priority, because all later events of a watch wait for it. */
  readonly #eventParser: SlicedJsonParser;
  readonly #transport: Transport;
  readonly #connections: ApiConnections;
  readonly #credentials: CredentialSource | undefined;
  readonly #deadlineMs: number;
  #closed = false;

  constructor(runtime: Pick<Runtime, "clock" | "network">, options: KubeClientOptions) {
    const { origin, transport, connections } = clientTransport(runtime, options);
    this.origin = origin;
    this.namespace = options.namespace ?? "default";
    this.#clock = runtime.clock;
    this.#responseParser = new SlicedJsonParser(runtime.clock);
    this.#eventParser = new SlicedJsonParser(runtime.clock, { hasPriority: true });
    this.#transport = transport;
    this.#connections = connections;
    this.#credentials = options.credentials;
    this.#deadlineMs = options.deadlineMs ?? 30_000;
  }

  /**
   * Runs the kubeconfig's exec plugin, if there is one, without a deadline. A command should call this before its first
   * request, whose deadline would otherwise include the time that a person takes to log in.
   *
   * @throws ControllerError `CredentialUnavailable`, which the next request reports too; the reason of the signal
   */
  async logIn(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    await this.#credentials?.logIn?.(options.signal ?? new AbortController().signal);
  }

  /** Gets an object or one of its subresources. */
  async get<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    ref: ObjectRef,
    options: GetOptions = {},
  ): Promise<T> {
    const { subresource, resourceVersion } = options;
    const subject = subjectOf("get", type, { ...ref, subresource });
    checkReference(type, ref, subject);
    const target = withQuery(objectPath(type, ref, subresource), { resourceVersion });
    return this.#object<T>({ method: "GET", target, subject }, options);
  }

  /** Lists a collection, or one page of it. Fills in `apiVersion` and `kind` on items if the server omits them. */
  async list<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    options: ListOptions = {},
  ): Promise<KubeList<T>> {
    const target = listTarget(type, options);
    const subject = subjectOf("list", type, { namespace: options.namespace });
    const list = completeList<T>(type, await this.#json({ method: "GET", target, subject }, options));
    if (list === undefined) throw malformed(subject, "the response is not a list");
    return list;
  }

  /**
   * Lists a collection, or one page of it, and passes each item to `onItem` undecoded as it arrives. Here `deadlineMs`
   * is an idle timeout: it limits the time without data, not the total time. The request is not retried once the body
   * has started.
   */
  async listRaw(
    type: ResourceType,
    options: ListOptions & RawOptions,
    onItem: (item: ObjectReading) => void,
  ): Promise<ListMeta> {
    const subject = subjectOf("list", type, { namespace: options.namespace });
    this.#checkOpen(subject);
    const target = listTarget(type, options);
    const { compressed } = options;
    const format = options.wireFormat?.of(type);
    const exchange: Exchange = { method: "GET", target, subject, format, compressed };
    const onRead = (item: ObjectReading): void => withLimitedMaps(item, options.mapLimit, onItem);
    return readRawList(
      { clock: this.#clock, transport: this.#transport, type, onItem: onRead },
      { exchange, signal: options.signal, deadlineMs: options.deadlineMs ?? this.#deadlineMs },
    );
  }

  /** Opens a watch and resolves when the server responds. Does not retry or reconnect. */
  async watch<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    options: WatchOptions = {},
  ): Promise<WatchStream<T>> {
    return openWatchStream<T>(await this.#openWatch(type, options));
  }

  /** Like `watch`, but does not decode the objects. */
  async watchRaw(type: ResourceType, options: WatchOptions & RawOptions = {}): Promise<RawWatch> {
    const source = await this.#openWatch(type, options);
    const watch = withMapLimit(openRawWatch(source, type), options.mapLimit);
    return options.decodeAhead === true && source.format === undefined
      ? decodeAhead(watch, this.#eventParser, options.signal)
      : watch;
  }

  /**
   * Creates an object and returns it as the server stored it. With a `subresource` such as `eviction`, posts the body
   * to that subresource of the object with the same name.
   */
  async create<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    object: NoInfer<T>,
    options: WriteOptions = {},
  ): Promise<T> {
    const { subresource } = options;
    const { name, generateName, namespace } = metadataOf(object);
    const ref = refOf({ name: name ?? generateName, namespace });
    const subject = subjectOf("create", type, { ...ref, subresource });
    // Reviews (such as TokenReview) have no name, so the server decides whether one is required.
    if (subresource === undefined) checkNamespace(type, ref, subject);
    else checkReference(type, ref, subject);
    const path =
      subresource === undefined ? collectionPath(type, namespace) : objectPath(type, ref, subresource);
    const target = withQuery(path, writeParameters(options));
    const body = withTypeMeta(type, object, options);
    return this.#object<T>({ method: "POST", target, subject, body }, options);
  }

  /**
   * Replaces an object. If it has a `resourceVersion`, the update conflicts when the stored version differs. Rejects a
   * cached object that has `unknownFields`.
   */
  async update<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    object: NoInfer<T>,
    options: WriteOptions = {},
  ): Promise<T> {
    const { subresource } = options;
    const ref = refOf(metadataOf(object));
    const subject = subjectOf("update", type, { ...ref, subresource });
    checkReference(type, ref, subject);
    checkNoUnknownFields(object, subject);
    const target = withQuery(objectPath(type, ref, subresource), writeParameters(options));
    const body = withTypeMeta(type, object, options);
    return this.#object<T>({ method: "PUT", target, subject, body }, options);
  }

  /** Replaces an object's status subresource. */
  updateStatus<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    object: NoInfer<T>,
    options: Omit<WriteOptions, "subresource"> = {},
  ): Promise<T> {
    return this.update(type, object, { ...options, subresource: "status" });
  }

  /** Patches an object. */
  async patch<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    ref: ObjectRef,
    patch: PatchOptions,
  ): Promise<T> {
    const { subresource } = patch;
    const subject = subjectOf(patch.type === "apply" ? "apply" : "patch", type, { ...ref, subresource });
    checkReference(type, ref, subject);
    const target = withQuery(objectPath(type, ref, subresource), {
      ...writeParameters(patch),
      force: patch.force,
    });
    const contentType = patchMediaTypes[patch.type];
    return this.#object<T>({ method: "PATCH", target, subject, body: patch.body, contentType }, patch);
  }

  /**
   * Server-side apply. Makes the field manager own exactly the fields in `object`, and creates the object if needed.
   * Unless `force` is set, conflicts with other managers fail with a 409 that has one cause per field.
   */
  apply<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    object: AcceptedObject<Use, ObjectLike | NoInfer<PartialObject<T>>>,
    options: ApplyOptions,
  ): Promise<T> {
    const body = withTypeMeta(type, object, options);
    return this.patch<T>(type, refOf(metadataOf(body)), { ...options, type: "apply", body });
  }

  /** Deletes an object. Resolves with a Status, or with the object if finalizers delay its deletion. */
  async delete(
    type: ResourceType,
    ref: ObjectRef,
    options: DeleteOptions = {},
  ): Promise<Status | KubeObject> {
    const subject = subjectOf("delete", type, ref);
    checkReference(type, ref, subject);
    const body = deleteBody(options);
    const target = objectPath(type, ref);
    return (await this.#json({ method: "DELETE", target, subject, body }, options)) as Status | KubeObject;
  }

  /**
   * Deletes all objects that match the selectors, or all objects if there are none. A namespaced type requires
   * `namespace`, because the API cannot delete across namespaces. Resolves with the deleted objects or a Status.
   */
  async deleteCollection(
    type: ResourceType,
    options: DeleteCollectionOptions = {},
  ): Promise<Status | KubeList> {
    const { namespace } = options;
    const subject = subjectOf("deletecollection", type, { namespace });
    checkNamespace(type, { namespace }, subject);
    const target = withQuery(collectionPath(type, namespace), selectionParameters(options));
    const body = deleteBody(options);
    return (await this.#json({ method: "DELETE", target, subject, body }, options)) as Status | KubeList;
  }

  /** Gets any path, such as `/version` or `/readyz`. Returns the parsed JSON, or the text if it is not JSON. */
  async getRaw(path: string, options: RequestOptions & { readonly accept?: string } = {}): Promise<unknown> {
    const subject = { verb: "get", resource: path };
    const { accept } = options;
    const text = await this.#text({ method: "GET", target: path, subject, accept }, options);
    const value = tryParseJson(text);
    return value === undefined ? text : value;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#credentials?.[Symbol.dispose]?.();
    await this.#connections[Symbol.asyncDispose]();
  }

  async #openWatch(type: ResourceType, options: WatchOptions & RawOptions): Promise<WatchBody> {
    const timeoutSeconds = options.timeoutSeconds ?? 300;
    const target = withQuery(collectionPath(type, options.namespace), {
      watch: 1,
      ...selectionParameters(options),
      resourceVersion: options.resourceVersion,
      resourceVersionMatch: options.resourceVersionMatch,
      allowWatchBookmarks: options.allowWatchBookmarks ?? true,
      sendInitialEvents: options.sendInitialEvents,
      timeoutSeconds,
    });
    const subject = subjectOf("watch", type, { namespace: options.namespace });
    this.#checkOpen(subject);
    const openMs = options.deadlineMs ?? this.#deadlineMs;
    // Two timeouts: one for the whole stream, and one for the response headers, which is cancelled once they arrive.
    const deadline = deadlineSignal(this.#clock, {
      signal: options.signal,
      ms: timeoutSeconds * 1000 + watchSlackMs,
      reason: () => {
        const message = `the server did not close the watch after its timeout of ${timeoutSeconds} s`;
        return new ApiError({ subject, reason: "DeadlineExceeded", message });
      },
    });
    const cancel = this.#clock.after(openMs, () => deadline.abort(deadlineExceeded(subject, openMs)));
    const endsAtMs = this.#clock.monotonicMs() + openMs;
    try {
      const format = options.wireFormat?.of(type);
      const response = await this.#transport.open(
        { method: "GET", target, subject, format, secondConnection: options.secondConnection },
        { signal: deadline.signal, endsAtMs },
      );
      return { body: response.body, deadline, subject, format: responseFormat(format, response.headers) };
    } catch (error) {
      deadline[Symbol.dispose]();
      throw error;
    } finally {
      cancel();
    }
  }

  async #object<T>(exchange: Exchange, options: RequestOptions): Promise<T> {
    const response = await this.#json(exchange, options);
    const { metadata, kind } = response as { readonly metadata?: unknown; readonly kind?: unknown };
    // Some subresources (eviction, binding) respond with a Status.
    if ((typeof metadata === "object" && metadata !== null) || kind === "Status") return response as T;
    throw malformed(exchange.subject, "the response has no metadata");
  }

  async #json(exchange: Exchange, options: RequestOptions): Promise<object> {
    const text = await this.#text(exchange, options);
    // A large list is usually read at startup, when no other work is waiting.
    const isLargeWrite = text.length > largeObjectBytes && exchange.body !== undefined;
    let response: unknown;
    try {
      response = isLargeWrite ? await this.#responseParser.parse(Buffer.from(text.trim())) : JSON.parse(text);
    } catch (cause) {
      throw malformed(exchange.subject, "the response is not valid JSON", cause);
    }
    if (typeof response === "object" && response !== null) return response;
    throw malformed(exchange.subject, "the response is not a JSON object");
  }

  async #text(exchange: Exchange, { signal, deadlineMs }: RequestOptions): Promise<string> {
    this.#checkOpen(exchange.subject);
    return this.#transport.text(exchange, { signal, deadlineMs: deadlineMs ?? this.#deadlineMs });
  }

  #checkOpen(subject: RequestSubject): void {
    if (!this.#closed) return;
    throw new ApiError({ subject, reason: "Closed", message: "the client is closed; create a new one" });
  }
}

const patchMediaTypes: Readonly<Record<PatchOptions["type"], string>> = {
  merge: "application/merge-patch+json",
  json: "application/json-patch+json",
  strategic: "application/strategic-merge-patch+json",
  // JSON is valid YAML, and this is the only apply media type that all server versions accept.
  apply: "application/apply-patch+yaml",
};

/** Other libraries' types make `apiVersion` and `kind` optional. A subresource may take another kind than `type`. */
function withTypeMeta(type: ResourceType, object: ObjectLike, { subresource }: WriteOptions): ObjectLike {
  if (object.apiVersion !== undefined && object.kind !== undefined) return object;
  if (subresource !== undefined && subresource !== "status") return object;
  return { ...object, apiVersion: object.apiVersion ?? apiVersionOf(type), kind: object.kind ?? type.kind };
}

function listTarget(type: ResourceType, options: ListOptions): string {
  return withQuery(collectionPath(type, options.namespace), {
    ...selectionParameters(options),
    limit: options.limit,
    continue: options.continueToken,
    resourceVersion: options.resourceVersion,
    resourceVersionMatch: options.resourceVersionMatch,
  });
}

function selectionParameters(options: SelectionOptions): Record<string, string | undefined> {
  return { labelSelector: options.labelSelector, fieldSelector: options.fieldSelector };
}

function writeParameters(options: WriteOptions): Record<string, string | undefined> {
  return {
    fieldManager: options.fieldManager,
    fieldValidation: options.fieldValidation,
    dryRun: options.dryRun === true ? "All" : undefined,
  };
}

function deleteBody(options: DeleteOptions): object {
  const { propagationPolicy, gracePeriodSeconds, preconditions } = options;
  return {
    apiVersion: "v1",
    kind: "DeleteOptions",
    propagationPolicy,
    gracePeriodSeconds,
    preconditions,
    dryRun: options.dryRun === true ? ["All"] : undefined,
  };
}

function malformed(subject: RequestSubject, what: string, cause?: unknown): ApiError {
  const message = `${what}; check that the address points to a Kubernetes API server`;
  return new ApiError({ subject, reason: "MalformedResponse", message, cause });
}
