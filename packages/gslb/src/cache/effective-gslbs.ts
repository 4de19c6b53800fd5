import type { Informer, InformerHandler, Lister } from "@meridian/controller";
import { objectKey } from "@meridian/kube";
import type { Gslb } from "../resources/gslb.ts";
import { isMigrated } from "../resources/legacy-gslb.ts";
import type { OptionalInformer } from "./optional-informer.ts";

export interface GslbGroups {
  readonly canonical: Pick<Informer<Gslb>, "lister" | "addHandler">;
  readonly legacy: Pick<OptionalInformer<Gslb>, "get" | "informer" | "addHandler" | "state">;
}

/**
 * The Gslbs in effect, at most one per name: all `k8gb.io` Gslbs, and the legacy Gslbs that are not marked as migrated
 * and have no `k8gb.io` successor. Readers need not know a Gslb's group. When a successor takes over, handlers see one
 * update from the old object to the new one, and no deletion.
 */
export class EffectiveGslbs {
  readonly lister: Pick<Lister<Gslb>, "get" | "list" | "keys" | "size">;
  readonly #groups: GslbGroups;
  readonly #handlers: InformerHandler<Gslb>[] = [];
  /** By legacy informer. It saves decoding every legacy Gslb whenever all keys are needed. */
  readonly #unmigrated = new WeakMap<Informer<Gslb>, ReadonlyMap<string, true>>();

  constructor(groups: GslbGroups) {
    this.#groups = groups;
    const { canonical, legacy } = groups;
    const list = (namespace?: string): readonly Gslb[] => [
      ...canonical.lister.list(namespace),
      ...this.#legacy(namespace),
    ];
    const legacyKeys = (): readonly string[] => this.#legacyKeys();
    this.lister = {
      get: (key) => canonical.lister.get(key) ?? inEffect(legacy.get(key)),
      list,
      *keys() {
        yield* canonical.lister.keys();
        yield* legacyKeys();
      },
      get size() {
        return canonical.lister.size + legacyKeys().length;
      },
    };
    this.#watchLegacy();
  }

  /** True while the legacy informer has not synced or cannot list. */
  get isLegacyUnknown(): boolean {
    const { is } = this.#groups.legacy.state;
    return is === "waiting" || is === "unreadable";
  }

  /** Adds a handler, which first receives the existing Gslbs. Its `onMerge` also gets legacy ones that are not in effect. */
  addHandler(handler: InformerHandler<Gslb>): void {
    const { canonical, legacy } = this.#groups;
    for (const gslb of this.#legacy()) void handler.onAdd?.(gslb, { initial: true });
    this.#handlers.push(handler);
    canonical.addHandler({
      onAdd(gslb, about) {
        const before = inEffect(legacy.get(objectKey(gslb.metadata)));
        return before === undefined || about.initial
          ? handler.onAdd?.(gslb, about)
          : handler.onUpdate?.(before, gslb, { resync: false });
      },
      onUpdate: (old, gslb, about) => handler.onUpdate?.(old, gslb, about),
      onMerge: (change) => handler.onMerge?.(change),
      onDelete(gslb, about) {
        const next = inEffect(legacy.get(objectKey(gslb.metadata)));
        return next === undefined
          ? handler.onDelete?.(gslb, about)
          : handler.onUpdate?.(gslb, next, { resync: false });
      },
    });
  }

  #watchLegacy(): void {
    const { canonical, legacy } = this.#groups;
    const notify = async (old: Gslb | undefined, gslb: Gslb | undefined): Promise<void> => {
      const about = old ?? gslb;
      if (about === undefined || canonical.lister.has(objectKey(about.metadata))) return;
      for (const handler of this.#handlers) {
        if (old === undefined) await handler.onAdd?.(about, { initial: false });
        else if (gslb === undefined) await handler.onDelete?.(old, { missed: false });
        else await handler.onUpdate?.(old, gslb, { resync: false });
      }
    };
    legacy.addHandler({
      onAdd: (gslb) => notify(undefined, inEffect(gslb)),
      onUpdate: (old, gslb) => notify(inEffect(old), inEffect(gslb)),
      onDelete: (gslb) => notify(inEffect(gslb), undefined),
      onMerge: (change) => this.#handlers.forEach((handler) => handler.onMerge?.(change)),
    });
  }

  #legacy(namespace?: string): readonly Gslb[] {
    return this.#legacyKeys()
      .filter((key) => namespace === undefined || key.startsWith(`${namespace}/`))
      .map((key) => this.#groups.legacy.get(key)!);
  }

  #legacyKeys(): readonly string[] {
    const { canonical, legacy } = this.#groups;
    const { informer } = legacy;
    if (informer === undefined) return [];
    const unmigrated = this.#unmigrated.getOrInsertComputed(informer, () =>
      informer.addSummaries<true>("unmigrated", (gslb) => (isMigrated(gslb) ? undefined : true)),
    );
    return [...unmigrated.keys()].filter((key) => !canonical.lister.has(key));
  }
}

function inEffect(legacy: Gslb | undefined): Gslb | undefined {
  return legacy === undefined || isMigrated(legacy) ? undefined : legacy;
}
