import { createOrUpdate, type KubeClient } from "@meridian/controller";
import { WorkSlices } from "@meridian/dns";
import { deepEqual, objectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { DecisionRecord } from "../decide/decision-record.ts";
import { decisionsAnnotation, type DnsEndpoint } from "../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../resources/resource-types.ts";
import { hasTruncatedMetadata, throwIfTruncated } from "../resources/truncated-maps.ts";
import { isWriteRejected } from "./api-errors.ts";
import { decisionAnnotator, digestOf, withoutDecisions, type Annotator } from "./decision-annotation.ts";

export interface EndpointWrite {
  readonly desired: DnsEndpoint;
  /** Applies the desired records and metadata to the stored object. It may return that object if nothing differs. */
  readonly mutate: (current: DnsEndpoint) => DnsEndpoint;
  /** The version in the informer cache. */
  readonly current: DnsEndpoint | undefined;
  readonly decisions: Iterable<DecisionRecord>;
  readonly signal: AbortSignal;
}

/** Writes DNSEndpoints with their decisions, or without them if the API server accepts only that. */
export class EndpointClient {
  readonly #client: Pick<KubeClient, "get" | "create" | "update">;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  /** The DNSEndpoints whose annotation was rejected or stripped. It is tried again when their records change. */
  readonly #unannotated = new Set<string>();

  constructor(
    client: Pick<KubeClient, "get" | "create" | "update">,
    runtime: Pick<Runtime, "clock" | "log">,
  ) {
    this.#client = client;
    this.#runtime = runtime;
  }

  async write(write: EndpointWrite): Promise<void> {
    const { desired, current, decisions } = write;
    const key = objectKey(desired.metadata);
    // A truncated spec is replaced anyway.
    if (hasTruncatedMetadata(current)) throwIfTruncated(current);
    if (this.#unannotated.has(key) && deepEqual(current?.spec?.endpoints, desired.spec?.endpoints)) {
      await this.#write(write, withoutDecisions);
      return;
    }
    const annotate = await new WorkSlices(backgroundClock(this.#runtime.clock)).finish(
      decisionAnnotator(decisions),
    );
    const hasDecisions = annotate !== withoutDecisions;
    try {
      const { metadata } = await this.#write(write, annotate);
      const isStripped = hasDecisions && metadata.annotations?.[decisionsAnnotation] === undefined;
      if (isStripped) this.#unannotated.add(key);
      else this.#unannotated.delete(key);
    } catch (error) {
      if (!isWriteRejected(error) || !hasDecisions) throw error;
      await this.#write(write, withoutDecisions);
      if (!this.#unannotated.has(key))
        this.#runtime.log.warn("the decisions annotation was rejected; writing the DNSEndpoint without it", {
          dnsEndpoint: key,
          error,
        });
      this.#unannotated.add(key);
    }
  }

  forget(key: string): void {
    this.#unannotated.delete(key);
  }

  async #write(
    { desired, mutate, current, signal }: EndpointWrite,
    annotate: Annotator,
  ): Promise<DnsEndpoint> {
    // Each of these steps reads all records, so other work runs between them if there are many.
    const slices = new WorkSlices(backgroundClock(this.#runtime.clock));
    const digest = digestOf(desired);
    await slices.pause();
    const mutated = current && mutate(current);
    await slices.pause();
    const updated = mutated && annotate(mutated, digest);
    await slices.pause();
    // Most reconciles change nothing, and need not annotate `desired`.
    if (current !== undefined && updated === current) return current;
    const { object } = await createOrUpdate(this.#client, dnsEndpointType, {
      desired: annotate(desired, digest),
      mutate: (stored) => (stored === current ? updated! : annotate(mutate(stored), digest)),
      current,
      signal,
    });
    await slices.pause();
    return object;
  }
}
