import { setMaxListeners } from "node:events";
import type { KubeObject, AcceptedObject, ResourceType } from "@meridian/kube";
import { untilAborted } from "@meridian/runtime";
import { deadlineSignal } from "../deadline-signal.ts";
import type { CollectionClient } from "../reflector/reflector-options.ts";
import { Informer, type InformerOptions, type InformerRuntime, type InformerSelection } from "./informer.ts";

/** Options shared by all informers of a factory. */
export interface InformerFactoryOptions extends Pick<
  InformerOptions,
  "resyncMs" | "pageSize" | "watchList" | "wireFormat" | "compressed" | "onFailure"
> {
  readonly client: CollectionClient;
  /** The namespace for informers that do not select one. Default: all namespaces. */
  readonly namespace?: string;
  /** Applied to every object of every type, for example `dropManagedFields`. */
  readonly transform?: <T extends KubeObject>(object: T) => T;
}

/**
 * Shares one informer, and so one cache and one watch, per resource and selector, like client-go's
 * `SharedInformerFactory`.
 *
 * ```ts
 * const informers = new InformerFactory(runtime, { client, transform: dropManagedFields });
 * const services = informers.informer<Service>(serviceType);
 * const running = informers.run(signal);
 * await informers.synced();
 * ```
 */
export class InformerFactory {
  readonly #runtime: InformerRuntime;
  readonly #options: InformerFactoryOptions;
  readonly #informers = new Map<string, Informer<KubeObject>>();
  /** Set while the factory runs, to start informers that are requested later. */
  #start: ((informer: Informer<KubeObject>) => void) | undefined;

  constructor(runtime: InformerRuntime, options: InformerFactoryOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** All informers created so far. */
  get informers(): readonly Informer<KubeObject>[] {
    return [...this.#informers.values()];
  }

  /** Returns the shared informer for a type and selection. If the factory is running, a new informer starts at once. */
  informer<T extends AcceptedObject<Use> = KubeObject, Use extends string = "call">(
    type: ResourceType<T>,
    selection: InformerSelection = {},
  ): Informer<T> {
    const place = { ...this.#namespace(selection), ...selection };
    const key = keyOf(type, place);
    const known = this.#informers.get(key);
    if (known !== undefined) return known as unknown as Informer<T>;
    const { namespace: _, ...shared } = this.#options;
    const informer = new Informer<KubeObject>(this.#runtime, { ...shared, ...place, type });
    this.#informers.set(key, informer);
    this.#start?.(informer);
    return informer as unknown as Informer<T>;
  }

  /** Resolves when all informers created so far have synced. */
  async synced(): Promise<void> {
    await Promise.all(this.informers.map((informer) => informer.synced));
  }

  /**
   * Runs all informers, including those created later, until the signal aborts. Resolves when all have stopped. Do not
   * call it concurrently.
   *
   * @throws the error for which `onFailure` returned `stop`, after stopping the other informers
   */
  async run(signal: AbortSignal): Promise<void> {
    using stopping = deadlineSignal(this.#runtime.clock, { signal });
    setMaxListeners(0, stopping.signal); // One listener per informer is expected, so disable the leak warning.
    const running = new Set<Promise<void>>();
    let failure: { readonly error: unknown } | undefined;
    const ended = untilAborted(stopping.signal);
    this.#start = (informer) => {
      const run = informer.run(stopping.signal).catch((error: unknown) => {
        failure ??= { error };
        stopping.abort(error);
      });
      running.add(run);
      void run.finally(() => running.delete(run));
    };
    for (const informer of this.#informers.values()) this.#start(informer);
    try {
      await ended;
    } finally {
      this.#start = undefined;
      await Promise.all(running);
    }
    if (failure !== undefined) throw failure.error;
  }

  #namespace(selection: InformerSelection): { readonly namespace?: string } {
    const { namespace } = this.#options;
    return namespace === undefined || selection.namespaces !== undefined ? {} : { namespace };
  }
}

/** Equivalent selections get the same key, regardless of the order of their namespaces. */
function keyOf(type: ResourceType, selection: InformerSelection): string {
  const { namespace, namespaces = [namespace ?? null], labelSelector = "", fieldSelector = "" } = selection;
  const places = [...new Set(namespaces)].sort();
  return JSON.stringify([type.group, type.version, type.plural, places, labelSelector, fieldSelector]);
}
