import { Controller, type ControllerMeter, type ControllerOptions } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";

export interface WritingObservers {
  readonly meter?: ControllerMeter | undefined;
  /** Called when a write has failed and will be retried. */
  readonly onFailure: (key: string) => void;
}

/** Creates a controller that writes objects for Gslbs, keyed by Gslb. An aborted write does not count as a failure. */
export function writeController(
  runtime: Pick<Runtime, "clock" | "log">,
  { meter, onFailure }: WritingObservers,
  work: Pick<ControllerOptions, "name" | "concurrency" | "reconcile">,
): Controller {
  return new Controller(runtime, {
    ...work,
    retryMsMax: 30_000,
    meter,
    reconcile: (key, signal) =>
      work.reconcile(key, signal).catch((error: unknown) => {
        if (!signal.aborted) onFailure(key);
        throw error;
      }),
  });
}
