import assert from "node:assert/strict";
import { test } from "node:test";
import { builtInKinds } from "../built-in/index.ts";
import * as kube from "../index.ts";

test("every built-in resource has a constant", () => {
  const identity = ({ group, version, plural, kind, namespaced }: kube.ResourceType): string =>
    [group, version, plural, kind, namespaced].join();
  const constants = Object.entries(kube).flatMap(([name, value]) =>
    name.endsWith("Type") && typeof value === "object" ? [value as kube.ResourceType] : [],
  );
  assert.deepEqual(constants.map(identity).sort(), builtInKinds.resources.map(identity).sort());
});

// The compiler checks the rest.

const base = { apiVersion: "v1", kind: "Any", metadata: {} };
const template = {
  spec: { containers: [{ name: "web", resources: { limits: { cpu: 1, memory: "1Gi" } } }] },
};

export const accepted: readonly unknown[] = [
  { ...base, spec: { selector: {}, template, strategy: { type: "Recreate" } } } satisfies kube.Deployment,
  {
    ...base,
    spec: { selector: {}, template, volumeClaimTemplates: [{ metadata: { name: "data" } }] },
  } satisfies kube.StatefulSet,
  // Code that compiled against version 0.1.0.
  { ...base, spec: { nodeName: "a", restartPolicy: String("Never") } } satisfies kube.Pod,
  { ...base, spec: { type: String("ClusterIP") } } satisfies kube.Service,
  { ...base, addressType: "IPv4", endpoints: null, ports: [{ port: null }] } satisfies kube.EndpointSlice,
  (pod: kube.Pod): Readonly<Record<string, unknown>> | undefined => pod.spec,
];

export const rejected: readonly unknown[] = [
  // @ts-expect-error: a misspelled field
  { ...base, spec: { contaners: [] } } satisfies kube.Pod,
  // @ts-expect-error: the selector is required
  { ...base, spec: { template } } satisfies kube.Deployment,
  // @ts-expect-error: not one of the enum's values
  { type: "Rolling" } satisfies kube.DeploymentStrategy,
  // @ts-expect-error: a port is a number
  { containerPort: "80" } satisfies kube.ContainerPort,
  // @ts-expect-error: another kind's constant
  kube.deploymentType satisfies kube.ResourceType<kube.CronJob>,
];
