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
import { kindName, type ObjectKind } from "../resources/object-kind.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { OptionalInformer } from "./optional-informer.ts";

/** What the copies are made with. */
export interface OptionalInformersOptions {
  readonly client: CollectionClient;
  readonly tasks: TaskScope;
}

/** An object before and after a change; one that came was not there before, one that is gone is not there after it. */
export interface ObjectPair {
  readonly old?: KubeObject;
  readonly now?: KubeObject;
}

/**
 * Copies of kinds whose CustomResourceDefinition may be missing, come and go while the operator runs, and of core kinds that
 * few need. A kind is followed from the first time that somebody asks for its copy, in the best version that is served, and costs nothing before.
 *
 *     const copies = new OptionalCopies(runtime, { client, tasks });
 *     const routes = copies.of(httpRouteKind);
 *     routes.addHandler({ onDelete: (route) => wake(route) });
 *     copies.onState((kind) => wakeAllOf(kind));
 *     copies.start();
 *     await copies.settled();
 *     routes.state; // { is: "absent" } until somebody installs the Gateway API
 */
export class OptionalInformers {
  readonly #runtime: InformerRuntime;
  readonly #options: OptionalInformersOptions;
  readonly #definitions: Informer<CustomResourceDefinition>;
  readonly #cache = new Map<string, OptionalInformer>();
  readonly #listeners: ((kind: ObjectKind) => void)[] = [];
  readonly #watchers: ((kind: ObjectKind, change: ObjectPair) => void)[] = [];
  /** True once the API server has denied a request for the CRDs. */
  #isDenied = false;
  #waiting: (() => void)[] = [];

  constructor(runtime: InformerRuntime, options: OptionalInformersOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#definitions = new Informer<CustomResourceDefinition>(runtime, {
      client: options.client,
      type: customResourceDefinitionType,
      transform: withoutSchemas,
      onFailure: (error) => {
        if (!isStatusError(error) || (error.code !== 401 && error.code !== 403)) return;
        this.#isDenied = true;
        // The informer keeps retrying, so CRDs that are installed later are found too.
        for (const copy of this.#cache.values()) this.#tell(copy);
      },
    });
    const changed = ({ metadata: { name = "" } }: CustomResourceDefinition): void => {
      const copy = this.#cache.get(name);
      if (copy !== undefined) this.#tell(copy);
    };
    this.#definitions.addHandler({
      onAdd: changed,
      onUpdate: (_old, definition) => changed(definition),
      onDelete: changed,
    });
  }

  /** The copies that there are now, for metrics. */
  get all(): readonly SourceInformer[] {
    return [this.#definitions, ...[...this.#cache.values()].flatMap(({ informer }) => informer ?? [])];
  }

  /** How many kinds were asked for. */
  get kindCount(): number {
    return this.#cache.size;
  }

  /** The copy of a kind, which is followed from now on. Handlers are added in the same turn. */
  of<T extends KubeObject>(kind: ObjectKind<T>): OptionalInformer<T> {
    const name = kindName(kind);
    const present = this.#cache.get(name);
    if (present !== undefined) return present as OptionalInformer<T>;
    const copy = new OptionalInformer<T>(this.#runtime, kind, {
      ...this.#options,
      onState: () => {
        for (const listener of this.#listeners) listener(kind);
        this.#release();
      },
    });
    const changed = (change: ObjectPair): void => {
      for (const watcher of this.#watchers) watcher(kind, change);
    };
    copy.addHandler({
      onAdd: (now) => changed({ now }),
      onUpdate: (old, now) => changed({ old, now }),
      onDelete: (old) => changed({ old }),
    });
    this.#cache.set(name, copy);
    queueMicrotask(() => this.#tell(copy));
    return copy;
  }

  /** Calls back whenever the copy of a kind is complete, absent or unreadable, and was not before. */
  onState(listener: (kind: ObjectKind) => void): void {
    this.#listeners.push(listener);
  }

  /** Calls back for each object of any copy that comes, changes or goes, those included that were there at first. */
  onChange(watcher: (kind: ObjectKind, change: ObjectPair) => void): void {
    this.#watchers.push(watcher);
  }

  /** Follows the definitions. */
  start(): void {
    this.#options.tasks.start("informer for customresourcedefinitions", (signal) =>
      this.#definitions.run(signal),
    );
    void this.#definitions.synced.then(() => {
      for (const copy of this.#cache.values()) this.#tell(copy);
    });
  }

  /** Resolves when it is known of each copy asked for what there is, or that it cannot be known. */
  async settled(): Promise<void> {
    // A copy that was asked for in this turn has not begun yet.
    await Promise.resolve();
    while ([...this.#cache.values()].some(({ state }) => state.is === "waiting"))
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  #tell(copy: OptionalInformer): void {
    const [firstVersion] = copy.kind.versions;
    // The core group has no definitions.
    if (copy.kind.group === "") return copy.serve(firstVersion);
    if (!this.#definitions.hasSynced) {
      if (this.#isDenied) this.#options.tasks.start("version probe", (signal) => this.#probe(copy, signal));
      return;
    }
    const { kind } = copy;
    const definition = this.#definitions.lister.get(kindName(kind));
    if (definition === undefined) return copy.serve(undefined);
    const refusal = refusalOf(definition);
    if (refusal !== undefined) return copy.unreadable(refusal);
    // One that was made a moment ago is served in a moment.
    if (!hasCondition(definition, "Established", "True")) return;
    const served = definition.spec.versions.flatMap((version) => (version.served ? [version.name] : []));
    const version = kind.versions.find((each) => served.includes(each));
    if (version !== undefined) return copy.serve(version);
    const texts = [served, kind.versions].map((versions) => versions.join(", "));
    copy.unreadable(
      `${kindName(kind)} has no supported version (served: ${texts[0]}; supported: ${texts[1]})`,
    );
  }

  /** Finds the served version by listing the kind, for roles that may not read CRDs, such as k8gb's. */
  async #probe(copy: OptionalInformer, signal: AbortSignal): Promise<void> {
    for (const version of copy.kind.versions) {
      try {
        await this.#options.client.listRaw({ ...copy.kind, version }, { limit: 1, signal }, () => {});
        return copy.serve(version);
      } catch (error) {
        signal.throwIfAborted();
        if (!isNotFound(error)) return copy.unreadable((error as Error).message);
      }
    }
    copy.serve(undefined);
  }

  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }
}

/** Why a definition will not be served. */
function refusalOf(definition: CustomResourceDefinition): string | undefined {
  const refused = (definition.status?.conditions ?? []).find(
    ({ type, status }) => type === "NamesAccepted" && status === "False",
  );
  return (
    refused && `the CustomResourceDefinition ${definition.metadata.name} is not served: ${refused.message}`
  );
}

function hasCondition(definition: CustomResourceDefinition, type: string, status: string): boolean {
  return (definition.status?.conditions ?? []).some((each) => each.type === type && each.status === status);
}

/** Schemas are most of a definition, and not of interest here. */
function withoutSchemas(definition: CustomResourceDefinition): CustomResourceDefinition {
  const { managedFields: _managed, annotations: _annotations, ...metadata } = definition.metadata;
  const versions = definition.spec.versions.map(({ name, served, storage }) => ({ name, served, storage }));
  return { ...definition, metadata, spec: { ...definition.spec, versions } };
}
