import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { KubeClient } from "@meridian/controller";
import { DnsClient, generateKey, keyToFiles } from "@meridian/dns";
import { customResourceDefinitions, dnsKeysLabel, operatorLeaseName } from "@meridian/gslb";
import { leaseType, namespaceType, secretType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { queryAddresses } from "../playground/probe.ts";
import {
  createBackend,
  createGslb,
  createIngress,
  createPeerKey,
  setBackendReady,
} from "../testdata/demo-objects.ts";
import { eventually } from "../testdata/eventually.ts";
import { freePort } from "../testdata/free-port.ts";
import { startCommand, type StartedCommand } from "../testdata/started-command.ts";
import { startTestCluster } from "../testing/index.ts";

// Two `meridian operator` processes that require the peer key and sign the zone with a key each.

type Tag = "eu" | "us";

const address = "127.0.0.1";
const zone = "cloud.example.com";
const targets = { eu: "192.0.2.1", us: "198.51.100.1" };
const root = await mkdtemp(join(tmpdir(), "meridian-snapshot-"));
const runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
const dnsClient = new DnsClient(runtime, { from: address });
const dnsPorts = { eu: await freePort(), us: await freePort() };
const metricsPorts = { eu: await freePort(), us: await freePort() };
const cleanUps: (() => unknown)[] = [];

after(async () => {
  for (const cleanUp of cleanUps.toReversed()) await cleanUp();
  await dnsClient[Symbol.asyncDispose]();
  await rm(root, { recursive: true, force: true });
});

/** Starts an API server, and writes a kubeconfig that reaches it through a proxy that can fail. */
async function startCluster(tag: Tag): Promise<{ client: KubeClient; setDown: (isDown: boolean) => void }> {
  const { client, kubeconfig, stop } = await startTestCluster({ crds: customResourceDefinitions });
  cleanUps.push(stop);
  await client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name: "k8gb" } });
  await createPeerKey(client);
  const key = keyToFiles(
    zone,
    generateKey(runtime.random, { secureEntryPoint: true, times: { publish: 0, activate: 0 } }),
  );
  await client.create(secretType, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: "k8gb", name: "zone-key", labels: { [dnsKeysLabel]: "dnssec" } },
    stringData: { "zone.key": key.publicText, "zone.private": key.privateText },
  });
  await createBackend(client, "app");
  await createIngress(client, "app", { targets: [targets[tag]] });
  await createGslb(client, "app", { strategy: { type: "failover", primaryGeoTag: "eu" } });

  const { port } = new URL(client.origin);
  const sockets: Socket[] = [];
  let isDown = false;
  const proxy = createServer((socket) => {
    if (isDown) return void socket.destroy();
    const upstream = connect(Number(port), address);
    for (const each of [socket, upstream]) sockets.push(each.on("error", () => {}));
    socket.pipe(upstream).pipe(socket);
  });
  await once(proxy.listen(0, address), "listening");
  const setDown = (value: boolean): void => {
    isDown = value;
    for (const socket of sockets.splice(0)) socket.destroy();
  };
  cleanUps.push(
    () => proxy.close(),
    () => setDown(true),
  );
  const text = await readFile(kubeconfig, "utf8");
  await writeFile(
    join(root, `${tag}.kubeconfig`),
    text.replace(`:${port}`, `:${(proxy.address() as AddressInfo).port}`),
  );
  return { client, setDown };
}

async function startOperator(tag: Tag): Promise<StartedCommand> {
  const peer = tag === "eu" ? "us" : "eu";
  const options = [
    "--kubeconfig",
    join(root, `${tag}.kubeconfig`),
    "--listen",
    `${address}:${dnsPorts[tag]}`,
  ];
  const operator = await startCommand(["operator", ...options], /the operator is ready/, {
    CLUSTER_GEO_TAG: tag,
    EXT_GSLB_CLUSTERS_GEO_TAGS: peer,
    MERIDIAN_PEERS: `${peer}=${address}:${dnsPorts[peer]}`,
    MERIDIAN_PEER_PROOF: "required",
    MERIDIAN_LEADER_ELECTION: "true",
    MERIDIAN_SNAPSHOT_FILE: join(root, tag),
    DNS_ZONES: `example.com:${zone}:30`,
    MERIDIAN_DNS_ADDRESSES: address,
    METRICS_ADDRESS: `${address}:${metricsPorts[tag]}`,
    RECONCILE_REQUEUE_SECONDS: "1",
    LOG_FORMAT: "json",
  });
  cleanUps.push(operator.kill);
  return operator;
}

async function answer(tag: Tag, name = "app"): Promise<string> {
  const server = { address, port: dnsPorts[tag] };
  return (await queryAddresses(dnsClient, { server, name: `${name}.${zone}`, type: "A" })).addresses.join();
}

async function dnsKeyCount(): Promise<number> {
  const servers = [{ address, port: dnsPorts.eu }];
  const verdict = await dnsClient.query({ name: zone, type: "DNSKEY", servers, deadlineMs: 2_000 });
  return verdict.state === "answered" ? verdict.records.length : 0;
}

const page = async (tag: Tag, path: string): Promise<string> =>
  (await fetch(`http://${address}:${metricsPorts[tag]}${path}`)).text();

const bothAnswer = (expected: string): Promise<void> =>
  eventually(`both clusters answer ${expected}`, async () =>
    assert.deepEqual([await answer("eu"), await answer("us")], [expected, expected]),
  );

test("after kill -9 during an API server outage, the operator answers and signs from its snapshot", async () => {
  const eu = await startCluster("eu");
  const us = await startCluster("us");
  const [first, peer] = await Promise.all([startOperator("eu"), startOperator("us")]);
  await bothAnswer(targets.eu);
  await eventually("eu has both keys", async () => assert.equal(await dnsKeyCount(), 2));
  const lease = await eu.client.get(leaseType, { namespace: "k8gb", name: operatorLeaseName });
  assert.ok(lease.spec?.holderIdentity?.startsWith(`eu-operator_${hostname()}_`));
  await eventually("the snapshot has the peer's key", async () =>
    assert.match(await readFile(join(root, "eu"), "utf8"), /meridian-known-keys\\"\]":\["/),
  );
  assert.equal((await stat(join(root, "eu"))).mode & 0o777, 0o600);

  eu.setDown(true);
  await first.kill();
  const second = await startOperator("eu");
  assert.deepEqual([await answer("eu"), await answer("eu", "localtargets-app")], [targets.eu, targets.eu]);
  assert.equal(await dnsKeyCount(), 2);
  assert.match(await page("eu", "/readyz"), /answering from a \d+ s old snapshot/);
  await bothAnswer(targets.eu);
  assert.doesNotMatch(peer.printed(), /BADKEY/);
  assert.doesNotMatch(second.printed(), /"level":"error"|GeoIP|acquired leadership/);

  // The peer's DNSKEY stays published even if the peer is down too.
  await Promise.all([second.kill(), peer.kill()]);
  const third = await startOperator("eu");
  assert.equal(await dnsKeyCount(), 2);
  await startOperator("us");

  await setBackendReady(eu.client, "app", false);
  eu.setDown(false);
  await bothAnswer(targets.us);
  await eventually("eu has caught up", () => assert.match(third.printed(), /no longer in use/));
  assert.doesNotMatch(await page("eu", "/readyz"), /snapshot/);
  await setBackendReady(us.client, "app", false);
  await bothAnswer("");
});
