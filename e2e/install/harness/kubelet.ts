import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { KubeClient } from "@meridian/controller";
import { isNotFound, type KubeObject } from "@meridian/kube";
import { startContainer, type Container } from "../../harness/container.ts";
import { eventually } from "../../harness/eventually.ts";
import type { Image } from "../../harness/image.ts";
import { createSandbox, type PodSandbox } from "./network.ts";
import { containerOptions, podType, type Pod, type Probe } from "./pod-spec.ts";

export const nodeName = "node";

export interface RunningPod {
  readonly pod: Pod;
  readonly sandbox: PodSandbox;
  /** One for each start; the last is the current one. */
  readonly containers: Container[];
}

interface KubeletOptions {
  readonly client: KubeClient;
  /** Used for every Pod, whichever image it names. */
  readonly image: Image;
  readonly folder: string;
}

/** Stands in for the scheduler and the kubelet: runs each Pod under runc, probes it, restarts it and terminates it. */
export class Kubelet implements AsyncDisposable {
  /** Every Pod that was started, including those that have ended. */
  readonly pods: RunningPod[] = [];
  readonly #options: KubeletOptions;
  readonly #workers = new Map<string, { readonly deleted: AbortController; readonly done: Promise<void> }>();
  #isClosed = false;

  constructor(options: KubeletOptions) {
    this.#options = options;
  }

  get running(): readonly RunningPod[] {
    return this.pods.filter(({ containers }) => containers.at(-1)?.running);
  }

  /** Starts new Pods and terminates deleted ones. */
  async sync(): Promise<void> {
    for (const pod of (await this.#options.client.list(podType)).items) {
      const { name, deletionTimestamp } = pod.metadata;
      if (!this.#workers.has(name)) {
        const deleted = new AbortController();
        this.#workers.set(name, { deleted, done: this.#run(pod, deleted.signal).catch(ignoreNotFound) });
      }
      if (deletionTimestamp !== undefined) this.#workers.get(name)!.deleted.abort();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    for (const { deleted } of this.#workers.values()) deleted.abort();
    for (const { containers } of this.running) await containers.at(-1)!.signal("SIGKILL");
    await Promise.allSettled([...this.#workers.values()].map(({ done }) => done));
    for (const container of this.pods.flatMap(({ containers }) => containers))
      await container[Symbol.asyncDispose]();
  }

  async #run(pod: Pod, deleted: AbortSignal): Promise<void> {
    const { client, image, folder } = this.#options;
    const { name, namespace } = pod.metadata;
    const binding = {
      apiVersion: "v1",
      kind: "Binding",
      metadata: { name, namespace },
      target: { name: nodeName },
    };
    await client.create<KubeObject>(podType, binding, { subresource: "binding" });
    await using sandbox = await createSandbox();
    const running: RunningPod = { pod, sandbox, containers: [] };
    this.pods.push(running);
    const [{ readinessProbe, livenessProbe }] = pod.spec.containers;
    while (!deleted.aborted) {
      // A Pod stays pending while its ConfigMaps or ServiceAccount do not exist.
      const options = await containerOptions(pod, client, path.join(folder, name)).catch(ignoreNotFound);
      if (options === undefined) {
        await sleep(500);
        continue;
      }
      await this.#report(running, false);
      const container = await startContainer(image, {
        ...options,
        networkNamespace: sandbox.networkNamespace,
      });
      running.containers.push(container);
      const stop = () => container.stop(this.#isClosed ? 0 : pod.spec.terminationGracePeriodSeconds * 1000);
      const exited = new AbortController();
      void container.exited.then(() => exited.abort());
      const signal = AbortSignal.any([deleted, exited.signal]);
      await Promise.all([
        runProbe(running, readinessProbe, { signal, onChange: (isReady) => this.#report(running, isReady) }),
        runProbe(running, livenessProbe, { signal, onChange: (isAlive) => isAlive || stop() }),
      ]);
      await stop();
    }
    if (!this.#isClosed) await client.delete(podType, { name, namespace }, { gracePeriodSeconds: 0 });
  }

  async #report({ pod, sandbox }: RunningPod, isReady: boolean): Promise<void> {
    const ready = {
      type: "Ready",
      status: isReady ? "True" : "False",
      lastTransitionTime: new Date().toISOString(),
    };
    const status = { phase: "Running", podIP: sandbox.address, conditions: [ready] };
    const patch = { type: "merge", subresource: "status", body: { status } } as const;
    // Retried, because the API server may be restarting.
    await eventually(
      "the Pod's status is written",
      () => this.#options.client.patch(podType, pod.metadata, patch).catch(ignoreNotFound),
      { withinMs: 120_000 },
    );
  }
}

/** Probes until the signal aborts. A missing probe always succeeds. */
async function runProbe(
  running: RunningPod,
  probe: Probe | undefined,
  { signal, onChange }: { readonly signal: AbortSignal; readonly onChange: (isPassing: boolean) => unknown },
): Promise<void> {
  let isPassing: boolean | undefined;
  let failures = 0;
  while (!signal.aborted) {
    failures = probe === undefined || (await succeeds(running, probe)) ? 0 : failures + 1;
    const isDecided = failures === 0 || failures === probe?.failureThreshold;
    if (isDecided && isPassing !== (failures === 0)) await onChange((isPassing = failures === 0));
    await sleep((probe?.periodSeconds ?? 10) * 1000, undefined, { signal }).catch(() => {});
  }
}

async function succeeds({ pod, sandbox }: RunningPod, { httpGet, timeoutSeconds }: Probe): Promise<boolean> {
  const port =
    pod.spec.containers[0].ports?.find(({ name }) => name === httpGet.port)?.containerPort ?? httpGet.port;
  const options = { headers: { connection: "close" }, signal: AbortSignal.timeout(timeoutSeconds * 1000) };
  return fetch(`http://${sandbox.address}:${port}${httpGet.path}`, options).then(
    ({ ok }) => ok,
    () => false,
  );
}

function ignoreNotFound(error: unknown): void {
  if (!isNotFound(error)) throw error;
}
