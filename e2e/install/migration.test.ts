import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../../test/support/eventually.ts";
import { peerProgram } from "../../test/support/peer-programs.ts";
import { deployApplication, setHealthy } from "./harness/application.ts";
import { startClusters, type Cluster, type Clusters } from "./harness/cluster.ts";
import { baseImage } from "./harness/image-store.ts";
import { assertAnswers, underLoad } from "./harness/queries.ts";
import { enterSandbox } from "./harness/sandbox.ts";

// Runs the commands of docs/from-k8gb.md against a model of a k8gb release, under query load.

const root = fileURLToPath(new URL("../../../", import.meta.url));
const guide = readFileSync(`${root}docs/from-k8gb.md`, "utf8");
const k8gbChart = `${root}e2e/install/testdata/k8gb`;
const host = "app.cloud.example.com";
const application = "192.0.2.1";

/** The shell blocks of one section of the guide. */
function commandsOf(heading: string): string {
  const section = guide.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const blocks = [...section.matchAll(/```sh\n([^`]*)```/g)].map(([, block]) => block);
  assert.notEqual(blocks.length, 0, `no commands under "${heading}"`);
  return blocks.join("\n");
}

let clusters: Clusters;

function migrationTests(index: 0 | 1, installFlags: string): void {
  let cluster: Cluster;
  const answers = () =>
    [host, `localtargets-${host}`].map((name) => ({ server: cluster.address, name, answer: application }));
  const deployments = () =>
    cluster.sh(
      "kubectl -n k8gb get deployments -o jsonpath='{.items[*].spec.template.spec.containers[*].name}'",
    );
  /** Changes if any of these objects is deleted and created again. */
  const uids = () =>
    cluster.sh("kubectl get -A crds,services,gslbs.k8gb.io -o jsonpath='{.items[*].metadata.uid}'");
  let originalUids: string;

  before(async () => {
    cluster = clusters[index];
    const values = {
      k8gb: {
        clusterGeoTag: "eu",
        extGslbClustersGeoTags: "eu",
        edgeDNSServers: [cluster.network.gateway],
        imageTag: "v0.21.0",
        securityContext: { runAsUser: 1000 },
      },
      coredns: { serviceType: "LoadBalancer", binary: await peerProgram("coredns") },
    };
    await cluster.sh(
      `helm install k8gb '${k8gbChart}' -n k8gb --create-namespace -f - --wait ${installFlags}`,
      JSON.stringify(values),
    );
    await cluster.settle(2);
    // k8gb's operator would write this. CoreDNS is restarted, because a volume update takes up to a minute.
    const data = { "cloud-example-com.conf": "cloud.example.com:5353 {\n  import k8gbplugins\n}\n" };
    await cluster.sh(`kubectl -n k8gb patch configmap k8gb-zone-delegation -p '${JSON.stringify({ data })}'
      kubectl -n k8gb delete pod -l app.kubernetes.io/name=coredns`);
    await deployApplication(cluster, [host], application);
    await eventually("CoreDNS answers", () => assertAnswers(answers()));
    originalUids = await uids();
  });

  test("the chart refuses to run beside k8gb, or to replace it with an outage", async () => {
    await assert.rejects(
      cluster.sh("helm install meridian deploy/chart -n k8gb"),
      /k8gb is running in namespace k8gb/,
    );
    await assert.rejects(
      cluster.sh("helm upgrade k8gb deploy/chart -n k8gb"),
      /set meridian.replaceK8gb=true/,
    );
  });

  test("under k8gb's ServiceAccount DNS works, and /readyz and the log name what is missing", async () => {
    await cluster.sh(`kubectl -n k8gb run trial --image=${baseImage} --overrides='{"spec":{"serviceAccountName":"k8gb"}}' \\
      --env CLUSTER_GEO_TAG=eu --env EDGE_DNS_SERVERS=${cluster.network.gateway} --env DNS_ZONES=example.com:cloud.example.com:30`);
    await cluster.settle(3);
    const { address } = cluster.pods.find(({ name }) => name === "trial")!;
    await eventually("the host is answered", () =>
      assertAnswers([{ server: `${address}:5353`, name: host, answer: application }]),
    );
    const readyz = await fetch(`http://${address}:8080/readyz`);
    assert.equal(readyz.status, 200);
    assert.match(await readyz.text(), /^missing RBAC permission: get secrets$/m);
    assert.match(
      await cluster.sh("kubectl -n k8gb logs trial"),
      /missing RBAC permission permission="get secrets" namespace=k8gb/,
    );
    await cluster.sh("kubectl -n k8gb delete pod trial --now");
  });

  test("the migration loses no answer and no object, and upgrades the CRDs", async () => {
    await underLoad(answers(), async () => {
      assert.match(await cluster.sh(commandsOf("Migrate one cluster")), /ignored:[^]*- k8gb\.imageTag/);
      await cluster.settle(2);
    });
    assert.deepEqual([await deployments(), await uids()], ["meridian", originalUids]);
    assert.match(
      await cluster.sh("kubectl get crd gslbs.k8gb.io -o yaml"),
      /resource-policy: keep[^]*conditions:[^]*\nstatus:/,
    );
    await setHealthy(cluster, false);
    await eventually("the host is withdrawn", () =>
      assertAnswers([{ server: cluster.address, name: host, answer: "ENODATA" }]),
    );
    await setHealthy(cluster, true);
    await eventually("the host is back", () => assertAnswers(answers()));
  });

  test("a later upgrade starts no second operator", async () => {
    await cluster.sh("helm upgrade k8gb deploy/chart -n k8gb -f k8gb-values.yaml -f meridian-values.yaml");
    assert.equal(await deployments(), "meridian");
  });

  test("going back restores k8gb and CoreDNS, and loses no answer and no object", async () => {
    await underLoad(answers(), async () => {
      await cluster.sh(`K8GB_CHART='${k8gbChart}' K8GB_VERSION=0.21.0\n${commandsOf("Go back to k8gb")}`);
      await cluster.settle(2);
    });
    assert.deepEqual([await deployments(), await uids()], ["k8gb coredns", originalUids]);
  });
}

if (await enterSandbox({ peers: ["coredns"] }))
  describe("migration from k8gb and back", { concurrency: 2 }, () => {
    before(async () => {
      clusters = await startClusters();
    });
    after(() => clusters?.[Symbol.asyncDispose]());

    describe("server-side apply", { concurrency: 1 }, () => migrationTests(0, "--server-side=true"));
    describe("client-side apply, as in Helm 3", { concurrency: 1 }, () =>
      migrationTests(1, "--server-side=false"),
    );
  });
