import { writeFile } from "node:fs/promises";
import { applicationManifest } from "../harness/application.ts";
import type { LimitsCluster, OperatorOptions } from "../harness/limited-operator.ts";
import { folder, keyText, server } from "./harness.ts";

export const application = { name: "web", strategy: "{ type: roundRobin }" };
export const pathTo = (name: string): object => ({
  path: "/",
  pathType: "Prefix",
  backend: { service: { name, port: { name: "http" } } },
});

export async function createApplication(cluster: LimitsCluster): Promise<void> {
  await cluster.kubectl("-n e2e apply -f -", applicationManifest(application));
  await cluster.kubectl("-n e2e annotate gslbs.k8gb.io web k8gb.io/exposed-ip-addresses=192.0.2.1");
}

/** Gives the application's Ingress the further hosts `h0`, `h1` and so on. */
export async function setHosts(cluster: LimitsCluster, count: number): Promise<void> {
  const { spec } = JSON.parse(await cluster.kubectl("-n e2e get ingress web -o json"));
  const [first] = spec.rules;
  const added = Array.from({ length: count }, (_, index) => ({ host: `h${index}.cloud.example.com` }));
  const patch = { spec: { defaultBackend: first.http.paths[0].backend, rules: [first, ...added] } };
  await writeFile(`${folder}/patch.json`, JSON.stringify(patch));
  await cluster.kubectl(`-n e2e patch ingress web --type=merge --patch-file=${folder}/patch.json`);
}

/** Creates or replaces a DNSEndpoint in the namespace `default`. */
export async function applyRecords(
  cluster: LimitsCluster,
  name: string,
  entries: readonly object[],
): Promise<void> {
  const object = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { name, labels: { "k8gb.io/dnstype": "local" } },
    spec: { endpoints: entries },
  };
  await cluster.kubectl("-n default apply --server-side -f -", JSON.stringify(object));
}

export const addressRecords = (prefix: string, length: number): readonly object[] =>
  Array.from({ length }, (_, index) => ({
    dnsName: `${prefix}-${index}.cloud.example.com`,
    recordType: "A",
    targets: ["192.0.2.3"],
  }));

/** Stores the peer key. @returns the options of an operator whose peer `us` listens on the port */
export async function addPeer(cluster: LimitsCluster, port: number): Promise<OperatorOptions> {
  const metadata = { name: "peers", labels: { "meridian/dns-keys": "tsig" } };
  const key = { apiVersion: "v1", kind: "Secret", metadata, stringData: { "peers.key": keyText } };
  await cluster.kubectl("-n e2e apply -f -", JSON.stringify(key));
  return { args: [`--peers=us=${server}:${port}`], env: { EXT_GSLB_CLUSTERS_GEO_TAGS: "us" } };
}
