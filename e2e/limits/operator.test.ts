import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { eventually } from "../../test/support/eventually.ts";
import { freePort } from "../../test/support/free-port.ts";
import { hostOf } from "../harness/application.ts";
import { startLimitsCluster } from "../harness/limited-operator.ts";
import { describeLimits, folder, image, start, startLargePrimary, untilLogged } from "./harness.ts";
import { addPeer, application, createApplication, setHosts } from "./operator-objects.ts";

await describeLimits("the operator", () => {
  for (const [name, limitMiB, options, expected] of [
    ["gets 70% of 512 MiB", 512, "", "358"],
    ["gets 70% of 256 MiB", 256, "", "179"],
    ["leaves 48 of 128 MiB", 128, "", "80"],
    ["is left alone if NODE_OPTIONS sets it", 512, "--max-old-space-size=300", undefined],
  ] as const)
    test(`the operator's heap ${name}`, async () => {
      await writeFile(`${folder}/flags.cjs`, "console.log('flags:', ...process.execArgv);");
      await using container = await start("operator --help", limitMiB, {
        NODE_OPTIONS: `--require /data/flags.cjs ${options}`,
      });
      assert.equal(await container.exited, 0);
      await untilLogged(container, /Usage/);
      assert.equal(/flags: --max-old-space-size=(\d+)/.exec(container.log())?.[1], expected);
    });

  test("the operator reports a peer that is too large, and keeps answering", async () => {
    const port = await freePort();
    await using _peer = await startLargePrimary("_localtargets.cloud.example.com", port);
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await using operator = await cluster.startOperator(await addPeer(cluster, port));
    await untilLogged(operator.container, /MERIDIAN_BUDGET_PEER_MIB/);
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    assert.match(await operator.metrics(), /^meridian_peer_oversized\{.*\} 1$/m);
  });

  test("the operator refuses a Gslb with too many hosts, and keeps its served host after a restart", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    for (const isRestart of [false, true]) {
      await using operator = await cluster.startOperator();
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
      if (!isRestart) await setHosts(cluster, 20_000);
      await eventually("the refusal is reported", async () => {
        assert.match(await operator.metrics(), /^meridian_budget_refused\{kind="Gslb".*name="web".*\} 1$/m);
        assert.match(
          await cluster.kubectl("-n e2e get gslbs.k8gb.io web -o json"),
          /1 of 20001 hosts are served/,
        );
      });
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    }
  });

  test("the operator starts with 30 MB of TXT records, and refuses those that do not fit", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    const items = Array.from({ length: 30 }, (_, object) => ({
      apiVersion: "externaldns.k8s.io/v1alpha1",
      kind: "DNSEndpoint",
      metadata: { name: `text${object}`, labels: { "k8gb.io/dnstype": "local" } },
      spec: {
        endpoints: Array.from({ length: 20 }, (_, name) => ({
          dnsName: `t${object}-${name}.cloud.example.com`,
          recordType: "TXT",
          targets: Array.from({ length: 200 }, (_, value) => `${object}-${name}-${value}`.padEnd(250, "x")),
        })),
      },
    }));
    await cluster.kubectl(
      "-n default create -f -",
      JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    );
    await using operator = await cluster.startOperator();
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    assert.match(await operator.metrics(), /^meridian_budget_refused\{kind="DNSEndpoint".*\} 1$/m);
  });

  test("a peer's hosts, local hosts and the caches share 128 MiB, also after a restart", async () => {
    const port = await freePort();
    await using _peer = await startLargePrimary("_localtargets.cloud.example.com", port, 2_000);
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    const options = { ...(await addPeer(cluster, port)), memoryLimitBytes: 128 * 2 ** 20 };
    for (const isRestart of [false, true]) {
      await using operator = await cluster.startOperator(options);
      const untilRefused = (pattern: RegExp) =>
        eventually(`${pattern} is refused`, async () => assert.match(await operator.metrics(), pattern), {
          withinMs: 60_000,
        });
      await operator.untilAnswered("p1999.cloud.example.com", ["192.0.2.2"]);
      if (!isRestart) {
        // They would fit without the peer's hosts.
        await setHosts(cluster, 2_700);
        await untilRefused(/^meridian_budget_refused\{kind="Gslb".*limit="total"/m);
        await setHosts(cluster, 2_000);
        await operator.untilAnswered("h1999.cloud.example.com", ["192.0.2.1"]);
        const annotations = { padding: "x".repeat(200_000) };
        const spec = { defaultBackend: { service: { name: "web", port: { number: 80 } } } };
        const items = Array.from({ length: 100 }, (_, index) => ({
          apiVersion: "networking.k8s.io/v1",
          kind: "Ingress",
          metadata: { name: `padded${index}`, annotations },
          spec,
        }));
        await cluster.kubectl(
          "-n default create -f -",
          JSON.stringify({ apiVersion: "v1", kind: "List", items }),
        );
      }
      await untilRefused(/^meridian_budget_refused\{kind="Ingress",namespace="default".*limit="cache"/m);
      await operator.untilAnswered("h1999.cloud.example.com", ["192.0.2.1"]);
    }
  });
});
