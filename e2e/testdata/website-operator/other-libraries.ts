import assert from "node:assert/strict";
import { CoreV1Api, KubeConfig, V1ConfigMap, type V1Deployment, type V1Pod } from "@kubernetes/client-node";
import type { Deployment } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import * as controller from "meridian/controller";
import type { TestApi } from "meridian/controller/testing";
import { configMapType, controllerOf, deploymentType, ownerReferenceTo, podType } from "meridian/kube";
import type { ResourceType } from "meridian/kube";
import { startTestCluster, type ControllerDependencies } from "meridian/testing";

/** Only compiled: the types of both libraries fit wherever the controller library takes or returns an object. */
export async function fits(
  { client, informers, events }: ControllerDependencies,
  api: TestApi,
): Promise<void> {
  const ref = { namespace: "default", name: "web" };
  const deployments: ResourceType<V1Deployment> = deploymentType;
  const pods: ResourceType<Pod> = podType;
  const deployment: V1Deployment = await client.get(deployments, ref);
  const pod: Pod = await client.create(pods, { metadata: ref, spec: { containers: [] } });
  (await client.list<Deployment>(deploymentType)).items satisfies readonly Deployment[];
  (await client.watch<V1Pod>(podType)) satisfies controller.WatchStream<V1Pod>;
  await client.update(deployments, controller.setControllerReference(deployment, pod, pods));
  await client.apply(deployments, deployment, { fieldManager: "test" });
  await client.delete(pods, ref);
  await controller.createOrUpdate(client, pods, { desired: pod });
  await controller.writeStatus(client, deployments, { object: deployment, status: () => ({ replicas: 1 }) });
  await controller.ensureFinalizer(client, deployments, { object: deployment, finalizer: "example.com/a" });
  await controller.waitFor(api.runtime, client, {
    ...ref,
    type: pods,
    until: (each) => !each?.status?.podIP,
  });
  events.record(pod, { type: "Normal", reason: "A", message: "" });
  events.record(deployment, { type: "Normal", reason: "A", message: "" });
  ownerReferenceTo(deployment, deployments);
  controllerOf(pod);
  api.truth.put(deployment) satisfies V1Deployment;
  api.truth.get(pods, ref) satisfies Pod | undefined;

  const informer = new controller.Informer(api.runtime, {
    client,
    type: deployments,
    transform: controller.dropManagedFields,
  });
  informer.lister.get("default/web") satisfies V1Deployment | undefined;
  new controller.Controller(api.runtime, {
    name: "test",
    sources: [
      controller.watchObjects(informer, { predicate: controller.generationChanged() }),
      controller.watchOwned(informers.informer(pods), { owner: deployments }),
      controller.watchMapped(informers.informer<V1Pod>(podType), {
        keysOf: ({ spec }) => [spec?.nodeName ?? ""],
      }),
    ],
    reconcile: async () => {},
  });
}

await using cluster = await startTestCluster();
const config = new KubeConfig();
config.loadFromFile(cluster.kubeconfig);
const ref = { namespace: "default", name: "colors" };
const colors = Object.assign(new V1ConfigMap(), { metadata: ref, data: { sky: "blue" } });
await cluster.client.create<V1ConfigMap>(configMapType, colors);
assert.deepEqual((await config.makeApiClient(CoreV1Api).readNamespacedConfigMap(ref)).data, colors.data);
