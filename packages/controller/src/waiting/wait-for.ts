import { objectKey, type KubeObject, type ObjectLike, type ResourceType } from "@meridian/kube";
import { absentIfNotFound } from "../client/absent-if-not-found.ts";
import type { KubeClient } from "../client/kube-client.ts";
import { describeTarget, refOf } from "../client/resource-path.ts";
import { ControllerError } from "../controller-error.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import { Informer, type InformerRuntime } from "../informer/informer.ts";

/** Options for `waitFor`. */
export interface WaitForOptions<T extends ObjectLike = KubeObject> {
  readonly type: ResourceType<T>;
  readonly namespace?: string;
  readonly name: string;
  /** The condition. It receives `undefined` while the object does not exist. If it throws, `waitFor` rejects. */
  readonly until: (object: T | undefined) => boolean;
  readonly signal?: AbortSignal;
  /** Timeout in milliseconds. Default 60,000. */
  readonly deadlineMs?: number;
}

/**
 * Waits until an object meets a condition, and resolves with that state. Broken watches are resumed, and none stays
 * open afterwards. Intermediate states may be skipped, so wait for a condition that persists.
 *
 * ```ts
 * await waitFor(runtime, client, { type: jobType, namespace, name, until: (job) => job?.status?.succeeded === 1 });
 * await waitFor(runtime, client, { type: podType, namespace, name, until: (pod) => pod === undefined }); // deleted
 * ```
 *
 * @throws ControllerError `DeadlineExceeded`; ApiError if the object cannot be read; any error from `until`; the
 * signal's reason
 */
export async function waitFor<T extends ObjectLike = KubeObject>(
  runtime: InformerRuntime,
  client: Pick<KubeClient, "get"> & ConstructorParameters<typeof Informer<T>>[1]["client"],
  options: WaitForOptions<T>,
): Promise<T | undefined> {
  const { type, namespace, name, until, deadlineMs = 60_000 } = options;
  const ref = refOf(options);
  using deadline = deadlineSignal(runtime.clock, {
    signal: options.signal,
    ms: deadlineMs,
    reason: () => {
      const target = describeTarget(type, ref);
      return new ControllerError(
        "DeadlineExceeded",
        `timed out after ${deadlineMs} ms waiting for the condition on ${target}`,
      );
    },
  });
  const { signal } = deadline;

  // Get first: it surfaces errors such as 403, which an informer would retry forever, and is usually enough.
  const first = await absentIfNotFound(client.get<T>(type, ref, { signal }));
  if (until(first)) return first;

  const informer = new Informer<T>(runtime, {
    client,
    type,
    ...(namespace === undefined ? {} : { namespace }),
    fieldSelector: `metadata.name=${name}`,
  });
  let outcome: { readonly object: T | undefined } | { readonly error: unknown } | undefined;
  const over = new Error("the wait has finished");
  const check = (object: T | undefined): void => {
    if (outcome !== undefined) return;
    try {
      if (!until(object)) return;
      outcome = { object };
    } catch (error) {
      outcome = { error };
    }
    deadline.abort(over);
  };
  const checkCache = (): void => check(informer.lister.get(objectKey(ref)));
  const handler = informer.addHandler({ onKey: checkCache });
  const following = informer.run(signal);
  // An object deleted between the get and the first list produces no event.
  void informer.synced.then(checkCache);
  await following;
  handler.remove();

  if (outcome === undefined) throw signal.reason;
  if ("error" in outcome) throw outcome.error;
  return outcome.object;
}
