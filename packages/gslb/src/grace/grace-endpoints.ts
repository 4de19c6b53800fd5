import { absentIfNotFound, Controller, type KubeClient } from "@meridian/controller";
import { deepEqual } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { recordDecisions } from "../decide/record-decisions.ts";
import type { GslbController } from "../reconcile/gslb-controller.ts";
import type { Leadership } from "../replicas/leadership.ts";
import { deletedGslbIn, graceEndpoint, graceEndpointName, graceOf } from "../resources/deleted-gslb.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../resources/resource-types.ts";
import { EndpointClient } from "../status/endpoint-client.ts";

export interface GraceEndpointsOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update" | "delete">;
  readonly namespace: string;
  readonly cache: ClusterCache;
  readonly gslbs: GslbController;
  readonly leadership: Leadership;
}

/** Answers come first. */
const writeAfterMs = 200;

/** Publishes the answers of each deleted Gslb in the operator's namespace, where the commands and the console read them. */
export class GraceEndpoints {
  readonly #options: GraceEndpointsOptions;
  readonly #controller: Controller;
  readonly #endpoints: EndpointClient;
  /** The Gslb of each DNSEndpoint that should exist, by key, so that a deleted one is written again. */
  readonly #owners = new Map<string, string>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: GraceEndpointsOptions) {
    this.#options = options;
    this.#endpoints = new EndpointClient(options.client, runtime);
    this.#controller = new Controller(runtime, {
      name: "deletion-grace",
      retryMsMax: 30_000,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  /** Call it once the Gslbs have been planned. */
  run(signal: AbortSignal): Promise<void> {
    const { cache, gslbs, leadership, namespace } = this.#options;
    const enqueue = (key: string): void => this.#controller.enqueueAfter(key, writeAfterMs);
    const enqueueIfDeleted = (key: string): void => {
      if (cache.gslbs.records.get(key)?.deletedAt !== undefined) enqueue(key);
    };
    const enqueueOwner = (endpoint: DnsEndpoint): void => {
      const deleted = deletedGslbIn(endpoint);
      if (deleted !== undefined) enqueue(deleted.key);
    };
    const enqueueAll = (): void => {
      for (const key of cache.gslbs.records.keys()) enqueueIfDeleted(key);
      cache.endpoints.lister.list(namespace).forEach(enqueueOwner);
    };
    gslbs.on("records", enqueueIfDeleted);
    cache.gslbs.on("change", enqueue);
    cache.endpoints.addHandler({
      // By key, so that the other DNSEndpoints are not decoded again.
      onKey: ({ key }) => {
        const endpoint = key.startsWith(`${namespace}/`) ? cache.endpoints.lister.get(key) : undefined;
        if (endpoint !== undefined) enqueueOwner(endpoint);
        else if (this.#owners.has(key)) enqueue(this.#owners.get(key)!);
      },
    });
    leadership.on("elected", enqueueAll);
    enqueueAll();
    return this.#controller.run(signal);
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<void> {
    const { client, namespace, cache, gslbs, leadership } = this.#options;
    if (!leadership.isLeading) return;
    const name = graceEndpointName(key);
    const current = cache.endpoints.lister.get(`${namespace}/${name}`);
    const gslb = cache.gslbs.lister.get(key);
    const latest = graceOf(gslb) && gslbs.plans.get(key);
    const records = latest?.plan.records ?? [];
    if (latest === undefined || records.length === 0) {
      this.#owners.delete(`${namespace}/${name}`);
      this.#endpoints.forget(`${namespace}/${name}`);
      if (current !== undefined)
        await absentIfNotFound(client.delete(dnsEndpointType, { namespace, name }, { signal }));
      return;
    }
    this.#owners.set(`${namespace}/${name}`, key);
    const desired = graceEndpoint(gslb!, { namespace, records });
    const mutate = (stored: DnsEndpoint): DnsEndpoint => {
      const annotations = { ...stored.metadata.annotations, ...desired.metadata.annotations };
      const next = { ...stored, metadata: { ...stored.metadata, annotations }, spec: { endpoints: records } };
      return deepEqual(next, stored) ? stored : next;
    };
    await this.#endpoints.write({ desired, mutate, current, decisions: recordDecisions(latest), signal });
  }
}
