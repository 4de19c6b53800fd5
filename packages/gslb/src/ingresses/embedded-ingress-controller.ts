import type { Controller, ReconcileResult } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";
import type { ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { writeEmbeddedIngress, type IngressCache } from "./embedded-ingress-writer.ts";
import type { GslbWriterOptions } from "../status/gslb-writer.ts";
import { rejectedRetryMs } from "../status/write-rejection.ts";
import { writingController } from "../status/writing-controller.ts";

/** What embedded Ingresses are written with. */
export interface EmbeddedIngressOptions extends Omit<GslbWriterOptions, "events"> {
  readonly cache: GslbWriterOptions["cache"] & IngressCache;
}

interface Refusal {
  /** Which spec of which Gslb it was. */
  readonly spec: string;
  readonly outcome: ReferenceOutcome;
  readonly retryAtMs: number;
}

const concurrency = 4;

/** Keeps the Ingresses that Gslbs embed as their specs say, and remembers those that the API server refuses. */
export class EmbeddedIngressController {
  readonly controller: Controller;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: EmbeddedIngressOptions;
  readonly #refusals = new Map<string, Refusal>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: EmbeddedIngressOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.controller = writingController(runtime, options, {
      name: "embedded-ingress",
      concurrency,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  /** Why the API server did not take the Ingress of a Gslb's present spec. */
  refusal(key: string): ReferenceOutcome | undefined {
    const refusal = this.#refusals.get(key);
    return refusal !== undefined && refusal.spec === this.#specOf(key) ? refusal.outcome : undefined;
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { clock, log } = this.#runtime;
    const { client, cache, isWriting, onRefusal } = this.#options;
    const gslb = cache.gslbs.lister.get(key);
    const spec = this.#specOf(key);
    const before = this.#refusals.get(key);
    const restMs = before?.spec === spec ? before.retryAtMs - clock.monotonicMs() : 0;
    if (restMs > 0) return { requeueAfterMs: restMs };
    const outcome =
      gslb === undefined || isWriting?.() === false
        ? undefined
        : await writeEmbeddedIngress(gslb, { client, cache, log, signal });
    if (outcome === undefined) {
      if (this.#refusals.delete(key)) onRefusal(key);
      return undefined;
    }
    this.#refusals.set(key, { spec, outcome, retryAtMs: clock.monotonicMs() + rejectedRetryMs });
    onRefusal(key);
    return { requeueAfterMs: rejectedRetryMs };
  }

  #specOf(key: string): string {
    const { uid, generation } = this.#options.cache.gslbs.lister.get(key)?.metadata ?? {};
    return `${uid} ${generation}`;
  }
}
