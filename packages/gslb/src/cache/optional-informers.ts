import {
  Informer,
  type CollectionClient,
  type InformerRuntime,
  type SourceInformer,
} from "@meridian/controller";
import {
  customResourceDefinitionType,
  isNotFound,
  isStatusError,
  type CustomResourceDefinition,
  type KubeObject,
} from "@meridian/kube";
import type { CacheBudget } from "./budget/cache-budget.ts";
import { kindName, type ObjectKind } from "../resources/object-kind.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { OptionalInformer } from "./optional-informer.ts";

export interface OptionalInformersOptions {
  readonly client: CollectionClient;
  readonly tasks: TaskScope;
  readonly budget?: CacheBudget | undefined;
}

/** An object before and after a change. `old` is absent for an addition and `now` for a deletion. */
export interface ObjectPair {
  readonly old?: KubeObject | undefined;
  readonly now?: KubeObject | undefined;
}

/**
 * Informers for kinds whose CRD may be installed or removed while the operator runs, and for core kinds that few Gslbs
 * need. An informer starts when it is first requested, and watches the most preferred version that is served.
 */
export class OptionalInformers {
  readonly #runtime: InformerRuntime;
  readonly #options: OptionalInformersOptions;
  readonly #crds: Informer<CustomResourceDefinition>;
  readonly #informers = new Map<string, OptionalInformer>();
  /** The kinds that were requested since the last `stopUnused`. */
  readonly #requested = new Set<string>();
  readonly #listeners: ((kind: ObjectKind) => void)[] = [];
  readonly #watchers: ((kind: ObjectKind, change: ObjectPair) => void)[] = [];
  /** True once the API server has denied a request for the CRDs. */
  #isDenied = false;
  readonly #waiting: (() => void)[] = [];

  constructor(runtime: InformerRuntime, options: OptionalInformersOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#crds = new Informer<CustomResourceDefinition>(runtime, {
      client: options.client,
      type: customResourceDefinitionType,
      transform: withoutSchemas,
      onFailure: (error) => {
        if (!isStatusError(error) || (error.code !== 401 && error.code !== 403)) return;
        this.#isDenied = true;
        // The informer keeps retrying, so CRDs that are installed later are found too.
        for (const informer of this.#informers.values()) this.#selectVersion(informer);
      },
    });
    const changed = ({ metadata: { name = "" } }: CustomResourceDefinition): void => {
      const informer = this.#informers.get(name);
      if (informer !== undefined) this.#selectVersion(informer);
    };
    this.#crds.addHandler({ onAdd: changed, onUpdate: (_old, crd) => changed(crd), onDelete: changed });
  }

  /** The active informers, for metrics. */
  get all(): readonly SourceInformer[] {
    return [this.#crds, ...[...this.#informers.values()].flatMap((each) => each.informer ?? [])];
  }

  get kindCount(): number {
    return this.#informers.size;
  }

  /** Whether a CRD is known not to exist. */
  lacksCrd(name: string): boolean {
    return this.#crds.hasSynced && !this.#crds.lister.has(name);
  }

  /** Returns the informer for a kind, and starts it in a microtask if it is new. Add handlers synchronously. */
  of<T extends KubeObject>(kind: ObjectKind<T>): OptionalInformer<T> {
    const name = kindName(kind);
    this.#requested.add(name);
    const present = this.#informers.get(name);
    if (present !== undefined) return present as OptionalInformer<T>;
    const informer = new OptionalInformer<T>(this.#runtime, kind, {
      ...this.#options,
      tasks: this.#options.tasks.child(),
      onState: () => {
        for (const listener of this.#listeners) listener(kind);
        for (const resolve of this.#waiting.splice(0)) resolve();
      },
    });
    const changed = (change: ObjectPair): void => {
      for (const watcher of this.#watchers) watcher(kind, change);
    };
    informer.addHandler({
      onAdd: (now) => changed({ now }),
      onUpdate: (old, now) => changed({ old, now }),
      onDelete: (old) => changed({ old }),
      onMerge: ({ old, object: now }) => changed({ old, now }),
    });
    this.#informers.set(name, informer);
    queueMicrotask(() => this.#selectVersion(informer));
    return informer;
  }

  /** Stops the informers of other kinds than `used`. A recent request counts as use, because its reconcile may not have finished. */
  stopUnused(used: ReadonlySet<string>): void {
    for (const [name, informer] of this.#informers) {
      if (used.has(name) || this.#requested.has(name) || informer.state.is === "waiting") continue;
      this.#informers.delete(name);
      informer.stop();
    }
    this.#requested.clear();
  }

  onState(listener: (kind: ObjectKind) => void): void {
    this.#listeners.push(listener);
  }

  /** Calls the watcher for every added, updated or deleted object of any kind, including those in the initial list. */
  onChange(watcher: (kind: ObjectKind, change: ObjectPair) => void): void {
    this.#watchers.push(watcher);
  }

  start(): void {
    this.#options.tasks.start("informer for customresourcedefinitions", (signal) => this.#crds.run(signal));
    void this.#crds.synced.then(() => {
      for (const informer of this.#informers.values()) this.#selectVersion(informer);
    });
  }

  /** Resolves when every requested informer has synced, or its kind is absent or unreadable. */
  async settled(): Promise<void> {
    // Let informers that were just requested start.
    await Promise.resolve();
    while ([...this.#informers.values()].some(({ state }) => state.is === "waiting"))
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  #selectVersion(informer: OptionalInformer): void {
    const [firstVersion] = informer.kind.versions;
    // The core group has no CRDs.
    if (informer.kind.group === "") return informer.serve(firstVersion);
    if (!this.#crds.hasSynced) {
      if (this.#isDenied)
        this.#options.tasks.start("version probe", (signal) => this.#probe(informer, signal));
      return;
    }
    const { kind } = informer;
    const crd = this.#crds.lister.get(kindName(kind));
    if (crd === undefined && kind.mayBeAggregated === true)
      return this.#options.tasks.start("version probe", (signal) => this.#probe(informer, signal));
    if (crd === undefined) return informer.serve(undefined);
    const rejection = rejectionOf(crd);
    if (rejection !== undefined) return informer.unreadable(rejection);
    // A new CRD becomes established shortly, which triggers another update.
    if (!crd.status?.conditions?.some(({ type, status }) => type === "Established" && status === "True"))
      return;
    const served = crd.spec.versions.flatMap((version) => (version.served ? [version.name] : []));
    const version = kind.versions.find((each) => served.includes(each));
    if (version !== undefined) return informer.serve(version);
    const texts = [served, kind.versions].map((versions) => versions.join(", "));
    informer.unreadable(
      `${kindName(kind)} has no supported version (served: ${texts[0]}; supported: ${texts[1]})`,
    );
  }

  /** Finds the served version by listing the kind, for an aggregated API or a role that may not read CRDs, such as k8gb's. */
  async #probe(informer: OptionalInformer, signal: AbortSignal): Promise<void> {
    for (const version of informer.kind.versions) {
      try {
        await this.#options.client.listRaw({ ...informer.kind, version }, { limit: 1, signal }, () => {});
        return informer.serve(version);
      } catch (error) {
        signal.throwIfAborted();
        if (isNotFound(error)) continue;
        informer.unreadable((error as Error).message);
        // No CRD event will trigger another attempt, so the informer retries by itself.
        if (informer.kind.mayBeAggregated === true) informer.serve(version);
        return;
      }
    }
    informer.serve(undefined);
  }
}

/** Why the API server will not serve a CRD, if it has rejected its names. */
function rejectionOf(crd: CustomResourceDefinition): string | undefined {
  const rejected = (crd.status?.conditions ?? []).find(
    ({ type, status }) => type === "NamesAccepted" && status === "False",
  );
  return rejected && `the CustomResourceDefinition ${crd.metadata.name} is not served: ${rejected.message}`;
}

/** Schemas make up most of a CRD's size and are not needed here. */
function withoutSchemas(crd: CustomResourceDefinition): CustomResourceDefinition {
  const { managedFields: _managed, annotations: _annotations, ...metadata } = crd.metadata;
  const versions = crd.spec.versions.map(({ name, served, storage }) => ({ name, served, storage }));
  return { ...crd, metadata, spec: { ...crd.spec, versions } };
}
