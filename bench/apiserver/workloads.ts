import { benchNamespace, newObject, objectName } from "../controller/bench-object.ts";

/** A kind of object that the servers are measured with. */
export interface Workload {
  readonly name: string;
  /** The path of the collection. */
  readonly path: string;
  /** Returns an object. An update changes its generation. */
  readonly object: (index: number, generation: number) => object;
}

export const workloads: readonly Workload[] = [
  { name: "ConfigMaps", path: `/api/v1/namespaces/${benchNamespace}/configmaps`, object: newObject },
  { name: "Deployments", path: `/apis/apps/v1/namespaces/${benchNamespace}/deployments`, object: deployment },
];

/** A small web application. With its defaults and managed fields, it is about 3 KB. */
function deployment(index: number, generation: number): object {
  const name = objectName(index);
  const labels = { app: name };
  const container = {
    name: "web",
    image: `web:${generation}`,
    ports: [{ name: "http", containerPort: 8080 }],
    env: [{ name: "INDEX", value: String(index) }],
    resources: { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "256Mi" } },
    readinessProbe: { httpGet: { path: "/ready", port: "http" } },
  };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace: benchNamespace, labels },
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container] } },
    },
  };
}
