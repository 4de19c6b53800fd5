import { createOrUpdate, type KubeClient } from "@meridian/controller";
import type { Authority } from "@meridian/dns";
import { configMapType, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import {
  parseTraffic,
  sampleMs,
  trafficData,
  trafficName,
  type StoredSample,
} from "../state/stored-traffic.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import { textHash } from "../text/text-hash.ts";

export interface TrafficMeterOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly namespace: string;
  readonly authority: Pick<Authority, "addressTraffic">;
  /** The name of this replica's Pod or machine. */
  readonly hostname: string | undefined;
  /** The geo tag of the cluster that an answered address leads to. */
  readonly clusterOf: (address: string) => string | undefined;
}

/** How often the DNS server's latest answers are read. */
const readMs = 5_000;
/** How many samples are kept while they cannot be written. */
const unsentMax = 60;

/** Measures which clusters this replica's answers lead to, and adds each minute with queries to the ConfigMap `meridian-traffic`. */
export class TrafficMeter {
  /** The responses that led to each cluster since the start. */
  readonly totals: Map<string, number> = new Map();
  readonly #clock: Runtime["clock"];
  readonly #options: TrafficMeterOptions;
  readonly #writer: RetryingWriter;
  #unsent: readonly StoredSample[] = [];

  constructor({ clock, log }: Pick<Runtime, "clock" | "log">, options: TrafficMeterOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#writer = new RetryingWriter(clock, {
      firstRetryMs: sampleMs,
      retryMsMax: sampleMs,
      write: (_name, signal) => this.#write(signal),
      onFailure: (configMap, error) =>
        log.warn("failed to store the measured traffic; retrying", { configMap, error }),
    });
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([this.#writer.run(signal), this.#measure(signal)]);
  }

  async #measure(signal: AbortSignal): Promise<void> {
    const { authority, clusterOf, hostname } = this.#options;
    const read = authority.addressTraffic();
    const by = textHash(`${hostname} ${this.#clock.now()}`).toString(36);
    const minute = (): number => Math.floor(this.#clock.now() / sampleMs) * sampleMs;
    for (;;) {
      const at = minute();
      const answers = new Map<string, number>();
      let queries = 0;
      while (minute() === at) {
        await this.#clock.sleep(readMs - (Math.floor(this.#clock.now()) % readMs), signal);
        const traffic = read();
        queries += traffic.queries;
        for (const [address, count] of traffic.answers) {
          const geoTag = clusterOf(address);
          if (geoTag !== undefined)
            for (const sums of [answers, this.totals]) sums.set(geoTag, (sums.get(geoTag) ?? 0) + count);
        }
      }
      if (queries === 0) continue;
      const rounded = Object.fromEntries([...answers].map(([geoTag, count]) => [geoTag, Math.round(count)]));
      this.#unsent = [...this.#unsent, { at, by, queries, answers: rounded }].slice(-unsentMax);
      this.#writer.enqueue(trafficName);
    }
  }

  async #write(signal: AbortSignal): Promise<void> {
    const { client, namespace } = this.#options;
    const [samples, now] = [this.#unsent, this.#clock.now()];
    const metadata = { namespace, name: trafficName, labels: { "app.kubernetes.io/managed-by": "meridian" } };
    await createOrUpdate<ConfigMap>(client, configMapType, {
      desired: { apiVersion: "v1", kind: "ConfigMap", metadata, data: trafficData(samples, now) },
      mutate: (current) => ({ ...current, data: trafficData([...parseTraffic(current), ...samples], now) }),
      signal,
    });
    this.#unsent = this.#unsent.filter((sample) => !samples.includes(sample));
  }
}
