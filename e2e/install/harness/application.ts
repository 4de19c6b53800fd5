import type { Cluster } from "./cluster.ts";

/** Deploys one Service in the namespace `demo`, and for each host a failover Gslb with an embedded Ingress. */
export async function deployApplication(
  cluster: Cluster,
  hosts: readonly string[],
  address: string,
): Promise<void> {
  const gslbs = hosts.map(
    (host) => `
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata: { name: ${host.split(".")[0]}, annotations: { k8gb.io/exposed-ip-addresses: ${address} } }
spec:
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 1 }
  ingress:
    rules:
      - host: ${host}
        http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: app, port: { number: 80 } } } }] }`,
  );
  const service = `
apiVersion: v1
kind: Service
metadata: { name: app }
spec: { ports: [{ port: 80 }] }`;
  await cluster.sh("kubectl create namespace demo");
  await setHealthy(cluster, true);
  await cluster.sh("kubectl -n demo create -f -", service + gslbs.join(""));
}

export async function setHealthy(cluster: Cluster, isHealthy: boolean): Promise<void> {
  const slice = `
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: app, labels: { kubernetes.io/service-name: app } }
addressType: IPv4
endpoints: [{ addresses: [10.244.0.1], conditions: { ready: ${isHealthy} } }]`;
  await cluster.sh("kubectl -n demo apply --server-side --validate=false -f -", slice);
}
