import { isConflict } from "@meridian/kube";
import type { Clock, Random } from "@meridian/runtime";

/** Options for `retryOnConflict`. */
export interface ConflictRetryOptions {
  /** Default 5. */
  readonly attemptsMax?: number;
  readonly signal?: AbortSignal;
}

/** The delay between attempts, plus up to 10% jitter, as in client-go. Long enough for a watch event to arrive. */
const waitMs = 10;

/**
 * Retries `attempt` while it fails with 409 Conflict, like client-go's `RetryOnConflict`. Each attempt must reread the
 * object, or it conflicts again. Throws the last conflict when the attempts run out.
 */
export async function retryOnConflict<R>(
  runtime: { readonly clock: Pick<Clock, "sleep">; readonly random: Pick<Random, "float"> },
  attempt: () => Promise<R>,
  options: ConflictRetryOptions = {},
): Promise<R> {
  const attemptsMax = options.attemptsMax ?? 5;
  for (let count = 1; ; count++) {
    try {
      return await attempt();
    } catch (error) {
      if (!isConflict(error) || count >= attemptsMax) throw error;
    }
    await runtime.clock.sleep(waitMs * (1 + runtime.random.float() / 10), options.signal);
  }
}
