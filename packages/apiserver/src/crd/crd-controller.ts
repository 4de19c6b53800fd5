import {
  deepEqual,
  isConditionTrue,
  setCondition,
  type Condition,
  type CustomResourceDefinition,
} from "@meridian/kube";
import { WebhookClient } from "../admission/webhook-client.ts";
import { retryUntilDone } from "../background/retrying.ts";
import type { ApiContext } from "../context/api-context.ts";
import { listAndWatch, type StoreStep } from "../context/list-and-watch.ts";
import { collectionPrefix, refOf } from "../objects/object-store.ts";
import { asDefinition, cleanupFinalizer } from "../resource/builtin/custom-resource-definitions.ts";
import { type ApiObject, asObject, type ServedResource, storedResource } from "../resource/definition.ts";
import { ignoreNotFound, ignoreOutdated, updateByUid } from "../verbs/concurrent-writes.ts";
import { defaultDeleteOptions } from "../verbs/delete-options.ts";
import { deleteObject } from "../verbs/delete.ts";
import { decideNames, heldNames, type TakenNames } from "./accepted-names.ts";
import { webhookConversion } from "./conversion-webhook.ts";
import { definitionOfCrd } from "./definition-of-crd.ts";

/** The polling interval while the custom resources of a terminating CRD are being deleted. */
const retryMs = 250;

/** Starts the CRD controller, which registers stored CRDs for serving, updates their status and finalizes them. */
export function startCrdController(context: ApiContext): {
  readonly ready: Promise<void>;
  readonly stopped: Promise<void>;
} {
  const crds = context.registry.builtIn("apiextensions.k8s.io", "customresourcedefinitions");
  const loop = new CrdController(context, crds);
  let loaded: () => void = () => {};
  let failed: (error: unknown) => void = () => {};
  const ready = new Promise<void>((resolve, reject) => {
    loaded = resolve;
    failed = reject;
  });
  const stopped = loop.run(loaded).catch((error: unknown) => {
    failed(error);
    if (!context.closing.aborted)
      context.runtime.log.error("CRD controller failed; CRD changes are no longer processed", { error });
  });
  return { ready, stopped };
}

class CrdController {
  readonly #context: ApiContext;
  readonly #crds: ServedResource;
  readonly #webhooks: WebhookClient;
  /** Stored CRDs by name, with any status that is still being written. */
  readonly #cache = new Map<string, ApiObject>();
  /** The inputs that each CRD was last registered with, so that a status change does not register it again. */
  readonly #served = new Map<string, { readonly spec: unknown; readonly terminating: boolean }>();
  /** The UIDs of the CRDs that are being finalized. */
  readonly #finalizing = new Set<string | undefined>();
  readonly #tasks = new Set<Promise<void>>();

  constructor(context: ApiContext, crds: ServedResource) {
    this.#context = context;
    this.#crds = crds;
    this.#webhooks = new WebhookClient(context);
  }

  /** The loop never waits for a write, so a request that can read a CRD also finds it served. */
  async run(loaded: () => void): Promise<void> {
    for await (const step of listAndWatch(this.#context, collectionPrefix(this.#crds.definition))) {
      this.#apply(step);
      // Reconcile all CRDs, because a name that one has released may resolve another's conflict.
      for (const name of [...this.#cache.keys()]) this.#reconcile(name);
      loaded();
    }
    await Promise.all(this.#tasks);
  }

  #apply(step: StoreStep): void {
    if (step.kind === "state") {
      const present = new Map(
        step.records.map((record) => {
          const object = this.#context.objects.decode(this.#crds, record);
          return [object.metadata.name ?? "", object];
        }),
      );
      for (const name of [...this.#cache.keys()]) if (!present.has(name)) this.#cacheDelete(name);
      for (const [name, object] of present) this.#cachePut(name, object);
      return;
    }
    for (const event of step.events) {
      const record = event.type === "put" ? event.record : event.previous;
      const object = this.#context.objects.decode(this.#crds, record);
      const { name = "" } = object.metadata;
      if (event.type === "put") this.#cachePut(name, object);
      else this.#cacheDelete(name);
    }
  }

  /** If the CRD was deleted and recreated, discards all state of the old one first. */
  #cachePut(name: string, object: ApiObject): void {
    const before = this.#cache.get(name);
    if (before !== undefined && before.metadata.uid !== object.metadata.uid) this.#cacheDelete(name);
    this.#cache.set(name, object);
  }

  #cacheDelete(name: string): void {
    const object = this.#cache.get(name);
    this.#cache.delete(name);
    if (object === undefined || !this.#served.delete(name)) return;
    const { group, names } = asDefinition(object).spec;
    this.#context.registry.delete({ group, plural: names.plural });
  }

  #reconcile(name: string): void {
    const object = this.#cache.get(name);
    if (object === undefined) return;
    const crd = asDefinition(object);
    const terminating = object.metadata.deletionTimestamp !== undefined;
    const decision = decideNames(crd, this.#takenByOthers(crd));
    const established = isConditionTrue(conditionsNow(crd), "Established");
    if (decision.conflict === undefined || established) this.#serve(name, crd, terminating);

    if (terminating) {
      this.#finalize(name, crd);
      return;
    }
    const now = this.#context.runtime.clock.now();
    const status = {
      ...crd.status,
      acceptedNames: decision.accepted,
      conditions: conditionsOf(crd, { decision, established, now }),
    };
    if (deepEqual(status, crd.status)) return;
    // Update the cache immediately, so that the next CRD sees these names as taken.
    const decided = asObject({ ...object, status });
    this.#cache.set(name, decided);
    // This keeps the resource version as a precondition. After a conflict, the newer CRD is reconciled in turn.
    void this.#retry(name, "update CRD status", () => this.#update(crd, "status", () => decided));
  }

  #serve(name: string, crd: CustomResourceDefinition, terminating: boolean): void {
    const before = this.#served.get(name);
    if (before !== undefined && before.terminating === terminating && deepEqual(before.spec, crd.spec))
      return;
    // A CRD can be established despite this conflict: by a write to its status, or before the kind was built in.
    if (
      this.#context.registry.get({ group: crd.spec.group, plural: crd.spec.names.plural })?.custom === false
    )
      return;
    try {
      const convert = webhookConversion(crd, this.#webhooks, this.#context);
      this.#context.registry.set({ ...definitionOfCrd(crd, { terminating }), convert });
      this.#served.set(name, { spec: crd.spec, terminating });
    } catch (error) {
      // Validation rejects such schemas, but one stored by an older server must not block the other CRDs.
      this.#context.runtime.log.warn("failed to serve CRD", { definition: name, error });
    }
  }

  #takenByOthers(crd: CustomResourceDefinition): TakenNames {
    const resources = new Set<string>();
    const kinds = new Set<string>();
    for (const definition of this.#context.registry.all()) {
      if (definition.custom || definition.group !== crd.spec.group) continue;
      for (const of of [definition.plural, definition.singular, ...definition.shortNames]) resources.add(of);
      for (const of of [definition.kind, definition.listKind]) kinds.add(of);
    }
    for (const other of this.#cache.values()) {
      const definition = asDefinition(other);
      if (other.metadata.name === crd.metadata.name || definition.spec.group !== crd.spec.group) continue;
      const held = heldNames(definition);
      for (const of of held.resources) resources.add(of);
      for (const of of held.kinds) kinds.add(of);
    }
    return { resources, kinds };
  }

  /** Does nothing if the CRD was deleted or recreated, perhaps by another server, or if a precondition fails. */
  async #update(
    crd: CustomResourceDefinition,
    target: "object" | "status",
    change: (current: ApiObject) => ApiObject,
  ): Promise<void> {
    const { name = "", uid } = crd.metadata;
    const step = { ref: { name }, uid, target, change };
    await updateByUid(this.#context, this.#crds, step).catch(ignoreOutdated);
  }

  #finalize(name: string, crd: CustomResourceDefinition): void {
    const { finalizers = [], uid } = crd.metadata;
    if (this.#finalizing.has(uid) || !finalizers.includes(cleanupFinalizer)) return;
    this.#finalizing.add(uid);
    void this.#retry(name, "delete the custom resources of a terminating CRD", () =>
      this.#deleteInstances(name, crd),
    ).finally(() => this.#finalizing.delete(uid));
  }

  /** Retries until done and never rejects, so that a transient storage error cannot leave a CRD stuck. */
  async #retry(name: string, action: string, step: () => Promise<void>): Promise<void> {
    const task = retryUntilDone(this.#context, { action, definition: name }, step);
    this.#tasks.add(task);
    await task;
    this.#tasks.delete(task);
  }

  async #deleteInstances(name: string, crd: CustomResourceDefinition): Promise<void> {
    const { group, names } = crd.spec;
    const { clock } = this.#context.runtime;
    const terminating: NewCondition = {
      type: "Terminating",
      status: "True",
      reason: "InstanceDeletionInProgress",
      message: "CustomResource deletion is in progress",
    };
    await this.#update(crd, "status", (current) => {
      const stored = asDefinition(current);
      const conditions = setCondition(conditionsNow(stored), terminating, clock.now());
      return asObject({ ...current, status: { ...stored.status, conditions } });
    });
    for (;;) {
      const definition = this.#context.registry.get({ group, plural: names.plural });
      if (definition === undefined || !definition.custom) break;
      const resource = storedResource(definition);
      const objects = await this.#context.objects.all(resource);
      // Another server may have finished this deletion, and the objects may belong to a new CRD of the same name.
      const stored = await this.#context.objects.read(this.#crds, { name });
      if (stored?.object.metadata.uid !== crd.metadata.uid) return;
      for (const object of objects) {
        if (object.metadata.deletionTimestamp !== undefined) continue;
        const options = { ...defaultDeleteOptions, preconditions: { uid: object.metadata.uid ?? "" } };
        await ignoreNotFound(deleteObject(this.#context, resource, { ref: refOf(object), options }));
      }
      const { remaining, records } = await this.#context.objects.storage.list({
        prefix: collectionPrefix(definition),
        limit: 1,
      });
      if (remaining + records.length === 0) break;
      await clock.sleep(retryMs, this.#context.closing);
    }
    await this.#update(crd, "object", (current) => {
      const finalizers = (current.metadata.finalizers ?? []).filter((other) => other !== cleanupFinalizer);
      return { ...current, metadata: { ...current.metadata, finalizers } };
    });
  }
}

type NewCondition = Omit<Condition, "lastTransitionTime">;

/** The cast is safe because the server writes every field of these conditions. */
function conditionsNow(crd: CustomResourceDefinition): readonly Condition[] {
  return (crd.status?.conditions ?? []) as readonly Condition[];
}

function conditionsOf(
  crd: CustomResourceDefinition,
  found: {
    readonly decision: ReturnType<typeof decideNames>;
    readonly established: boolean;
    readonly now: number;
  },
): readonly Condition[] {
  const { conflict } = found.decision;
  const named: NewCondition =
    conflict === undefined
      ? { type: "NamesAccepted", status: "True", reason: "NoConflicts", message: "no conflicts found" }
      : { type: "NamesAccepted", status: "False", reason: conflict.reason, message: conflict.message };
  // An established CRD stays established and keeps the names that were already accepted.
  const established: NewCondition =
    conflict === undefined || found.established
      ? {
          type: "Established",
          status: "True",
          reason: "InitialNamesAccepted",
          message: "the initial names have been accepted",
        }
      : {
          type: "Established",
          status: "False",
          reason: "NotAccepted",
          message: "not all names are accepted",
        };
  return [named, established].reduce((all, next) => setCondition(all, next, found.now), conditionsNow(crd));
}
