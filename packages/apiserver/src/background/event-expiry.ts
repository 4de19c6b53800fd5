import { parseTime } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import { refOf } from "../objects/object-store.ts";
import { lastSeenOf } from "../resource/builtin/events.ts";
import { ignoreOutdated } from "../verbs/concurrent-writes.ts";
import { defaultDeleteOptions } from "../verbs/delete-options.ts";
import { deleteObject } from "../verbs/delete.ts";

/** How long an event is retained after its last occurrence. */
const eventTtlMs = 60 * 60 * 1_000;
const sweepEveryMs = 60_000;

/** Deletes events that are older than an hour, until the server closes. */
export async function runEventExpiry(context: ApiContext): Promise<void> {
  const { clock } = context.runtime;
  while (!context.closing.aborted) {
    await clock.sleep(sweepEveryMs, context.closing);
    try {
      await deleteOldEvents(context, clock.now() - eventTtlMs);
    } catch (error) {
      // A transient storage error must not stop future sweeps.
      if (!context.closing.aborted)
        context.runtime.log.warn("failed to delete expired events; retrying at the next sweep", {
          error,
        });
    }
  }
}

async function deleteOldEvents(context: ApiContext, olderThan: number): Promise<void> {
  const events = context.registry.builtIn("", "events");
  for (const object of await context.objects.all(events)) {
    const lastSeen = parseTime(lastSeenOf(object));
    if (lastSeen === undefined || lastSeen >= olderThan) continue;
    const { resourceVersion = "" } = object.metadata;
    const options = { ...defaultDeleteOptions, preconditions: { resourceVersion } };
    // The event may already be deleted, or may have just recurred.
    await deleteObject(context, events, { ref: refOf(object), options }).catch(ignoreOutdated);
  }
}
