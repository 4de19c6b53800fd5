import type { Controller, KubeClient, Lister, ReconcileResult } from "@meridian/controller";
import { ingressType } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { writeEmbeddedIngress, type IngressCache } from "./embedded-ingress-writer.ts";
import type { ReferenceSource } from "../references/reference-source.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isTrimmed, wholeGslb } from "../resources/trimmed-gslb.ts";
import { rejectedRetryMs } from "../status/api-errors.ts";
import { writeController, type WritingObservers } from "../status/write-controller.ts";

export interface EmbeddedIngressOptions extends WritingObservers {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly cache: IngressCache &
    Pick<ReferenceSource, "omission"> & { readonly gslbs: { readonly lister: Pick<Lister<Gslb>, "get"> } };
  /** Only the leader writes to the API server. */
  readonly isLeader: () => boolean;
  /** Called when the API server rejects a Gslb's Ingress, or an earlier rejection no longer applies. */
  readonly onRejectionChange: (key: string) => void;
}

interface Rejection {
  /** The UID and generation of the Gslb whose Ingress was rejected. */
  readonly spec: string;
  readonly outcome: ReferenceOutcome;
  readonly retryAtMs: number;
}

const concurrency = 4;

/** Creates and updates the Ingresses that Gslbs embed in `spec.ingress`, and remembers rejected writes. */
export class EmbeddedIngressController {
  readonly controller: Controller;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: EmbeddedIngressOptions;
  readonly #rejections = new Map<string, Rejection>();
  /** For a Gslb with a trimmed spec, the versions of it and its Ingress that were last compared. Comparing them takes a request. */
  readonly #compared = new Map<string, string>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: EmbeddedIngressOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.controller = writeController(runtime, options, {
      name: "embedded-ingress",
      concurrency,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  /** Why the API server rejected the Ingress for the Gslb's current spec, if it did. */
  rejection(key: string): ReferenceOutcome | undefined {
    const rejection = this.#rejections.get(key);
    return rejection !== undefined && rejection.spec === this.#specVersion(key)
      ? rejection.outcome
      : undefined;
  }

  forget(key: string): void {
    this.#compared.delete(key);
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { clock } = this.#runtime;
    const { cache, isLeader, onRejectionChange } = this.#options;
    const gslb = cache.gslbs.lister.get(key);
    const spec = this.#specVersion(key);
    const before = this.#rejections.get(key);
    const delayMs = before?.spec === spec ? before.retryAtMs - clock.monotonicMs() : 0;
    if (delayMs > 0) return { requeueAfterMs: delayMs };
    const outcome = gslb === undefined || !isLeader() ? undefined : await this.#write(key, gslb, signal);
    if (outcome === undefined) {
      if (this.#rejections.delete(key)) onRejectionChange(key);
      return undefined;
    }
    this.#rejections.set(key, { spec, outcome, retryAtMs: clock.monotonicMs() + rejectedRetryMs });
    onRejectionChange(key);
    return { requeueAfterMs: rejectedRetryMs };
  }

  async #write(key: string, cached: Gslb, signal: AbortSignal): Promise<ReferenceOutcome | undefined> {
    const { client, cache } = this.#options;
    const options = { client, cache, log: this.#runtime.log, signal };
    if (!isTrimmed(cached, "spec.ingress")) return writeEmbeddedIngress(cached, options);
    const isIgnored = cache.omission?.(ingressType, key) !== undefined;
    const ingressVersion = isIgnored ? "ignored" : cache.ingresses.lister.get(key)?.metadata.resourceVersion;
    const versions = `${this.#specVersion(key)} ${ingressVersion}`;
    if (this.#compared.get(key) === versions) return undefined;
    const gslb = await wholeGslb(client, cached, signal);
    const outcome = gslb && (await writeEmbeddedIngress(gslb, options));
    if (gslb !== undefined && outcome === undefined && ingressVersion !== undefined)
      this.#compared.set(key, versions);
    return outcome;
  }

  #specVersion(key: string): string {
    const { uid, generation } = this.#options.cache.gslbs.lister.get(key)?.metadata ?? {};
    return `${uid} ${generation}`;
  }
}
