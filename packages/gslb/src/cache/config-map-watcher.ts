import { EventEmitter } from "node:events";
import { dropManagedFields, Informer, type CollectionClient } from "@meridian/controller";
import { configMapType, isForbidden, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";

export interface ConfigMapWatcherOptions {
  readonly client: CollectionClient;
  readonly namespace: string;
  readonly selector: { readonly labelSelector: string } | { readonly fieldSelector: string };
  /** Drops what is never read. Default: only `managedFields`. */
  readonly transform?: (object: ConfigMap) => ConfigMap;
  /** Whether to emit one `change` for a burst. Use it if a listener reads all objects. The first change is never delayed. */
  readonly batchesChanges?: boolean;
}

/** The pause after a `change` grows with the listeners' work, so that they take a bounded share of the time. */
const pauseMsPerObject = 0.25;
const pauseMsMax = 1_000;

/** Watches the ConfigMaps that match a selector in the operator's namespace. */
export class ConfigMapWatcher extends EventEmitter<{ change: [] }> {
  /** Resolves once they have been listed, or RBAC has forbidden it. */
  readonly loaded: Promise<void>;
  readonly #namespace: string;
  readonly #metadata: ReadonlyMap<string, ConfigMap["metadata"]>;
  readonly #informer: Informer<ConfigMap>;
  #cancelPause: (() => void) | undefined;
  #hasUnreportedChange = false;

  constructor(
    runtime: Pick<Runtime, "clock" | "log" | "random">,
    {
      client,
      namespace,
      selector,
      transform = dropManagedFields,
      batchesChanges = false,
    }: ConfigMapWatcherOptions,
  ) {
    super();
    const { promise: forbidden, resolve: onForbidden } = Promise.withResolvers<void>();
    this.#informer = new Informer<ConfigMap>(runtime, {
      client,
      type: configMapType,
      namespace,
      ...selector,
      transform,
      onFailure: (error) => {
        if (isForbidden(error)) onForbidden();
      },
    });
    this.#namespace = namespace;
    this.#metadata = this.#informer.addSummaries("metadata", ({ metadata }) => metadata);
    const changed = (): void => {
      const isPaused = this.#cancelPause !== undefined;
      this.#hasUnreportedChange = isPaused;
      if (isPaused) return;
      const pauseMs = Math.min(pauseMsMax, Math.floor(this.#metadata.size * pauseMsPerObject));
      if (batchesChanges && pauseMs > 0)
        this.#cancelPause = runtime.clock.after(pauseMs, () => {
          this.#cancelPause = undefined;
          if (this.#hasUnreportedChange) changed();
        });
      this.emit("change");
    };
    const { synced } = this.#informer.addHandler({
      onAdd: (_object, { initial }) => (initial ? undefined : changed()),
      onUpdate: changed,
      onDelete: changed,
    });
    this.loaded = Promise.race([synced.then(() => void this.emit("change")), forbidden]);
  }

  get objects(): readonly ConfigMap[] {
    return this.#informer.lister.list();
  }

  /** Unlike `objects`, this decodes no ConfigMap. */
  get metadata(): Iterable<ConfigMap["metadata"]> {
    return this.#metadata.values();
  }

  get(name: string): ConfigMap | undefined {
    return this.#informer.lister.get(`${this.#namespace}/${name}`);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#informer.run(signal).finally(() => this.#cancelPause?.());
  }
}
