import type { Runtime } from "@meridian/runtime";
import type { Gslb } from "../resources/gslb.ts";

const allowanceMs = 5_000;
/** Many times what a host needs, so that a slow CPU does not use up the allowance of a namespace with ordinary Gslbs. */
const allowanceMsPerHost = 5;

/**
 * Limits the time for which one namespace's references delay the operator's start. The memory budget does not, because a
 * refused Gslb is resolved too, and hundreds can refer to one large object.
 */
export class StartupAllowance {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  /** By namespace: the time spent beyond the allowance for its served hosts. */
  readonly #excessMs = new Map<string, number>();

  constructor(runtime: Pick<Runtime, "clock" | "log">) {
    this.#runtime = runtime;
  }

  /** Calls `resolve`, unless the Gslb's namespace has used up its allowance. */
  run<T>({ metadata: { namespace = "" }, status }: Gslb, resolve: () => T): T | undefined {
    const { clock, log } = this.#runtime;
    const beforeMs = this.#excessMs.get(namespace) ?? 0;
    if (beforeMs > allowanceMs) return undefined;
    const startMs = clock.monotonicMs();
    const result = resolve();
    const earnedMs = allowanceMsPerHost * (status?.servers?.length || 1);
    const excessMs = Math.max(0, beforeMs + clock.monotonicMs() - startMs - earnedMs);
    this.#excessMs.set(namespace, excessMs);
    if (excessMs > allowanceMs)
      log.warn("a namespace's references are slow to resolve; its Gslbs start with their stored records", {
        namespace,
      });
    return result;
  }
}
