import { truncatedMapOf, type EventRecorder, type KubeClient, type Lister } from "@meridian/controller";
import { WorkSlices } from "@meridian/dns";
import { objectKey, type ObjectMeta } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { Gslb, GslbStatus } from "../resources/gslb.ts";
import { typeOfGslb } from "../resources/legacy-gslb.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { isTrimmed, wholeGslb } from "../resources/trimmed-gslb.ts";
import { isStaleWrite } from "./api-errors.ts";
import { conditionEvents, eventSubjects } from "./gslb-events.ts";
import { isSameStatus } from "./same-status.ts";
import { WrittenStatuses } from "./written-statuses.ts";

export interface GslbClientOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update" | "updateStatus">;
  readonly cache: { readonly gslbs: { readonly lister: Pick<Lister<Gslb>, "get"> } };
  readonly events: Pick<EventRecorder, "record">;
}

/** Writes Gslb statuses if they differ, and reads Gslbs with its own status writes applied. */
export class GslbClient {
  readonly #clock: Clock;
  readonly #options: GslbClientOptions;
  /** The result of each status write. It is valid while the informer cache still holds `cached`. */
  readonly #written = new Map<string, { readonly gslb: Gslb; readonly cached: Gslb }>();
  readonly #statuses = new WrittenStatuses<GslbStatus>();

  constructor(clock: Clock, options: GslbClientOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** The newest known version of a Gslb, with any pruned status fields restored. `undefined` if it was deleted. */
  get(key: string): Gslb | undefined {
    const gslb = this.#newest(key);
    if (gslb === undefined) return undefined;
    const status = this.#statuses.of(key, gslb);
    return status === undefined || status === gslb.status ? gslb : { ...gslb, status };
  }

  /**
   * Updates a Gslb's status, and records events for the conditions that changed.
   *
   * @returns false if the Gslb was changed or deleted meanwhile, so that it must be read again
   */
  async writeStatus(gslb: Gslb, desired: GslbStatus, signal: AbortSignal): Promise<boolean> {
    const key = objectKey(gslb.metadata);
    const cached = this.#options.cache.gslbs.lister.get(key);
    if (await this.#isSame(gslb.status, desired)) return true;
    const metadata = await this.#metadataToSend(gslb, signal);
    if (metadata === undefined) return false;
    // The API server ignores the spec in a status update, so it may be trimmed.
    const { apiVersion, kind, spec } = gslb;
    try {
      const written = await this.#options.client.updateStatus<Gslb>(
        typeOfGslb(gslb),
        { apiVersion, kind, metadata, ...omitUndefined({ spec }), status: desired },
        { signal },
      );
      const isPruned = !(await this.#isSame(written.status, desired));
      if (cached !== undefined) this.#written.set(key, { gslb: withStatusOf(written, gslb), cached });
      if (isPruned) this.#statuses.set(key, desired, written);
      else this.#statuses.forget(key);
    } catch (error) {
      if (!isStaleWrite(error)) throw error;
      this.#written.delete(key);
      return false;
    }
    for (const note of conditionEvents(gslb.status, desired))
      for (const about of eventSubjects(gslb, note)) this.#options.events.record(about, note);
    return true;
  }

  forget(key: string): void {
    this.#written.delete(key);
    this.#statuses.forget(key);
  }

  /**
   * The API server keeps metadata that a status update lacks, but removes it from `managedFields`, so that
   * server-side apply no longer prunes it. Long maps are not read, because decoding them would delay other namespaces.
   */
  async #metadataToSend(gslb: Gslb, signal: AbortSignal): Promise<ObjectMeta | undefined> {
    if (!isTrimmed(gslb, "metadata") || truncatedMapOf(gslb) !== undefined) return gslb.metadata;
    const whole = await wholeGslb(this.#options.client, gslb, signal);
    if (whole === undefined) return undefined;
    const { labels = {}, annotations = {}, finalizers = [], ownerReferences = [] } = whole.metadata;
    return { ...gslb.metadata, labels, annotations, finalizers, ownerReferences };
  }

  /** Comparing a large status takes tens of milliseconds, so other work runs after each field. */
  async #isSame(stored: GslbStatus | undefined, desired: GslbStatus): Promise<boolean> {
    const slices = new WorkSlices(backgroundClock(this.#clock));
    const steps = isSameStatus(stored, desired);
    for (let step = steps.next(); ; step = steps.next()) {
      await slices.pause();
      if (step.done === true) return step.value;
    }
  }

  /**
   * Returns the result of the last status write until the informer cache changes, and the cached object after that. The
   * watch event can arrive before the write's response and together with a later change, so a changed cache may already
   * be newer than the write. If it is older, the next write conflicts and is retried.
   */
  #newest(key: string): Gslb | undefined {
    const cached = this.#options.cache.gslbs.lister.get(key);
    const written = this.#written.get(key);
    if (cached === undefined || written === undefined) return cached;
    if (cached === written.cached) return written.gslb;
    this.#written.delete(key);
    return cached;
  }
}

/** Takes only what a status update changes, because the response has what the informer cache omits. */
function withStatusOf(
  { metadata: { resourceVersion }, status }: Gslb,
  { status: _old, ...gslb }: Gslb,
): Gslb {
  return {
    ...gslb,
    metadata: { ...gslb.metadata, ...omitUndefined({ resourceVersion }) },
    ...omitUndefined({ status }),
  };
}
