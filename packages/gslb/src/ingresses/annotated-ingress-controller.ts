import {
  absentIfNotFound,
  Controller,
  watchMapped,
  type ControllerMeter,
  type EventRecorder,
  type KubeClient,
  type ReconcileResult,
} from "@meridian/controller";
import { WorkSlices } from "@meridian/dns";
import {
  controllerOf,
  deepEqual,
  ingressType,
  objectKey,
  parseObjectKey,
  type Ingress,
  type KubeObject,
} from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import {
  annotatedIngress,
  isAdoptable,
  removalPatch,
  matchesDesired,
  extraFields,
} from "./annotated-ingress.ts";
import { adoptedAnnotation, ownAnnotations, strategyAnnotation } from "../resources/gslb-annotations.ts";
import type { Gslb } from "../resources/gslb.ts";
import { gslbType } from "../resources/resource-types.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { isTrimmed } from "../resources/trimmed-gslb.ts";
import { isWriteRejected, rejectedRetryMs } from "../status/api-errors.ts";

export interface AnnotatedIngressOptions {
  readonly client: Pick<KubeClient, "get" | "apply" | "patch" | "delete">;
  readonly cache: Pick<ClusterCache, "ingresses" | "canonicalGslbs">;
  readonly events: Pick<EventRecorder, "record">;
  readonly meter?: ControllerMeter | undefined;
}

/** The server-side apply manager of the Gslb fields that come from annotations. */
const fieldManager = "meridian-annotated-ingress";
/** A watch event usually triggers the retry sooner, but there is none if the annotations were changed back before a relist. */
const retryForOutdatedCache = { requeueAfterMs: 30_000 };

/**
 * Creates a Gslb for each Ingress with the annotation `k8gb.io/strategy`, as k8gb does, and deletes it when the
 * annotation is removed. Server-side apply writes only the fields that come from annotations, so fields that users add
 * are kept. A user's own Gslb of the same name is left alone.
 */
export class AnnotatedIngressController {
  readonly controller: Controller;
  readonly #options: AnnotatedIngressOptions;
  readonly #log: Runtime["log"];
  readonly #clock: Runtime["clock"];

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: AnnotatedIngressOptions) {
    const { cache, meter } = options;
    this.#options = options;
    this.#log = runtime.log;
    this.#clock = runtime.clock;
    // Saves decoding an Ingress, which may be large, for each edit of the Gslb with its name.
    const annotated = cache.ingresses.addSummaries("annotated", ({ metadata }) =>
      metadata.annotations?.[strategyAnnotation] === undefined ? undefined : true,
    );
    this.controller = new Controller(runtime, {
      name: "annotated-ingress",
      retryMsMax: 30_000,
      meter,
      sources: [
        watchMapped(cache.ingresses, {
          keysOf: (ingress) => (ownAnnotations(ingress) === undefined ? [] : [objectKey(ingress.metadata)]),
          predicate: { onUpdate: (old, ingress) => !sameAnnotations(old, ingress) },
        }),
        watchMapped(cache.canonicalGslbs, {
          keysOf: (gslb) => {
            const key = objectKey(gslb.metadata);
            const isGenerated = controllerOf(gslb)?.kind === "Ingress";
            return isGenerated || annotated.has(key) ? [key] : [];
          },
          // Annotations do not change the generation, and a reconcile may have seen outdated ones in the cache.
          predicate: {
            onUpdate: (old, gslb) =>
              old.metadata.generation !== gslb.metadata.generation || !sameAnnotations(old, gslb),
          },
        }),
      ],
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { cache, events } = this.#options;
    await new WorkSlices(backgroundClock(this.#clock)).finish(cache.ingresses.decodeInSteps(key));
    const ingress = cache.ingresses.lister.get(key);
    // Do not recreate a Gslb that was garbage collected because its Ingress is deleted or terminating.
    if (ingress === undefined || ingress.metadata.deletionTimestamp !== undefined) return undefined;
    const parsed = annotatedIngress(ingress, cache.canonicalGslbs.lister.get(key));
    switch (parsed.result) {
      case "nothing":
        return this.#removeGslb(ingress, cache.canonicalGslbs.lister.get(key), signal);
      case "ignored":
        events.record(ingress, { type: "Warning", reason: "AnnotationIgnored", message: parsed.problem });
        return undefined;
      case "refused":
        events.record(ingress, { type: "Warning", reason: "AnnotationRefused", message: parsed.problem });
        return undefined;
      case "gslb":
        return this.#ensureGslb(ingress, parsed.gslb, signal);
    }
  }

  async #ensureGslb(ingress: Ingress, desired: Gslb, signal: AbortSignal): Promise<ReconcileResult> {
    const { client, cache, events } = this.#options;
    const key = objectKey(ingress.metadata);
    // Check the API server on a cache miss, so that a stale cache cannot cause a user's Gslb to be overwritten.
    // Trimmed metadata lacks the labels by which a deployment tool marks its objects.
    const cached = cache.canonicalGslbs.lister.get(key);
    const current =
      cached === undefined || isTrimmed(cached, "metadata") ? await this.#fetchGslb(ingress, signal) : cached;
    if (
      current !== undefined &&
      controllerOf(current)?.uid !== ingress.metadata.uid &&
      !isAdoptable(current, desired)
    ) {
      // The Gslb belongs to a previous Ingress of this name and is about to be garbage collected.
      if (controllerOf(current)?.kind === "Ingress") return undefined;
      const message = `Gslb ${key} already exists and is not owned by this Ingress; delete the Gslb, or remove the annotation ${strategyAnnotation}`;
      events.record(ingress, { type: "Warning", reason: "GslbNotOwned", message });
      return undefined;
    }
    const obsolete =
      current === undefined ? [] : await this.#applied(ingress, extraFields(current, desired), signal);
    if (current !== undefined && matchesDesired(current, desired) && obsolete.length === 0) return undefined;
    if (await this.#isOutdated(ingress, signal)) return retryForOutdatedCache;
    try {
      if (current !== undefined && controllerOf(current) === undefined)
        await this.#patch(current, { metadata: { annotations: { [adoptedAnnotation]: "true" } } }, signal);
      // Server-side apply alone would keep these fields in an adopted Gslb, where the restoring tool manages them too.
      if (obsolete.length > 0) await this.#patch(ingress, removalPatch(obsolete), signal);
      await client.apply(gslbType, desired, { fieldManager, force: true, signal });
    } catch (error) {
      if (!isWriteRejected(error)) throw error;
      const message = `the API server rejected the Gslb generated from annotation ${strategyAnnotation}: ${error.status.message ?? error.message}`;
      events.record(ingress, { type: "Warning", reason: "AnnotationRefused", message });
      return { requeueAfterMs: rejectedRetryMs };
    }
    if (current === undefined)
      this.#log.info("created a Gslb from Ingress annotations; write a Gslb manifest to use all options", {
        ingress: key,
      });
    return undefined;
  }

  /** Deletes the generated Gslb after the annotation is removed. A Gslb that k8gb or a user created is kept. */
  async #removeGslb(ingress: Ingress, gslb: Gslb | undefined, signal: AbortSignal): Promise<ReconcileResult> {
    if (gslb === undefined || controllerOf(gslb)?.uid !== ingress.metadata.uid) return undefined;
    const stored = await this.#fetchGslb(ingress, signal);
    if (stored === undefined || stored.metadata.uid !== gslb.metadata.uid) return undefined;
    if (appliedFields(stored) === undefined) return undefined;
    if (await this.#isOutdated(ingress, signal)) return retryForOutdatedCache;
    const { uid = "", resourceVersion = "" } = stored.metadata;
    if (stored.metadata.annotations?.[adoptedAnnotation] !== undefined) {
      // A user may have written it, so it is released and not deleted.
      const ownerReferences = stored.metadata.ownerReferences?.filter(
        (owner) => owner.uid !== ingress.metadata.uid,
      );
      const annotations = { [adoptedAnnotation]: null };
      await this.#patch(stored, { metadata: { resourceVersion, ownerReferences, annotations } }, signal);
      return undefined;
    }
    const ref = parseObjectKey(objectKey(stored.metadata));
    await this.#options.client.delete(gslbType, ref, { preconditions: { uid, resourceVersion }, signal });
    return undefined;
  }

  /** Every replica runs this controller. One whose Ingress cache is behind must not undo what another has written. */
  async #isOutdated(cached: Ingress, signal: AbortSignal): Promise<boolean> {
    const ref = parseObjectKey(objectKey(cached.metadata));
    const stored = await absentIfNotFound(this.#options.client.get<Ingress>(ingressType, ref, { signal }));
    if (stored === undefined) return true;
    // The cache may have trimmed the annotations, so the version is compared too.
    return (
      stored.metadata.resourceVersion !== cached.metadata.resourceVersion && !sameAnnotations(cached, stored)
    );
  }

  /** Those of the fields that this controller has applied. The others are the user's. */
  async #applied(
    ingress: Ingress,
    fields: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    if (fields.length === 0) return [];
    const applied = new Set(appliedFields(await this.#fetchGslb(ingress, signal))?.match(/(?<="f:)[^"]+/g));
    return fields.filter((field) => applied.has(field));
  }

  /** Patches the Gslb that has an object's name. */
  async #patch({ metadata }: Gslb | Ingress, body: object, signal: AbortSignal): Promise<void> {
    const ref = parseObjectKey(objectKey(metadata));
    await this.#options.client.patch(gslbType, ref, { type: "merge", body, signal });
  }

  #fetchGslb({ metadata }: Ingress, signal: AbortSignal): Promise<Gslb | undefined> {
    const ref = parseObjectKey(objectKey(metadata));
    return absentIfNotFound(this.#options.client.get<Gslb>(gslbType, ref, { signal }));
  }
}

/** This controller's `managedFields` entry as JSON, or `undefined` if it never applied to the Gslb. */
function appliedFields(gslb: Gslb | undefined): string | undefined {
  const entries = (gslb?.metadata.managedFields ?? []) as readonly {
    readonly manager?: string;
    readonly fieldsV1?: unknown;
  }[];
  const ours = entries.find(({ manager }) => manager === fieldManager);
  return ours && JSON.stringify(ours.fieldsV1 ?? {});
}

function sameAnnotations(old: KubeObject, now: KubeObject): boolean {
  return old.metadata.uid === now.metadata.uid && deepEqual(ownAnnotations(old), ownAnnotations(now));
}
