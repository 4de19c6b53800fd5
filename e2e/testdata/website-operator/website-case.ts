import assert from "node:assert/strict";
import { deploymentType } from "meridian/kube";
import { startTestCluster } from "meridian/testing";
import { websiteController } from "./website-controller.js";
import { websiteType } from "./website.js";

/** The body of the test, which e2e/package.test.ts runs under vitest and node:test. */
export async function websiteGetsDeployment(): Promise<void> {
  await using cluster = await startTestCluster({ crds: ["crd.yaml"] });
  cluster.run(websiteController);

  await cluster.client.create(websiteType, {
    apiVersion: "example.com/v1",
    kind: "Website",
    metadata: { namespace: "default", name: "shop" },
    spec: { image: "shop:1" },
  });
  const { spec } = await cluster.waitFor(deploymentType, { name: "shop" });
  assert.equal(spec?.replicas, 2);
  assert.equal(spec?.template.spec?.containers?.[0]?.image, "shop:1");
}
