import {
  dropManagedFields,
  Informer,
  type CollectionClient,
  type InformerHandler,
  type InformerOptions,
  type InformerRuntime,
} from "@meridian/controller";
import {
  apiVersionOf,
  deepEqual,
  isNotFound,
  isStatusError,
  objectKey,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import type { CacheBudget } from "./budget/cache-budget.ts";
import { routeEventBytesMax } from "./cache-transforms.ts";
import { isReferenceKind } from "../references/kinds/reference-kinds.ts";
import type { CacheState } from "../references/reference-source.ts";
import type { ObjectKind } from "../resources/object-kind.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

export interface OptionalInformerOptions {
  readonly client: CollectionClient;
  /** A scope of its own, which `stop` aborts. */
  readonly tasks: TaskScope;
  readonly budget?: CacheBudget | undefined;
  readonly onState: () => void;
}

interface RunningInformer<T extends KubeObject> {
  readonly version: string;
  readonly informer: Informer<T>;
  readonly tasks: TaskScope;
}

/**
 * The informer for one optional kind. Its cache is empty while the kind is not served. When the CRD is removed,
 * handlers get a deletion (`missed`) for each object. When the served version changes, the old cache is read until the
 * new one has synced, and handlers get an update for each object that is in both.
 */
export class OptionalInformer<T extends KubeObject = KubeObject> {
  readonly kind: ObjectKind<T>;
  readonly #runtime: InformerRuntime;
  readonly #options: OptionalInformerOptions;
  readonly #handlers: InformerHandler<T>[] = [];
  #state: CacheState = { is: "waiting" };
  /** The informer that is being read, and the one that replaces it once it has synced. */
  #current: RunningInformer<T> | undefined;
  #next: RunningInformer<T> | undefined;

  constructor(runtime: InformerRuntime, kind: ObjectKind<T>, options: OptionalInformerOptions) {
    this.#runtime = runtime;
    this.kind = kind;
    this.#options = options;
  }

  get state(): CacheState {
    return this.#state;
  }

  /** The informer that is being read. */
  get informer(): Informer<T> | undefined {
    return this.#current?.informer;
  }

  /** By `namespace/name`. */
  get(key: string): T | undefined {
    return this.#current?.informer.lister.get(key);
  }

  list(namespace?: string): readonly T[] {
    return this.#current?.informer.lister.list(namespace) ?? [];
  }

  /** Must be called before the first `serve`. */
  addHandler(handler: InformerHandler<T>): void {
    this.#handlers.push(handler);
  }

  /** Switches to this API version, or stops the informer if the kind is not served (`undefined`). */
  serve(version: string | undefined): void {
    if (this.#options.tasks.signal.aborted) return;
    if (version === undefined) return this.#drop();
    if (this.#next !== undefined ? this.#next.version === version : this.#current?.version === version)
      return;
    this.#next?.tasks.abort(new Error("the served API version changed"));
    this.#next = undefined;
    if (this.#current?.version === version) return;
    const run = this.#startInformer(version);
    this.#next = run;
    if (this.#state.is === "absent") this.#setState({ is: "waiting" });
    void run.informer.synced.then(() => this.#promote(run));
  }

  /** Stops for good, without events for the handlers. */
  stop(): void {
    this.#options.tasks.abort(new Error("no Gslb reads the kind"));
  }

  /** Reports that the kind cannot be listed. A cache that has already synced keeps serving its last known contents. */
  unreadable(message: string): void {
    if (this.#state.is !== "complete") this.#setState({ is: "unreadable", message });
  }

  #startInformer(version: string): RunningInformer<T> {
    const { group, plural, kind, namespaced } = this.kind;
    const type: ResourceType<T> = { group, version, plural, kind, namespaced };
    const options: InformerOptions<T> = {
      client: this.#options.client,
      type,
      ...decodingOf(this.kind),
      onFailure: (error, { failures }) => {
        const isForbidden = isStatusError(error) && (error.code === 401 || error.code === 403);
        // A new CRD may not be served yet, so a 404 is only conclusive for the core group.
        const isConclusive = isForbidden || (isNotFound(error) && group === "");
        const failuresMax = isConclusive ? 0 : isNotFound(error) ? 10 : 3;
        if (failures >= failuresMax) this.unreadable((error as Error).message);
      },
    };
    const { budget } = this.#options;
    const informer = budget?.informer(options) ?? new Informer<T>(this.#runtime, options);
    const previous = this.#current?.informer;
    const registration = informer.addHandler(this.#forwarder(previous));
    const tasks = this.#options.tasks.child();
    tasks.start(`informer for ${plural} in ${apiVersionOf(type)}`, async (signal) => {
      try {
        await informer.run(signal);
      } finally {
        budget?.release(informer);
      }
    });
    if (previous !== undefined)
      void registration.synced.then(() => this.#reportDeleted(previous, (key) => !informer.lister.has(key)));
    return { version, informer, tasks };
  }

  /** Forwards an informer's events to the handlers. Objects that the previous informer had are reported as updates. */
  #forwarder(previous: Informer<T> | undefined): InformerHandler<T> {
    // Synchronous while the handlers are, so that consecutive events share one `FanOut`.
    const forward = (call: (handler: InformerHandler<T>) => void | Promise<void>): void | Promise<void> =>
      this.#handlers.reduce<void | Promise<void>>(
        (running, handler) => (running === undefined ? call(handler) : running.then(() => call(handler))),
        undefined,
      );
    return {
      onAdd: (object, about) => {
        const old = about.initial ? previous?.lister.get(objectKey(object.metadata)) : undefined;
        return forward((handler) =>
          old === undefined
            ? handler.onAdd?.(object, about)
            : handler.onUpdate?.(old, object, { resync: false }),
        );
      },
      onUpdate: (old, object, about) => forward((handler) => handler.onUpdate?.(old, object, about)),
      onDelete: (object, about) => forward((handler) => handler.onDelete?.(object, about)),
      onMerge: (change) => this.#handlers.forEach((handler) => handler.onMerge?.(change)),
    };
  }

  #promote(run: RunningInformer<T>): void {
    if (this.#next !== run) return;
    this.#current?.tasks.abort(new Error("the served API version changed"));
    this.#current = run;
    this.#next = undefined;
    this.#setState({ is: "complete" });
  }

  #drop(): void {
    const previous = this.#current;
    for (const run of [previous, this.#next]) run?.tasks.abort(new Error("the kind is no longer served"));
    this.#current = undefined;
    this.#next = undefined;
    if (previous !== undefined) this.#reportDeleted(previous.informer, () => true);
    this.#setState({ is: "absent" });
  }

  #reportDeleted(informer: Informer<T>, isDeleted: (key: string) => boolean): void {
    this.#options.tasks.start("report deleted objects", async () => {
      for (const key of informer.lister.keys()) {
        const object = isDeleted(key) ? informer.lister.get(key) : undefined;
        if (object !== undefined)
          for (const handler of this.#handlers) await handler.onDelete?.(object, { missed: true });
      }
    });
  }

  #setState(state: CacheState): void {
    if (deepEqual(state, this.#state)) return;
    this.#state = state;
    this.#options.onState();
  }
}

function decodingOf<T extends KubeObject>(
  kind: ObjectKind<T>,
): Pick<InformerOptions<T>, "transform" | "decodeAhead" | "omitSpecAboveBytes"> {
  if (kind.trim !== undefined) return { transform: (object) => dropManagedFields(kind.trim!(object)) };
  return isReferenceKind(kind)
    ? { transform: dropManagedFields, omitSpecAboveBytes: routeEventBytesMax }
    : { transform: dropManagedFields, decodeAhead: true };
}
