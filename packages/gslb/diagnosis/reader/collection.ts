import {
  dropManagedFields,
  Informer,
  isApiError,
  type ApiError,
  type InformerRuntime,
  type InformerSelection,
  type KubeClient,
} from "@meridian/controller";
import { isForbidden, isNotFound, type KubeObject, type ResourceType } from "@meridian/kube";

/** A request that RBAC forbids. */
export interface Denial {
  readonly verb: string;
  /** Such as `gslbs.k8gb.io`. */
  readonly resource: string;
}

/** Whether the API server responded with a 5xx or 429, which may concern only one resource. */
export function isServerError(error: unknown): error is ApiError {
  return isApiError(error) && (error.code >= 500 || error.code === 429);
}

export interface CollectionOptions extends InformerSelection {
  readonly client: KubeClient;
  readonly type: ResourceType;
  /** Whether the cluster can be shown without it, so that a server error only sets `failure`. */
  readonly isOptional: boolean;
  readonly keepsManagedFields?: boolean;
  /** Called with the key of a changed object, or without one if the collection's state has changed. */
  readonly onChange: (key?: string) => void;
}

/**
 * An informer for a user who may lack the CRD or the permission. Such a collection is empty until that changes. If RBAC
 * forbids listing all namespaces, it lists the context's namespace.
 */
export class Collection<T extends KubeObject> {
  /** Resolves once the objects are listed, or are known to be unavailable. */
  readonly ready: Promise<void>;
  readonly #runtime: InformerRuntime;
  readonly #options: CollectionOptions;
  readonly #denials = new Map<string, Denial>();
  #informer: Informer<T> | undefined;
  readonly #ready = Promise.withResolvers<void>();
  /** Whether only the context's namespace is listed. */
  #isNarrowed = false;
  #failure: ApiError | undefined;
  #isNotFound = false;

  constructor(runtime: InformerRuntime, options: CollectionOptions) {
    this.#runtime = { ...runtime, detectsRestores: true };
    this.#options = options;
    this.ready = this.#ready.promise;
  }

  get isListed(): boolean {
    return this.#informer?.hasSynced === true;
  }

  get type(): ResourceType {
    return this.#options.type;
  }

  /** Whether the API server does not serve the resource. */
  get isMissing(): boolean {
    return this.#isNotFound && this.#informer?.connected !== true;
  }

  /** The server error that keeps an optional collection from being listed or watched. */
  get failure(): ApiError | undefined {
    return this.#informer?.connected === true ? undefined : this.#failure;
  }

  /** What RBAC still forbids. A list counts if it is forbidden across all namespaces. */
  get denials(): readonly Denial[] {
    return [...this.#denials.values()].filter(({ verb }) =>
      verb === "watch" ? this.#informer?.connected !== true : !this.isListed || this.#isNarrowed,
    );
  }

  get(key: string): T | undefined {
    return this.#informer?.getOnce(key);
  }

  keys(): Iterable<string> {
    return this.#informer?.lister.keys() ?? [];
  }

  list(): readonly T[] {
    return this.#informer?.lister.list() ?? [];
  }

  /** Runs until the signal aborts. @throws ApiError if the API server is unreachable or rejects the credentials */
  async run(signal: AbortSignal): Promise<void> {
    try {
      await this.#follow(this.#options, signal);
    } catch (error) {
      if (!isForbidden(error)) throw error;
      this.#isNarrowed = true;
      await this.#follow({ ...this.#options, namespace: this.#options.client.namespace }, signal);
    }
  }

  #follow({ onChange, isOptional, ...options }: CollectionOptions, signal: AbortSignal): Promise<void> {
    const canNarrow = options.type.namespaced && options.namespace === undefined;
    const informer: Informer<T> = new Informer<T>(this.#runtime, {
      ...options,
      ...(this.#options.keepsManagedFields !== true && { transform: dropManagedFields }),
      onFailure: (error, { kind }) => {
        const isListed = informer.hasSynced;
        const [before, wasNotFound] = [this.#failure, this.#isNotFound];
        this.#isNotFound = isNotFound(error);
        this.#failure = isOptional && isServerError(error) ? error : undefined;
        if (before?.message !== this.#failure?.message || wasNotFound !== this.#isNotFound) onChange();
        if (isApiError(error) && isForbidden(error)) {
          const isRepeated = this.#denials.has(error.verb) && !isListed;
          this.#denials.set(error.verb, { verb: error.verb, resource: error.resource });
          if (!isRepeated) onChange();
          // `run` tries again in the context's namespace.
          if (canNarrow && !isListed) return "stop";
        } else if (!isNotFound(error) && this.#failure === undefined) {
          // The informer recovers from the other kinds, but a first list that is throttled may never end.
          const isFatal =
            ["unreachable", "refused", "other"].includes(kind) || (kind === "busy" && !isListed);
          return isFatal ? "stop" : undefined;
        }
        // The resource is forbidden, missing or optional, so the cluster is shown without it while the informer retries.
        if (!isListed) this.#ready.resolve();
        return undefined;
      },
    });
    this.#informer = informer;
    void informer.addHandler({ onKey: ({ key }) => onChange(key) }).synced.then(() => {
      this.#failure = undefined;
      this.#isNotFound = false;
      this.#ready.resolve();
      onChange();
    });
    return informer.run(signal);
  }
}
