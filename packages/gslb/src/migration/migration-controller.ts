import {
  absentIfNotFound,
  Controller,
  ensureFinalizer,
  removeFinalizer,
  type ControllerMeter,
  type EventNote,
  type EventRecorder,
  type KubeClient,
  type ReconcileResult,
} from "@meridian/controller";
import {
  findCondition,
  ingressType,
  isAlreadyExists,
  objectKey,
  parseObjectKey,
  type Ingress,
  type KubeObject,
} from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { withConditions } from "../decide/conditions/condition-types.ts";
import { embeddedIngress } from "../resources/embedded-ingress.ts";
import type { Gslb } from "../resources/gslb.ts";
import {
  isMigrated,
  isMigrationRequested,
  legacyGslbs,
  migratedLabel,
  migrationFinalizer,
} from "../resources/legacy-gslb.ts";
import { kindName } from "../resources/object-kind.ts";
import { gslbType, legacyGslbType } from "../resources/resource-types.ts";
import { wholeGslb } from "../resources/trimmed-gslb.ts";
import { throwIfTruncated } from "../resources/truncated-maps.ts";
import { isWriteRejected, rejectedRetryMs } from "../status/api-errors.ts";
import { rejectedBy } from "../text/stored-messages.ts";
import { canonicalGslb, isEmbedding, specDifferences } from "./canonical-gslb.ts";
import { decideMigration, type MigrationStep } from "./migration-step.ts";

export interface LegacyMigrationOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "patch" | "updateStatus">;
  readonly cache: Pick<
    ClusterCache,
    "canonicalGslbs" | "legacyGslbs" | "endpoints" | "ingresses" | "optional"
  >;
  readonly events: Pick<EventRecorder, "record">;
  readonly meter?: ControllerMeter | undefined;
  /** Only the leader writes to the API server. Default: this replica is the leader. */
  readonly isLeader?: () => boolean;
}

/**
 * Migrates legacy Gslbs to `k8gb.io` on request. Each reconcile takes the next step based on the informer caches, and
 * the resulting watch event triggers the step after it. So a successor is in effect before anything is handed to it,
 * and a legacy Gslb is only labelled as migrated, or loses its finalizer, once it owns nothing that the successor
 * needs. The successor's own reconcile takes over the DNSEndpoint, in the same write as its records.
 */
export class LegacyMigrationController {
  readonly controller: Controller;
  readonly #options: LegacyMigrationOptions;
  readonly #log: Runtime["log"];
  readonly #clock: Runtime["clock"];
  /** The deduplication key of the last event for each Gslb. */
  readonly #lastEvents = new Map<string, string>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: LegacyMigrationOptions) {
    this.#options = options;
    this.#log = runtime.log;
    this.#clock = runtime.clock;
    this.controller = new Controller(runtime, {
      name: "legacy-migration",
      retryMsMax: 30_000,
      meter: options.meter,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  /** Enqueues every legacy Gslb, and subscribes to changes that affect them. */
  start(): void {
    const { canonicalGslbs, legacyGslbs: legacy, endpoints, ingresses, optional } = this.#options.cache;
    // Do not repeat the event for an already migrated Gslb at every startup.
    for (const key of legacy.informer?.lister.keys() ?? []) {
      const gslb = canonicalGslbs.lister.has(key) ? legacy.informer?.getOnce(key) : undefined;
      if (gslb !== undefined && isMigrated(gslb)) this.#lastEvents.set(key, eventKeyOf("replaced", gslb));
    }
    this.enqueueAll();
    optional.onChange((kind, { old, now }) => {
      if (kindName(kind) === kindName(legacyGslbs) && !sameRelevantFields(old, now))
        this.controller.enqueue(objectKey((now ?? old)?.metadata ?? {}));
    });
    for (const informer of [canonicalGslbs, endpoints, ingresses])
      informer.addHandler({
        onKey: ({ key, initial }) => {
          if (!initial && legacy.informer?.lister.has(key) === true) this.controller.enqueue(key);
        },
      });
  }

  enqueueAll(): void {
    for (const key of this.#options.cache.legacyGslbs.informer?.lister.keys() ?? [])
      this.controller.enqueue(key);
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { client, cache, isLeader } = this.#options;
    const legacy = cache.legacyGslbs.get(key);
    if (legacy === undefined) {
      this.#lastEvents.delete(key);
      return undefined;
    }
    if (isLeader?.() === false) return undefined;
    const successor = cache.canonicalGslbs.lister.get(key);
    const step = decideMigration({
      key,
      isDeleting: legacy.metadata.deletionTimestamp !== undefined,
      isRequested: isMigrationRequested(legacy),
      isMigrated: isMigrated(legacy),
      successor: successor && { differences: isMigrated(legacy) ? [] : specDifferences(legacy, successor) },
    });
    const hasFinalizer = legacy.metadata.finalizers?.includes(migrationFinalizer) === true;
    // A change replaces the whole list, and the cache may have dropped other controllers' finalizers.
    const object =
      hasFinalizer === (step.finalizer === "keep") ? legacy : await wholeGslb(client, legacy, signal);
    if (object === undefined) return undefined;
    const ours = { object, finalizer: migrationFinalizer, signal };
    if (step.finalizer === "keep") {
      const kept = await ensureFinalizer(client, legacyGslbType, ours);
      // The Gslb is deleted or terminating. Its watch event triggers another reconcile.
      if (kept?.metadata.deletionTimestamp !== undefined || kept === undefined) return undefined;
    }
    if (step.creates) return this.#create(legacy, signal);
    if (step.handsOver) {
      await this.#detachIngress(legacy, signal);
      const endpoint = cache.endpoints.lister.get(key);
      const isWaiting = successor !== undefined && endpoint !== undefined && isOwnedBy(endpoint, legacy);
      if (isWaiting) return undefined;
    }
    if (step.marksMigrated) await this.#markMigrated(legacy, signal);
    this.#recordOnce(legacy, step.event);
    if (step.finalizer === "drop") await removeFinalizer(client, legacyGslbType, ours);
    if (step.handsOver && legacy.metadata.deletionTimestamp === undefined)
      await this.#markIgnored(legacy, signal);
    return undefined;
  }

  /** Replaces the conditions of a Gslb that is no longer reconciled, which would otherwise stay True. */
  async #markIgnored(cached: Gslb, signal: AbortSignal): Promise<void> {
    const { client } = this.#options;
    const reason = "Superseded";
    const accepted = findCondition(cached.status?.conditions, "Accepted");
    if (accepted === undefined || accepted.reason === reason) return;
    const key = objectKey(cached.metadata);
    // This reconcile may have changed its labels or finalizers.
    const legacy = await client.get<Gslb>(legacyGslbType, parseObjectKey(key), { signal });
    if (legacy.status === undefined) return;
    const message = `this legacy Gslb is ignored; edit or create k8gb.io Gslb ${key} instead`;
    const conditions = withConditions([], [{ type: "Accepted", status: "False", reason, message }], {
      generation: legacy.metadata.generation,
      now: this.#clock.now(),
    });
    await client.updateStatus<Gslb>(
      legacyGslbType,
      { ...legacy, status: { ...legacy.status, conditions } },
      { signal },
    );
  }

  /**
   * The legacy Gslb can be deleted at any time. Its Ingress must be garbage collected with it if there is no successor,
   * and must survive if there is one. So the Ingress is detached just before the successor is created, after a dry run
   * succeeds.
   */
  async #create(cached: Gslb, signal: AbortSignal): Promise<{ readonly requeueAfterMs: number } | undefined> {
    const { client } = this.#options;
    const key = objectKey(cached.metadata);
    try {
      throwIfTruncated(cached);
      const legacy = await wholeGslb(client, cached, signal);
      if (legacy === undefined) return undefined;
      const successor = canonicalGslb(legacy);
      await client.create(gslbType, successor, { dryRun: true, signal });
      await this.#ensureIngress(legacy, signal);
      await this.#detachIngress(legacy, signal);
      await client.create(gslbType, successor, { signal });
      this.#log.info("created a k8gb.io Gslb from a legacy Gslb", { gslb: key });
    } catch (error) {
      // Its watch event triggers the next step.
      if (isAlreadyExists(error)) return undefined;
      if (!isWriteRejected(error)) throw error;
      const message = `${rejectedBy(error.message)} rejected the migration to k8gb.io: ${error.status.message ?? error.message}; this Gslb stays in effect with its existing DNSEndpoint`;
      const note: EventNote = { type: "Warning", reason: "LegacyMigrationRefused", message };
      this.#recordOnce(cached, { once: message, note });
      return { requeueAfterMs: rejectedRetryMs };
    }
    return undefined;
  }

  /** A legacy Gslb that was never reconciled has no Ingress yet, and its successor only refers to one. */
  async #ensureIngress(legacy: Gslb, signal: AbortSignal): Promise<void> {
    if (!isEmbedding(legacy) || (await this.#ingress(legacy, signal)) !== undefined) return;
    const { metadata, ...rest } = embeddedIngress(legacy);
    const { ownerReferences: _owners, ...ours } = metadata;
    await this.#options.client.create<Ingress>(ingressType, { ...rest, metadata: ours }, { signal });
  }

  /** Removes the legacy Gslb's owner reference from its generated Ingress, which then belongs to the user. */
  async #detachIngress(legacy: Gslb, signal: AbortSignal): Promise<void> {
    const ingress = isEmbedding(legacy) ? await this.#ingress(legacy, signal) : undefined;
    if (ingress === undefined || !isOwnedBy(ingress, legacy)) return;
    const { resourceVersion, ownerReferences = [] } = ingress.metadata;
    const others = ownerReferences.filter(({ uid }) => uid !== legacy.metadata.uid);
    const body = { metadata: { resourceVersion, ownerReferences: others } };
    await this.#patch(ingressType, ingress, { body, signal });
  }

  /** Falls back to the API server, because an Ingress that was just created is not in the cache yet. */
  async #ingress(legacy: Gslb, signal: AbortSignal): Promise<Ingress | undefined> {
    const key = objectKey(legacy.metadata);
    const { client, cache } = this.#options;
    const cached = cache.ingresses.lister.get(key);
    return cached ?? absentIfNotFound(client.get<Ingress>(ingressType, parseObjectKey(key), { signal }));
  }

  async #markMigrated(legacy: Gslb, signal: AbortSignal): Promise<void> {
    const body = { metadata: { labels: { [migratedLabel]: "true" } } };
    await this.#patch(legacyGslbType, legacy, { body, signal });
    this.#log.info("migrated a legacy Gslb", { gslb: objectKey(legacy.metadata) });
  }

  async #patch(
    type: typeof legacyGslbType,
    { metadata }: KubeObject,
    { body, signal }: { readonly body: object; readonly signal: AbortSignal },
  ): Promise<void> {
    const ref = parseObjectKey(objectKey(metadata));
    await absentIfNotFound(this.#options.client.patch(type, ref, { type: "merge", body, signal }));
  }

  #recordOnce(
    legacy: Gslb,
    event: MigrationStep["event"] | { readonly once: string; readonly note: EventNote },
  ): void {
    if (event === undefined) return;
    const key = objectKey(legacy.metadata);
    const eventKey = eventKeyOf(event.once, legacy);
    if (this.#lastEvents.get(key) === eventKey) return;
    this.#lastEvents.set(key, eventKey);
    this.#options.events.record(legacy, event.note);
  }
}

/** Includes the generation, so that editing an ignored Gslb produces another event. */
function eventKeyOf(once: string, { metadata }: Gslb): string {
  return `${once} ${metadata.uid} ${metadata.generation}`;
}

function isOwnedBy(object: KubeObject, { metadata }: Gslb): boolean {
  return (object.metadata.ownerReferences ?? []).some(({ uid }) => uid === metadata.uid);
}

/** Whether an update leaves the fields that migration depends on unchanged, as a status write does. */
function sameRelevantFields(old: Gslb | undefined, now: Gslb | undefined): boolean {
  return old !== undefined && now !== undefined && relevantFields(old) === relevantFields(now);
}

function relevantFields(legacy: Gslb): string {
  const { uid, generation, deletionTimestamp, finalizers } = legacy.metadata;
  return JSON.stringify([
    uid,
    generation,
    deletionTimestamp,
    finalizers?.includes(migrationFinalizer),
    isMigrationRequested(legacy),
    isMigrated(legacy),
  ]);
}
