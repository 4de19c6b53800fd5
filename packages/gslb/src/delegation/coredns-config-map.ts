import { createOrUpdate, Informer, type CollectionClient, type KubeClient } from "@meridian/controller";
import { configMapType, deepEqual, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { canonicalName } from "../names/dns-name.ts";
import { hashedZoneObjectName, zoneObjectName } from "../names/zone-names.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

export interface CoreDnsConfigMapOptions {
  readonly client: CollectionClient & Pick<KubeClient, "get" | "create" | "update">;
  readonly namespace: string;
  readonly zones: () => readonly string[];
}

/** The ConfigMap that a CoreDNS with k8gb's plugin reads its zones from. */
const configMapName = "k8gb-zone-delegation";

/** Maintains a ConfigMap that holds exactly one server block per zone, for clusters in which CoreDNS serves DNS. */
export class CoreDnsConfigMap {
  readonly #options: CoreDnsConfigMapOptions;
  readonly #informer: Informer<ConfigMap>;
  readonly #writer: RetryingWriter;

  constructor(runtime: Pick<Runtime, "clock" | "log" | "random">, options: CoreDnsConfigMapOptions) {
    this.#options = options;
    this.#informer = new Informer<ConfigMap>(runtime, {
      client: options.client,
      type: configMapType,
      namespace: options.namespace,
      fieldSelector: `metadata.name=${configMapName}`,
    });
    this.#writer = new RetryingWriter(runtime.clock, {
      firstRetryMs: 1_000,
      retryMsMax: 30_000,
      write: (_name, signal) => this.#write(signal),
      onFailure: (configMap, error) =>
        runtime.log.warn("failed to write the CoreDNS zone ConfigMap; retrying", { configMap, error }),
    });
    const touch = (): void => this.touch();
    this.#informer.addHandler({ onAdd: touch, onUpdate: touch, onDelete: touch });
  }

  /** Schedules a write. Call it when the set of zones may have changed. */
  touch(): void {
    this.#writer.enqueue(`${this.#options.namespace}/${configMapName}`);
  }

  /** Reconciles the ConfigMap until the signal aborts, reverting external edits and deletion. */
  async run(signal: AbortSignal, tasks: TaskScope): Promise<void> {
    tasks.start("informer for the CoreDNS zone ConfigMap", (taskSignal) => this.#informer.run(taskSignal));
    this.touch();
    await this.#writer.run(signal);
  }

  async #write(signal: AbortSignal): Promise<void> {
    const { client, namespace, zones } = this.#options;
    const data = zoneBlocks(zones());
    await createOrUpdate<ConfigMap>(client, configMapType, {
      desired: { apiVersion: "v1", kind: "ConfigMap", metadata: { name: configMapName, namespace }, data },
      mutate: (current) => (deepEqual(current.data ?? {}, data) ? current : { ...current, data }),
      current: this.#informer.lister.get(`${namespace}/${configMapName}`),
      signal,
    });
  }
}

/**
 * The CoreDNS server block of each zone, by ConfigMap key. If keys collide, the zone with the fewest labels keeps the
 * plain key and the others get hashed ones.
 */
export function zoneBlocks(zones: Iterable<string>): Readonly<Record<string, string>> {
  const blocks: Record<string, string> = {};
  const labels = (zone: string): number => zone.split(".").length;
  const names = [...new Set([...zones].map(canonicalName))];
  names.sort((a, b) => labels(a) - labels(b) || (a < b ? -1 : 1));
  for (const zone of names) {
    const plain = `${zoneObjectName(zone)}.conf`;
    const key = plain in blocks ? `${hashedZoneObjectName(zone)}.conf` : plain;
    blocks[key] = `${zone}:5353 {\n  import k8gbplugins\n}\n`;
  }
  return Object.fromEntries(Object.entries(blocks).sort(([a], [b]) => (a < b ? -1 : 1)));
}
