import { Controller, type ControllerMeter, type ControllerOptions } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";

/** Who is told of how writing for Gslbs goes. */
export interface WritingObservers {
  readonly meter?: ControllerMeter | undefined;
  /** A write failed, and is tried again. */
  readonly onFailure: (key: string) => void;
}

/** A controller that writes for Gslbs, by their keys. A write that is broken off counts as no failure. */
export function writingController(
  runtime: Pick<Runtime, "clock" | "log">,
  { meter, onFailure }: WritingObservers,
  work: Pick<ControllerOptions, "name" | "concurrency" | "reconcile">,
): Controller {
  return new Controller(runtime, {
    ...work,
    retryMsMax: 30_000,
    ...(meter === undefined ? {} : { meter }),
    reconcile: (key, signal) =>
      work.reconcile(key, signal).catch((error: unknown) => {
        if (!signal.aborted) onFailure(key);
        throw error;
      }),
  });
}
