import { Controller, watchMapped, type KubeClient } from "@meridian/controller";
import { isStatusError, podType } from "@meridian/kube";
import { silentLogger, type Clock, type Runtime } from "@meridian/runtime";
import type { LabCopy } from "./lab-copy.ts";
import { labNamespace, lowestFreeName, newPod, podPrefix } from "./lab-pods.ts";
import { controllerUser } from "./lab-users.ts";

/** The resync interval, which applies whether or not there are events. */
const recountMs = 3_000;

/** How long to wait for the controller's own write to appear in the copy before it uses the copy as it is. */
const ownWriteMs = 1_000;
const ownWriteStepMs = 20;

/** Effectively no timeout, because a copy on a cut wire may never sync. */
const syncTimeoutMs = 24 * 60 * 60_000;

/** A write that the small controller attempted. */
export interface ControllerAct {
  readonly action: "create" | "delete";
  readonly name: string;
  readonly seen: number;
  readonly resourceVersion: string;
  /** Absent if the write succeeded. */
  readonly refusal?: { readonly status: number; readonly reason: string };
}

export interface SmallControllerOptions {
  readonly copy: LabCopy;
  readonly client: KubeClient;
  readonly desired: number;
  readonly onCount: (count: { readonly seen: number; readonly resourceVersion: string }) => void;
  readonly onAct: (act: ControllerAct) => void;
}

/**
 * Maintains a desired number of Pods named `web-1`, `web-2` and so on. It is level-triggered: each reconcile counts the
 * Pods in its copy and ignores the content of events. So it acts wrongly while the copy is stale, and recovers once the
 * copy is current, even if events were lost, duplicated or delayed.
 */
export class SmallController implements AsyncDisposable {
  readonly copy: LabCopy;
  readonly #clock: Clock;
  readonly #options: SmallControllerOptions;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;

  constructor(runtime: Runtime, options: SmallControllerOptions) {
    this.copy = options.copy;
    this.#clock = runtime.clock;
    this.#options = options;
    const controller = new Controller(
      { ...runtime, log: silentLogger },
      {
        name: controllerUser,
        sources: [watchMapped(this.copy.informer, { keysOf: () => [podPrefix] })],
        syncMs: syncTimeoutMs,
        reconcile: (_key, signal) => this.#reconcile(signal),
      },
    );
    // If there are no Pods, no event triggers the first reconcile.
    controller.enqueue(podPrefix);
    this.#running = controller.run(this.#stopping.signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort(new Error("the small controller is stopped"));
    await this.#running;
  }

  /** Makes at most one write per reconcile, because each write changes the count. */
  async #reconcile(signal: AbortSignal): Promise<{ readonly requeueAfterMs: number }> {
    const { copy, desired, onCount } = this.#options;
    const pods = copy.read().filter((pod) => pod.metadata.labels?.["app"] === podPrefix);
    const count = { seen: pods.length, resourceVersion: copy.informer.version };
    onCount(count);
    const names = pods.map(({ metadata }) => metadata.name ?? "").toSorted(byNumber);
    const last = names.at(-1);
    if (pods.length < desired) {
      const name = lowestFreeName(new Set(copy.read().map(({ metadata }) => metadata.name ?? "")));
      await this.#act({ ...count, action: "create", name }, signal);
    } else if (pods.length > desired && last !== undefined) {
      await this.#act({ ...count, action: "delete", name: last }, signal);
    }
    return { requeueAfterMs: recountMs };
  }

  async #act(act: ControllerAct, signal: AbortSignal): Promise<void> {
    const { client, onAct } = this.#options;
    const { lister } = this.copy.informer;
    const key = `${labNamespace}/${act.name}`;
    const before = lister.get(key)?.metadata.uid;
    try {
      if (act.action === "create") {
        await client.create(podType, newPod(act.name), { fieldManager: controllerUser, signal });
      } else {
        // The preconditions ensure that only the observed version of the Pod is deleted.
        const { uid, resourceVersion } = lister.get(key)?.metadata ?? {};
        await client.delete(
          podType,
          { name: act.name, namespace: labNamespace },
          { gracePeriodSeconds: 0, preconditions: { uid, resourceVersion }, signal },
        );
      }
      onAct(act);
      const endsAtMs = this.#clock.monotonicMs() + ownWriteMs;
      while (lister.get(key)?.metadata.uid === before && this.#clock.monotonicMs() < endsAtMs) {
        await this.#clock.sleep(ownWriteStepMs, signal);
      }
    } catch (error) {
      if (!isStatusError(error)) throw error;
      onAct({ ...act, refusal: { status: error.code, reason: error.reason ?? "" } });
    }
  }
}

function byNumber(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
}
