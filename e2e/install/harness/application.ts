import assert from "node:assert/strict";
import { eventually } from "../../../test/support/eventually.ts";
import type { Cluster } from "./cluster.ts";
import { baseImage } from "./image-store.ts";

/**
 * Deploys a web server in the namespace `demo`, and for each host a failover Gslb with an embedded Ingress. The server
 * replies with its cluster's ingress address.
 *
 * @param address the address to publish, in a cluster that has no ingress controller
 */
export async function deployApplication(
  cluster: Cluster,
  hosts: readonly string[],
  address?: string,
): Promise<void> {
  const annotations = address === undefined ? {} : { "k8gb.io/exposed-ip-addresses": address };
  const gslbs = hosts.map(
    (host) => `
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata: { name: ${host.split(".")[0]}, annotations: ${JSON.stringify(annotations)} }
spec:
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 1 }
  ingress:
    rules:
      - host: ${host}
        http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: app, port: { number: 80 } } } }] }`,
  );
  const server = `http.createServer((_, response) => response.end("${cluster.network.loadBalancers.ingress}")).listen(8080)`;
  const workload = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: app }
spec:
  selector: { matchLabels: { app: app } }
  template:
    metadata: { labels: { app: app } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - { name: app, image: "${baseImage}", command: [node, -e, '${server}'], resources: { requests: { cpu: 100m } } }
---
apiVersion: v1
kind: Service
metadata: { name: app }
spec: { selector: { app: app }, ports: [{ port: 80, targetPort: 8080 }] }`;
  await cluster.sh("kubectl create namespace demo; kubectl -n demo create -f -", workload);
  await eventually(
    "the application is ready",
    () => assert.ok(cluster.podHistory.some(({ namespace, isReady }) => namespace === "demo" && isReady)),
    { withinMs: 90_000 },
  );
  await cluster.sh("kubectl -n demo create -f -", gslbs.join(""));
}

export async function setHealthy(cluster: Cluster, isHealthy: boolean): Promise<void> {
  await cluster.sh(`kubectl -n demo scale deployment app --replicas=${isHealthy ? 1 : 0}`);
}
