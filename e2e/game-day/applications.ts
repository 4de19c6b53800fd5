import type { KubeClient } from "@meridian/controller";
import { gslbType } from "@meridian/gslb";
import { configMapType, endpointSliceType, ingressType, serviceType } from "@meridian/kube";
import type { Host } from "./hosts.ts";

const namespace = "default";
const fieldManager = "game-day";
const domainName = (host: string): string => `${host}.cloud.example.com`;
const endpoints = (ready: boolean) => [{ addresses: ["10.0.0.1"], conditions: { ready } }];

/** Changes one cluster's objects. It uses the client library, because a kubectl process per change would starve the fleet. */
export class Applications {
  readonly #client: KubeClient;

  constructor(client: KubeClient) {
    this.#client = client;
  }

  /** Creates a healthy application and its Gslb. */
  async deploy(host: Host, addresses: readonly string[]): Promise<void> {
    const { name } = host;
    const metadata = { namespace, name };
    await this.#client.create(serviceType, {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { ports: [{ port: 80 }] },
    });
    await this.#client.create(endpointSliceType, {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { ...metadata, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      endpoints: endpoints(true),
    });
    const backend = { service: { name, port: { number: 80 } } };
    await this.#client.create(ingressType, {
      apiVersion: "networking.k8s.io/v1",
      kind: "Ingress",
      metadata,
      spec: {
        rules: [{ host: domainName(name), http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }],
      },
    });
    await this.expose(name, addresses);
    await this.createGslb(host);
  }

  async createGslb({ name, strategy, annotations = {} }: Host): Promise<void> {
    const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
    const gslb = { metadata: { namespace, name, annotations }, spec: { resourceRef, strategy } };
    await this.#client.apply(gslbType, gslb, { fieldManager });
  }

  async deleteGslb(name: string): Promise<void> {
    await this.#client.delete(gslbType, { namespace, name });
  }

  /** Sets the load balancer addresses, as an ingress controller does. */
  async expose(name: string, addresses: readonly string[]): Promise<void> {
    const body = { status: { loadBalancer: { ingress: addresses.map((ip) => ({ ip })) } } };
    await this.#client.patch(
      ingressType,
      { namespace, name },
      { type: "merge", subresource: "status", body },
    );
  }

  async setReady(name: string, ready: boolean): Promise<void> {
    const body = { endpoints: endpoints(ready) };
    await this.#client.patch(endpointSliceType, { namespace, name }, { type: "merge", body });
  }

  /** Stores a drain of `cluster` for all hosts, or replaces its expiry. */
  async drain(cluster: string, forMs: number): Promise<void> {
    const metadata = { namespace: "k8gb", name: `drain-${cluster}`, labels: { "meridian/drain": "true" } };
    const data = { cluster, until: new Date(Date.now() + forMs).toISOString() };
    await this.#client.apply(configMapType, { metadata, data }, { fieldManager });
  }

  async undrain(cluster: string): Promise<void> {
    await this.#client.delete(configMapType, { namespace: "k8gb", name: `drain-${cluster}` });
  }
}
