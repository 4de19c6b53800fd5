import type { EventRecorder, KubeClient } from "@meridian/controller";
import { deepEqual } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { withConditions, type ConditionOutcome } from "../decide/conditions/condition-types.ts";
import type { ZonePair } from "../names/zone-names.ts";
import { zoneDelegationType } from "../resources/resource-types.ts";
import {
  zoneDelegationFinalizer,
  type DnsServerEntry,
  type ZoneDelegation,
  type ZoneDelegationStatus,
} from "../resources/zone-delegation.ts";
import { isStaleWrite } from "../status/api-errors.ts";
import { conditionEvents } from "../status/gslb-events.ts";
import { WrittenStatuses } from "../status/written-statuses.ts";
import { shortText } from "../text/short-text.ts";
import { delegatedAnnotation, delegatedText } from "./delegated-zones-annotation.ts";
import { sameEntries } from "./discovery/dns-server-entries.ts";

export interface ZoneDelegationWriterOptions {
  readonly client: Pick<KubeClient, "update" | "updateStatus">;
  readonly events: Pick<EventRecorder, "record">;
}

/**
 * Updates the finalizer, annotations and status of ZoneDelegations, skipping writes that would change nothing.
 * Condition changes are also recorded as Events, even if k8gb's CRD prunes the conditions.
 */
export class ZoneDelegationWriter {
  readonly #clock: Pick<Clock, "now">;
  readonly #options: ZoneDelegationWriterOptions;
  readonly #written = new WrittenStatuses<ZoneDelegationStatus>();

  constructor(clock: Pick<Clock, "now">, options: ZoneDelegationWriterOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /**
   * Adds or removes the finalizer and, if `pairs` is given, records them in the `meridian/delegated` annotation.
   *
   * @returns true after a write or a conflict, in which case the caller's object is stale
   */
  async writeMetadata(
    zone: ZoneDelegation,
    wanted: { readonly hasFinalizer: boolean; readonly pairs?: readonly ZonePair[] },
    signal: AbortSignal,
  ): Promise<boolean> {
    const others = (zone.metadata.finalizers ?? []).filter((each) => each !== zoneDelegationFinalizer);
    const isKept = (zone.metadata.finalizers ?? []).includes(zoneDelegationFinalizer) === wanted.hasFinalizer;
    const finalizers = wanted.hasFinalizer ? [...others, zoneDelegationFinalizer] : others;
    const { annotations: present, ...rest } = zone.metadata;
    const recorded = present?.[delegatedAnnotation];
    const value = wanted.pairs === undefined ? recorded : delegatedText(wanted.pairs);
    if (isKept && value === recorded) return false;
    const annotations: Record<string, string> = { ...present };
    if (value === undefined) delete annotations[delegatedAnnotation];
    else annotations[delegatedAnnotation] = value;
    const metadata = {
      ...rest,
      ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
      ...(isKept ? {} : { finalizers }),
    };
    try {
      await this.#options.client.update(zoneDelegationType, { ...zone, metadata }, { signal });
    } catch (error) {
      if (!isStaleWrite(error)) throw error;
    }
    return true;
  }

  /**
   * Updates the status and records Events for changed conditions.
   *
   * @returns false after a conflict, in which case the object must be read again
   */
  async writeStatus(
    zone: ZoneDelegation,
    found: {
      readonly dnsServers: readonly DnsServerEntry[];
      readonly conditions: readonly ConditionOutcome[];
    },
    signal: AbortSignal,
  ): Promise<boolean> {
    const { name = "", generation } = zone.metadata;
    const before = this.#written.of(name, zone);
    const entries = before?.dnsServers ?? [];
    // Messages quote providers and peers, and one that is too long would fail the whole write.
    const outcomes = found.conditions.map((each) => ({ ...each, message: shortText(each.message) }));
    const wanted: ZoneDelegationStatus = {
      dnsServers: sameEntries(entries, found.dnsServers) ? entries : found.dnsServers,
      conditions: withConditions(before?.conditions, outcomes, {
        generation,
        now: this.#clock.now(),
      }),
      ...(generation === undefined ? {} : { observedGeneration: generation }),
    };
    if (deepEqual(before, wanted)) return true;
    try {
      const stored = await this.#options.client.updateStatus<ZoneDelegation>(
        zoneDelegationType,
        { ...zone, status: wanted },
        { signal },
      );
      this.#written.set(name, wanted, stored);
    } catch (error) {
      if (!isStaleWrite(error)) throw error;
      return false;
    }
    for (const note of conditionEvents(before, wanted)) this.#options.events.record(zone, note);
    return true;
  }

  forget(name: string): void {
    this.#written.forget(name);
  }
}
