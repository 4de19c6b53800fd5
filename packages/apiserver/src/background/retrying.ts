import { isConflict, isNotFound, StatusError } from "@meridian/kube";
import type { LogFields } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";

const retryMs = 1_000;

/**
 * Runs a controller's write to the object at `key`, and repeats it while storage fails. A conflict or a missing object is
 * ignored, because the watch delivers the newer state. A rejection is logged, so that one object cannot block the rest.
 */
export async function retrying(
  context: ApiContext,
  key: string,
  write: () => Promise<unknown>,
): Promise<void> {
  const { clock, log } = context.runtime;
  for (;;) {
    try {
      await write();
      return;
    } catch (error) {
      if (isConflict(error) || isNotFound(error) || context.closing.aborted) return;
      const rejected = error instanceof StatusError;
      log.warn(`failed to reconcile an object${rejected ? "" : "; retrying"}`, { key, error });
      if (rejected) return;
      await clock.sleep(retryMs, context.closing);
    }
  }
}

/** Repeats `work` until it succeeds or the server closes. Never rejects, so a storage error cannot stall a deletion. */
export async function retryUntilDone(
  { closing, runtime }: ApiContext,
  { action, ...subject }: { readonly action: string } & LogFields,
  work: () => Promise<void>,
): Promise<void> {
  while (!closing.aborted) {
    try {
      return await work();
    } catch (error) {
      if (closing.aborted) return;
      runtime.log.warn(`failed to ${action}; retrying`, { ...subject, error });
      await runtime.clock.sleep(retryMs, closing).catch(() => {});
    }
  }
}
