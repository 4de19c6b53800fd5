import { Wakeup } from "@meridian/runtime";
import type { ApiContext } from "./api-context.ts";
import { listAndWatch } from "./list-and-watch.ts";

/** A level-triggered background controller that works on items identified by strings. */
export interface Reconciler {
  /** The storage prefixes to watch. */
  readonly prefixes: readonly string[];
  /** Returns the item that a write to a storage key affects, if any. */
  readonly itemOf: (key: string) => string | undefined;
  readonly allItems: () => Promise<readonly string[]>;
  /** `atStart` is true for the one call per item that is made before the server is ready. */
  readonly reconcile: (item: string, atStart: boolean) => Promise<"done" | "retry">;
}

const retryMs = 1_000;
const failureRetryMs = 10_000;

/** Reconciles every item once. Failures are left to `runReconciler`, because they must not stop the server. */
export async function reconcileAtStart(reconciler: Reconciler): Promise<void> {
  const items = await reconciler.allItems();
  await Promise.allSettled(items.map((item) => reconciler.reconcile(item, true)));
}

/** Reconciles items as they change, until the server closes. */
export async function runReconciler(context: ApiContext, reconciler: Reconciler): Promise<void> {
  const { closing, runtime } = context;
  const queue = new Set<string>();
  const delayed = new Set<string>();
  const wakeup = new Wakeup();
  const add = (item: string | undefined): void => {
    if (item === undefined) return;
    queue.add(item);
    wakeup.wake();
  };

  async function addLater(item: string, delayMs: number): Promise<void> {
    if (delayed.has(item)) return;
    delayed.add(item);
    await runtime.clock.sleep(delayMs, closing).catch(() => {});
    delayed.delete(item);
    add(item);
  }

  async function follow(prefix: string): Promise<void> {
    for await (const step of listAndWatch(context, prefix)) {
      if (step.kind === "state") for (const item of await reconciler.allItems()) add(item);
      else
        for (const event of step.events)
          add(reconciler.itemOf(event.type === "put" ? event.record.key : event.key));
    }
  }

  async function reconcile(item: string): Promise<void> {
    try {
      if ((await reconciler.reconcile(item, false)) === "retry") void addLater(item, retryMs);
    } catch (error) {
      if (!closing.aborted)
        runtime.log.warn("background controller failed to reconcile; retrying", { item, error });
      void addLater(item, failureRetryMs);
    }
  }

  async function work(): Promise<void> {
    while (!closing.aborted) {
      const items = [...queue];
      queue.clear();
      await (items.length === 0 ? wakeup.wait(closing) : Promise.all(items.map(reconcile)));
    }
  }

  await Promise.all([work(), ...reconciler.prefixes.map(follow)]);
}
