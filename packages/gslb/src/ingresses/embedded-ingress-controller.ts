import type { Controller, KubeClient, Lister, ReconcileResult } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";
import type { ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { writeEmbeddedIngress, type IngressCache } from "./embedded-ingress-writer.ts";
import type { Gslb } from "../resources/gslb.ts";
import { rejectedRetryMs } from "../status/api-errors.ts";
import { writeController, type WritingObservers } from "../status/write-controller.ts";

export interface EmbeddedIngressOptions extends WritingObservers {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly cache: IngressCache & { readonly gslbs: { readonly lister: Pick<Lister<Gslb>, "get"> } };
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

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { clock, log } = this.#runtime;
    const { client, cache, isLeader, onRejectionChange } = this.#options;
    const gslb = cache.gslbs.lister.get(key);
    const spec = this.#specVersion(key);
    const before = this.#rejections.get(key);
    const delayMs = before?.spec === spec ? before.retryAtMs - clock.monotonicMs() : 0;
    if (delayMs > 0) return { requeueAfterMs: delayMs };
    const outcome =
      gslb === undefined || !isLeader()
        ? undefined
        : await writeEmbeddedIngress(gslb, { client, cache, log, signal });
    if (outcome === undefined) {
      if (this.#rejections.delete(key)) onRejectionChange(key);
      return undefined;
    }
    this.#rejections.set(key, { spec, outcome, retryAtMs: clock.monotonicMs() + rejectedRetryMs });
    onRejectionChange(key);
    return { requeueAfterMs: rejectedRetryMs };
  }

  #specVersion(key: string): string {
    const { uid, generation } = this.#options.cache.gslbs.lister.get(key)?.metadata ?? {};
    return `${uid} ${generation}`;
  }
}
