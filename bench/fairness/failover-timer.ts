import { once } from "node:events";
import { Worker } from "node:worker_threads";

export interface FailoverTimerOptions {
  /** The API server's data directory. */
  readonly folder: string;
  readonly kubeconfig: string;
  /** The query whose answer shows a failover. */
  readonly timed: { readonly address: string; readonly name: string };
  /** The operator's process. */
  readonly pid: number;
  /** Runs the replicas' load balancer in the same thread, where the large changes cannot delay it. */
  readonly loadBalancer?: { readonly address: string; readonly ports: readonly number[] } | undefined;
}

export interface Failover {
  readonly ms: number;
  readonly cpuMs: number;
}

/** Times failovers in its own thread. In the thread that makes the large changes, that work would count as the operator's delay. */
export class FailoverTimer implements AsyncDisposable {
  readonly #worker: Worker;

  constructor(options: FailoverTimerOptions) {
    this.#worker = new Worker(new URL("./failover-timer-thread.js", import.meta.url), {
      workerData: options,
    });
  }

  /** Makes the small Gslb fail and recover until the signal aborts. It ends healthy, as it began. */
  async run(signal: AbortSignal): Promise<readonly Failover[]> {
    this.#worker.postMessage("start");
    signal.addEventListener("abort", () => this.#worker.postMessage("stop"));
    const [failovers] = (await once(this.#worker, "message")) as [readonly Failover[]];
    return failovers;
  }

  /** Resolves after the thread has loaded its code and caused a first failover, which would be slower than later ones. */
  async warmUp(): Promise<void> {
    await this.run(AbortSignal.timeout(0));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}
