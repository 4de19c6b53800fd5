import type { KubeClient } from "@meridian/controller";
import {
  dnsEndpointType,
  dnsKeysLabel,
  gslbType,
  type DnsEndpoint,
  type DnsEndpointRecord,
} from "@meridian/gslb";
import { endpointSliceType, ingressType, namespaceType, secretType, serviceType } from "@meridian/kube";

// The objects of a test application, by default in the namespace `demo`. All of them have the application's name.

type Annotations = Readonly<Record<string, string>>;

const demo = "demo";
const ingressKind = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };

/** Creates a Service with one endpoint, and the namespace if it is missing. */
export async function createBackend(
  client: KubeClient,
  name: string,
  { ready = true, namespace = demo }: { readonly ready?: boolean; readonly namespace?: string } = {},
): Promise<void> {
  const metadata = { namespace, name };
  await client.apply(
    namespaceType,
    { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } },
    { fieldManager: "test" },
  );
  await client.create(serviceType, {
    apiVersion: "v1",
    kind: "Service",
    metadata,
    spec: { ports: [{ port: 80 }] },
  });
  await client.create(endpointSliceType, {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    addressType: "IPv4" as const,
    metadata: { ...metadata, labels: { "kubernetes.io/service-name": name } },
    endpoints: endpoints(ready),
  });
}

export async function setBackendReady(client: KubeClient, name: string, ready: boolean): Promise<void> {
  const body = { endpoints: endpoints(ready) };
  await client.patch(endpointSliceType, { namespace: demo, name }, { type: "merge", body });
}

function endpoints(ready: boolean) {
  return [{ addresses: ["10.244.0.1"], conditions: { ready } }];
}

/** Creates an Ingress for `<name>.cloud.example.com`, with `targets` as its load balancer addresses. */
export async function createIngress(
  client: KubeClient,
  name: string,
  options: {
    readonly namespace?: string;
    readonly service?: string;
    readonly annotations?: Annotations;
    readonly targets?: readonly string[];
  } = {},
): Promise<void> {
  const { namespace = demo, service = name, annotations = {}, targets } = options;
  const backend = { service: { name: service, port: { number: 80 } } };
  const http = { paths: [{ path: "/", pathType: "Prefix", backend }] };
  const created = await client.create(ingressType, {
    ...ingressKind,
    metadata: { namespace, name, annotations },
    spec: { rules: [{ host: `${name}.cloud.example.com`, http }] },
  });
  if (targets === undefined) return;
  const status = { loadBalancer: { ingress: targets.map((ip) => ({ ip })) } };
  await client.updateStatus(ingressType, { ...created, status });
}

/** Creates a Gslb that refers to the Ingress. */
export async function createGslb(
  client: KubeClient,
  name: string,
  {
    strategy,
    annotations = {},
    namespace = demo,
  }: { readonly strategy: object; readonly annotations?: Annotations; readonly namespace?: string },
): Promise<void> {
  const gslb = {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { namespace, name, annotations },
    spec: { resourceRef: { ...ingressKind, name }, strategy },
  };
  await client.create(gslbType, gslb);
}

/** The A records `<prefix>0.cloud.example.com` and so on. */
export function numberedRecords(prefix: string, length: number): DnsEndpointRecord[] {
  return Array.from({ length }, (_, index) => ({
    dnsName: `${prefix}${index}.cloud.example.com`,
    recordType: "A",
    targets: ["192.0.2.9"],
  }));
}

/** Creates a DNSEndpoint with static records. */
export async function createStaticRecords(
  client: KubeClient,
  name: string,
  {
    endpoints,
    namespace = demo,
  }: { readonly endpoints: readonly DnsEndpointRecord[]; readonly namespace?: string },
): Promise<void> {
  await client.create<DnsEndpoint>(dnsEndpointType, {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { namespace, name, labels: { "k8gb.io/dnstype": "local" } },
    spec: { endpoints },
  });
}

/** Installs the peer key in the operator's namespace. Every cluster gets the same one. */
export async function createPeerKey(client: KubeClient): Promise<void> {
  const secret = Buffer.alloc(32, "A").toString("base64");
  await client.create(secretType, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: "k8gb", name: "peers", labels: { [dnsKeysLabel]: "tsig" } },
    stringData: { "peers.key": `key "meridian-peers" { algorithm hmac-sha256; secret "${secret}"; };` },
  });
}

/** Creates the Service and EndpointSlice through which the replicas at these addresses discover each other. */
export async function createDnsService(client: KubeClient, replicas: readonly string[]): Promise<void> {
  const labels = { "app.kubernetes.io/name": "coredns" };
  const ports = [{ name: "udp-53", port: 53, protocol: "UDP" as const }];
  await client.create(serviceType, {
    apiVersion: "v1",
    kind: "Service",
    metadata: { namespace: "k8gb", name: "k8gb-coredns", labels },
    spec: { ports },
  });
  await client.create(endpointSliceType, {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    addressType: "IPv4" as const,
    metadata: {
      namespace: "k8gb",
      name: "k8gb-coredns-1",
      labels: { "kubernetes.io/service-name": "k8gb-coredns" },
    },
    endpoints: replicas.map((address) => ({ addresses: [address], conditions: { ready: true } })),
    ports: [...ports, { name: "tcp-53", port: 53, protocol: "TCP" }],
  });
}
