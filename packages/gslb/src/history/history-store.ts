import { absentIfNotFound, type KubeClient } from "@meridian/controller";
import { configMapType, deepEqual, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { Leadership } from "../replicas/leadership.ts";
import { historyData, historyName, parseHistory } from "../state/stored-history.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import { TokenBucket } from "../tasks/token-bucket.ts";
import type { HistoryRecorder } from "./history-recorder.ts";

export interface HistoryStoreOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly namespace: string;
  readonly recorder: HistoryRecorder;
  readonly leadership: Leadership;
}

/** How long a write waits for further changes. */
const batchMs = 1_000;
const writeLimit = { burst: 10, refillMs: 10_000 };

/** Keeps the history in the ConfigMap `meridian-history`. Every replica records, and the leader writes. */
export class HistoryStore {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: HistoryStoreOptions;
  readonly #writer: RetryingWriter;
  readonly #tokens: TokenBucket;
  /** The resource version that the recorder has. `undefined` until the first read, and empty if there is no ConfigMap. */
  #version: string | undefined;
  #hasChanges = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: HistoryStoreOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#tokens = new TokenBucket(runtime.clock, writeLimit);
    this.#writer = new RetryingWriter(runtime.clock, {
      firstRetryMs: 1_000,
      retryMsMax: 30_000,
      write: (_name, signal) => this.#writeLater(signal),
      onFailure: (configMap, error) =>
        runtime.log.warn("failed to store the history; retrying", { configMap, error }),
    });
    options.recorder.on("change", () => {
      this.#hasChanges = true;
      this.#writer.enqueue(historyName);
    });
    options.leadership.on("elected", () => this.#writer.enqueue(historyName));
  }

  async run(signal: AbortSignal): Promise<void> {
    this.#writer.enqueue(historyName);
    await this.#writer.run(signal);
  }

  /** For shutdown: writes what is pending at once. */
  async drain(signal: AbortSignal): Promise<void> {
    if (this.#version === undefined) return;
    await this.#options.recorder.catchUp(signal);
    await this.#sync(signal);
  }

  async #writeLater(signal: AbortSignal): Promise<void> {
    do await this.#runtime.clock.sleep(batchMs, signal);
    while (this.#hasChanges && !this.#tokens.take());
    await this.#sync(signal);
  }

  async #sync(signal: AbortSignal): Promise<void> {
    const { client, namespace, recorder, leadership } = this.#options;
    const isDue = (): boolean => this.#hasChanges && leadership.isLeading;
    if (this.#version !== undefined && !isDue()) return;
    const ref = { namespace, name: historyName };
    const current = await absentIfNotFound(client.get<ConfigMap>(configMapType, ref, { signal }));
    // Compressing thousands of host names is one long step.
    await this.#runtime.clock.garbageCollection?.();
    if (isDue()) await recorder.compress();
    const parsed = parseHistory(current);
    const stored = typeof parsed === "string" ? undefined : parsed;
    const version = current?.metadata.resourceVersion ?? "";
    if (version !== this.#version) recorder.continueFrom(stored);
    this.#version = version;
    // A later version's record is kept for when it returns.
    if (!isDue() || parsed === "newer") return;
    const { history } = recorder;
    this.#hasChanges = false;
    if (deepEqual(history.entries, stored?.entries)) return;
    const metadata = { ...ref, labels: { "app.kubernetes.io/managed-by": "meridian" } };
    const object = { apiVersion: "v1", kind: "ConfigMap", metadata, ...current, data: historyData(history) };
    try {
      const written = await client[current === undefined ? "create" : "update"]<ConfigMap>(
        configMapType,
        object,
        { signal },
      );
      this.#version = written.metadata.resourceVersion;
    } catch (error) {
      this.#hasChanges = true;
      throw error;
    }
  }
}
