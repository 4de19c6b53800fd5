import type { KubeClient } from "@meridian/controller";
import { configMapType, isStatusError } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { fleetStateName } from "../state/cluster-state.ts";

export interface OutageProbe {
  readonly client: Pick<KubeClient, "get">;
  readonly namespace: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** One failed connection, as to one of several API servers, is not an outage. */
const attemptsMax = 3;
const retryMs = 200;

/**
 * Reads an object, which unlike a list from the watch cache also needs etcd. Any verdict on the request, even 403 or 404,
 * shows that the API server works.
 *
 * @returns the last error if the API server is unavailable
 */
export async function findOutage(
  clock: Pick<Clock, "monotonicMs" | "sleep">,
  { client, namespace, timeoutMs, signal }: OutageProbe,
): Promise<{ readonly error: unknown } | undefined> {
  const endMs = clock.monotonicMs() + timeoutMs;
  for (let attempt = 1; ; attempt++) {
    try {
      const deadlineMs = Math.max(retryMs, endMs - clock.monotonicMs());
      await client.get(configMapType, { namespace, name: fleetStateName }, { signal, deadlineMs });
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      if (isStatusError(error) && error.code < 500 && error.code !== 429) return undefined;
      if (attempt === attemptsMax || clock.monotonicMs() + retryMs >= endMs) return { error };
      await clock.sleep(retryMs, signal);
    }
  }
}
