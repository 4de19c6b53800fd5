import assert from "node:assert/strict";
import { test } from "node:test";
import { examplesFolder, readExampleObjects } from "./example-objects.ts";
import { clusterNames } from "./fleet-layout.ts";
import { describeManifest, parseManifests } from "./manifests.ts";

const hosts = ["roundrobin", "weighted", "failover", "geoip"];

test("every cluster of the default fleet gets the same objects, with addresses of its own", async () => {
  const { byCluster, skipped } = await readExampleObjects(examplesFolder, ["eu", "us", "za"]);
  assert.deepEqual(skipped, []);
  const names = [...byCluster.values()].map((manifests) => manifests.map(describeManifest).join());
  assert.equal(new Set(names).size, 1);
  for (const host of hosts) {
    for (const kind of ["Service", "EndpointSlice", "Ingress", "Gslb"])
      assert.match(names[0] ?? "", new RegExp(`${kind} demo/${host}`));
  }
  const addresses = [...byCluster.values()].flatMap((manifests) =>
    manifests.filter(({ kind }) => kind === "Ingress").map(({ status }) => JSON.stringify(status)),
  );
  assert.equal(addresses.length, 12);
  assert.equal(new Set(addresses).size, 3);
});

test("a cluster without a file gets generated addresses", async () => {
  const { byCluster } = await readExampleObjects(examplesFolder, clusterNames);
  const ingress = byCluster.get("ca")?.find(({ kind }) => kind === "Ingress");
  assert.deepEqual(ingress?.status, {
    loadBalancer: { ingress: [{ ip: "198.18.7.1" }, { ip: "198.18.7.2" }] },
  });
});

test("a file that refers to clusters outside the fleet is skipped, with the reason", async () => {
  const { byCluster, skipped } = await readExampleObjects(examplesFolder, ["eu", "us"]);
  assert.deepEqual(skipped, [{ path: "every-cluster/21-weighted.yaml", missing: ["za"] }]);
  assert(byCluster.get("eu")?.every(({ metadata }) => metadata.name !== "weighted"));
});

for (const [text, says] of [
  ["a: [", /x\.yaml: .*line 1/],
  ["kind: Namespace", /x\.yaml: a document is missing/],
] as const) {
  test(`the manifest ${JSON.stringify(text)} is refused with its file`, () => {
    assert.throws(() => parseManifests({ path: "x.yaml", text }), says);
  });
}
