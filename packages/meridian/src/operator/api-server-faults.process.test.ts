import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { clientFromEnvironment } from "@meridian/controller";
import { DnsClient } from "@meridian/dns";
import { customResourceDefinitions, gslbType } from "@meridian/gslb";
import { customResourceDefinitionType, namespaceType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeLocalSystem, nodeRuntime } from "@meridian/runtime/node";
import { queryAddresses } from "../playground/probe.ts";
import { createBackend, createGslb, createIngress, setBackendReady } from "../testdata/demo-objects.ts";
import { createDownWebhook } from "../testdata/down-webhook.ts";
import { eventually } from "../testdata/eventually.ts";
import { freePort } from "../testdata/free-port.ts";
import { bundledMain, startCommand } from "../testdata/started-command.ts";

const address = "127.0.0.1";
const host = "app.cloud.example.com";
const target = "192.0.2.1";

/** Starts `meridian apiserver` and `meridian operator`, with one healthy host. */
async function open(t: TestContext) {
  const root = await mkdtemp(join(tmpdir(), "meridian-faults-"));
  const cleanUps = new AsyncDisposableStack();
  t.after(() => cleanUps.disposeAsync());
  cleanUps.defer(() => rm(root, { recursive: true, force: true }));
  const start = async (...args: Parameters<typeof startCommand>) =>
    cleanUps.adopt(await startCommand(...args), async ({ kill }) => {
      await kill();
    });
  const runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
  const data = join(root, "api");
  const kubeconfig = join(data, "kubeconfig");
  const apiArgs = ["apiserver", "--data", data, "--port", String(await freePort())];
  let apiServer = await start(apiArgs, /kubeconfig: /);
  const client = cleanUps.use(
    await clientFromEnvironment(runtime, { system: nodeLocalSystem(), kubeconfig }),
  );
  for (const crd of customResourceDefinitions) await client.create(customResourceDefinitionType, crd);
  await client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name: "k8gb" } });
  await createBackend(client, "app");
  await createIngress(client, "app", { targets: [target] });
  await eventually("the CRD is served", () =>
    createGslb(client, "app", { strategy: { type: "roundRobin" } }),
  );

  const server = { address, port: await freePort() };
  const operator = await start(
    ["operator", "--kubeconfig", kubeconfig, "--listen", `${address}:${server.port}`],
    /the operator is ready/,
    {
      CLUSTER_GEO_TAG: "eu",
      DNS_ZONES: "example.com:cloud.example.com:30",
      EDGE_DNS_SERVERS: `${address}:9`,
      MERIDIAN_DNS_ADDRESSES: address,
      METRICS_ADDRESS: `${address}:${await freePort()}`,
    },
  );
  const dnsClient = cleanUps.use(new DnsClient(runtime, { from: address }));
  const answers = (expected: readonly string[]) =>
    eventually(`the answer is [${expected.join()}]`, async () => {
      const { addresses } = await queryAddresses(dnsClient, { server, name: host, type: "A" });
      assert.deepEqual(addresses, expected, `got [${addresses.join()}]; the log:\n${operator.printed()}`);
    });
  await answers([target]);
  return {
    client,
    data,
    answers,
    cli: async (...args: string[]): Promise<string> =>
      (await promisify(execFile)(process.execPath, [bundledMain, ...args, "--kubeconfig", kubeconfig]))
        .stdout,
    whileStopped: async (action: () => Promise<void>) => {
      await apiServer.stop();
      await action();
      apiServer = await start(apiArgs, /kubeconfig: /);
    },
  };
}

test("a running operator follows health after the API server is restored from a backup", async (t) => {
  const { client, data, answers, whileStopped } = await open(t);
  const backup = `${data}.backup`;
  await whileStopped(() => cp(data, backup, { recursive: true }));
  // The restored server must stay far behind the operator's caches for the rest of the test.
  for (let change = 0; change <= 300; change++) await setBackendReady(client, "app", change % 2 === 1);
  await answers([]);
  await whileStopped(async () => {
    await rm(data, { recursive: true });
    await cp(backup, data, { recursive: true });
  });
  await answers([target]);
  await setBackendReady(client, "app", false);
  await answers([]);
});

test("explain warns that its data is out of date while writes are rejected", async (t) => {
  const { client, cli } = await open(t);
  const explain = () => cli("explain", host);
  await eventually("the host is known", explain, { everyMs: 500 });
  await createDownWebhook(client, ["gslbs/status", "dnsendpoints"]);
  await setBackendReady(client, "app", false);
  await eventually(
    "explain warns",
    async () =>
      assert.match(await explain(), /the report for eu may be out of date, because the API server rejects/),
    { everyMs: 2_000 },
  );
});

test("status and explain report a DNSEndpoint that an orphan deletion left behind", async (t) => {
  const { client, cli, answers } = await open(t);
  const explain = () => cli("explain", host);
  const explains = (what: string, check: (text: string) => void) =>
    eventually(what, async () => check(await explain()), { everyMs: 500 });
  await explains("the decision is stored", (text) => assert.match(text, /decision +eu: 192/));
  await client.delete(gslbType, { namespace: "demo", name: "app" }, { propagationPolicy: "Orphan" });
  await explains("explain reports it", (text) =>
    assert.match(text, /problem .* served regardless of health/),
  );
  assert.doesNotMatch(await explain(), /^ +(?:Gslb|health|decision) /m);
  assert.match(await cli("status"), /Gslb demo\/app in eu: it was deleted, .*\(OrphanedDNSEndpoint\)/);
  await setBackendReady(client, "app", false);
  await answers([target]);

  await createGslb(client, "app", { strategy: { type: "roundRobin" } });
  await answers([]);
  await explains("the problem ends", (text) => assert.doesNotMatch(text, /regardless of health/));
});
