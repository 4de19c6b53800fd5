/** Opens the data folders in test/fixtures/format-v1, which commit 2276403 wrote, with the current commands. */
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { clientFromKubeconfig, type KubeClient } from "@meridian/controller";
import { configMapType, isJsonObject, type ConfigMap, type KubeObject } from "@meridian/kube";
import { formatEndpoint, silentLogger, type Endpoint } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { installed, output } from "../support/command.ts";
import { eventually } from "../support/eventually.ts";
import { ChildServer, meridianCommand } from "../support/child-server.ts";
import { freePort } from "../support/free-port.ts";

/** What the API server returned for each list path. */
type StoredLists = Record<
  string,
  { readonly kind: string; readonly metadata: { resourceVersion: string }; readonly items: KubeObject[] }
>;

const root = await mkdtemp(join(tmpdir(), "meridian-format-v1-"));
const runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
after(() => rm(root, { recursive: true, force: true }));

const localhost = "127.0.0.1";
const hasDnsTools = (await installed("dig")) && (await installed("nsupdate"));
const skip = !hasDnsTools && process.env["CI"] !== "true" && "apt-get install bind9-dnsutils";

const read = (...path: readonly string[]): Promise<string> => readFile(join(...path), "utf8");
const readJson = async <T>(...path: readonly string[]): Promise<T> => JSON.parse(await read(...path)) as T;

async function unpack(name: string): Promise<string> {
  const archive = new URL(`../../../test/fixtures/format-v1/${name}.tar.gz`, import.meta.url);
  const folder = await mkdtemp(join(root, `${name}-`));
  await output("tar", ["-xzf", fileURLToPath(archive), "-C", folder]);
  return folder;
}

function start(args: readonly string[], ready: RegExp): Promise<ChildServer> {
  return ChildServer.start([...meridianCommand, ...args], ready);
}

/** Event expiry is off, because the stored Events are older than their TTL. */
async function startApiServer(data: string, storage: string): Promise<ChildServer> {
  // `--port 0` would prefer the port in the stored kubeconfig, for which the tests would then compete.
  const port = String(await freePort());
  const options = ["--storage", storage, "--port", port, "--disable-controller", "event-expiry"];
  return start(["apiserver", "--data", data, ...options], /kubeconfig: \S+\n/);
}

async function connect(data: string): Promise<KubeClient> {
  return clientFromKubeconfig(runtime, await read(data, "kubeconfig"));
}

/** Lists the objects at a path such as `/apis/apps/v1/deployments`, in all namespaces. */
async function listAt(client: KubeClient, path: string, listKind: string): Promise<readonly KubeObject[]> {
  const [plural = "", version = "", group = ""] = path.split("/").slice(2).reverse();
  const kind = listKind.replace(/List$/, "");
  return (await client.list({ group, version, plural, kind, namespaced: true })).items;
}

/** Lists of built-in kinds omit each item's type, and the client adds it. */
function withoutType({ apiVersion: _apiVersion, kind: _kind, ...rest }: KubeObject): object {
  return rest;
}

/** Removes the fields that `stored` does not have, which are the defaults that the server adds on reading. */
function withoutDefaults(found: unknown, stored: unknown): unknown {
  if (Array.isArray(found) && Array.isArray(stored))
    return found.map((item, at) => withoutDefaults(item, stored[at]));
  if (!isJsonObject(found) || !isJsonObject(stored)) return found;
  return Object.fromEntries(
    Object.keys(stored).map((field) => [field, withoutDefaults(found[field], stored[field])]),
  );
}

/** Ignores the objects that the server has created since, such as default roles and ServiceAccounts. */
async function assertStored(client: KubeClient, stored: StoredLists): Promise<void> {
  for (const [path, { kind, items, metadata: list }] of Object.entries(stored)) {
    const uids = new Set(items.map(({ metadata }) => metadata.uid));
    const found = (await listAt(client, path, kind))
      .filter(
        ({ metadata }) =>
          uids.has(metadata.uid) || Number(metadata.resourceVersion) <= Number(list.resourceVersion),
      )
      .map(withoutType);
    const expected = items.map(withoutType);
    assert.deepEqual({ [path]: withoutDefaults(found, expected) }, { [path]: expected });
  }
}

function createConfigMap(client: KubeClient): Promise<ConfigMap> {
  const metadata = { namespace: "default", name: "written-later" };
  return client.create<ConfigMap>(configMapType, { apiVersion: "v1", kind: "ConfigMap", metadata });
}

/** Sorted lines with single spaces, so that neither record order nor dig's alignment matters. */
function linesOf(text: string): string[] {
  const lines = text.split("\n").filter((line) => line !== "");
  return lines.map((line) => line.replace(/\s+/g, " ")).sort();
}

async function dig(at: Endpoint, ...args: readonly string[]): Promise<string[]> {
  return linesOf(
    await output("dig", [`@${at.address}`, "-p", String(at.port), "+noall", "+answer", ...args]),
  );
}

/** Holds a UDP and TCP port that never answers, so that no query reaches a server of another test. */
async function unreachableServer(): Promise<AsyncDisposable & { readonly at: string }> {
  const { network } = runtime;
  return eventually("a port that is free for TCP and UDP", async () => {
    const tcp = await network.listenTcp({
      address: localhost,
      port: 0,
      onConnection: (connection) => connection.destroy(),
    });
    const udp = await network.bindUdp({ ...tcp.local, onDatagram() {} }).catch(async (error: unknown) => {
      await tcp[Symbol.asyncDispose]();
      throw error;
    });
    return {
      at: formatEndpoint(tcp.local),
      async [Symbol.asyncDispose]() {
        await udp[Symbol.asyncDispose]();
        await tcp[Symbol.asyncDispose]();
      },
    };
  });
}

const stores = [
  { fixture: "apiserver", path: "data", storage: "memory", objects: "objects.json" },
  { fixture: "unvalidated", path: "data", storage: "memory", objects: "objects.json" },
  { fixture: "playground", path: "data/eu", storage: "lmdb", objects: "eu.json" },
  { fixture: "playground", path: "data/us", storage: "lmdb", objects: "us.json" },
];

/** The operator may delete and recreate a ConfigMap of peer targets while that peer starts. */
function identityOf({ metadata }: KubeObject): string | undefined {
  return isPeerTargets({ metadata }) ? metadata.name : metadata.uid;
}

function isPeerTargets({ metadata }: Pick<KubeObject, "metadata">): boolean {
  return metadata.labels?.["app.kubernetes.io/component"] === "peer-views";
}

async function assertFleetAnswers(at: Endpoint, folder: string): Promise<void> {
  assert.deepEqual(await dig(at, "+short", "shared.cloud.example.com"), ["192.0.2.1", "198.51.100.1"]);
  assert.deepEqual(await dig(at, "+short", "us-only.cloud.example.com"), ["198.51.100.2"]);
  const keys = linesOf(await read(folder, "dnskeys.txt"));
  assert.deepEqual(await dig(at, "+short", "cloud.example.com", "DNSKEY"), keys);
}

/** While the peer stays unreachable, the operator has no reason to change its Secrets or that peer's targets. */
async function assertStoredState(client: KubeClient, stored: StoredLists): Promise<void> {
  await assertStored(client, { "/api/v1/secrets": stored["/api/v1/secrets"]! });
  const { items } = await client.list<ConfigMap>(configMapType);
  const before = stored["/api/v1/configmaps"]!.items;
  assert.deepEqual(
    items.filter(isPeerTargets).map(withoutType),
    before.filter(isPeerTargets).map(withoutType),
  );
}

async function startDns(config: string): Promise<ChildServer & { readonly at: Endpoint }> {
  const args = ["dns", "--config", config, "--listen", `${localhost}:0`];
  const server = await start(args, /Serving .* at 127\.0\.0\.1:(\d+)[^\n]*\n/);
  return Object.assign(server, { at: { address: localhost, port: Number(server.match[1]) } });
}

// The operators spend most of their start-up waiting for peers, so the tests overlap.
describe("format version 1", { concurrency: true }, () => {
  for (const { fixture, path, storage, objects } of stores) {
    test(`every object in ${fixture}/${path} is unchanged, also after a write and a restart (${storage})`, async () => {
      const folder = await unpack(fixture);
      const data = join(folder, path);
      const stored = await readJson<StoredLists>(folder, objects);
      const configMaps = stored["/api/v1/configmaps"]!;
      const token = await read(data, "token");
      {
        await using _server = await startApiServer(data, storage);
        await using client = await connect(data);
        await assertStored(client, stored);
        const created = await createConfigMap(client);
        assert.ok(Number(created.metadata.resourceVersion) > Number(configMaps.metadata.resourceVersion));
        const next = configMaps.items.findIndex(({ metadata }) => metadata.namespace !== "default");
        configMaps.items.splice(next === -1 ? configMaps.items.length : next, 0, created);
      }
      await using _server = await startApiServer(data, storage);
      await using client = await connect(data);
      await assertStored(client, stored);
      assert.ok((await read(data, "kubeconfig")).includes(token.trim()), "the token is kept");
    });
  }

  test("the playground starts with its stored objects and keys", { skip }, async () => {
    const folder = await unpack("playground");
    const data = join(folder, "data");
    const peerKey = await read(data, "peers.key");
    const options = ["--clusters", "2", "--no-examples", "--no-lab"];
    await using _up = await start(["up", "--data", data, ...options], /The playground is running/);
    assert.equal(await read(data, "peers.key"), peerKey);

    const { clusters } = await readJson<{ clusters: { name: string; dns: Endpoint }[] }>(data, "fleet.json");
    for (const { name, dns } of clusters) {
      await using client = await connect(join(data, name));
      const stored = await readJson<StoredLists>(folder, `${name}.json`);
      // The operator updates statuses and its own state, and Events expire, so compare identities only.
      for (const [path, { kind, items }] of Object.entries(stored)) {
        if (kind === "EventList") continue;
        await eventually(`${name} has its ${path}`, async () => {
          const found = new Set((await listAt(client, path, kind)).map(identityOf));
          assert.deepEqual(
            items.filter((item) => !found.has(identityOf(item))),
            [],
          );
        });
      }
      await createConfigMap(client);
      await eventually(`${name} answers`, () => assertFleetAnswers(dns, folder));
    }
  });

  test("the operator restores an unreachable peer's targets, hosts and DNSSEC key", { skip }, async () => {
    const folder = await unpack("playground");
    const data = join(folder, "data/eu");
    await using unreachable = await unreachableServer();
    await using _server = await startApiServer(data, "lmdb");
    await using operator = await start(
      [
        ...["operator", "--kubeconfig", join(data, "kubeconfig"), "--datapath", "dgram"],
        ...["--listen", `${localhost}:0`, "--dns-addresses", localhost],
        ...["--metrics-address", `${localhost}:${await freePort()}`],
        ...["--cluster-geo-tag", "eu", "--ext-gslb-clusters-geo-tags", "us"],
        ...["--dns-zones", "example.com:cloud.example.com:30", "--edge-dns-servers", unreachable.at],
        ...["--peers", `us=${unreachable.at}`, "--peer-deadline-ms", "200"],
      ],
      /DNS server listening.*127\.0\.0\.1:(\d+)\D/,
    );
    const at = { address: localhost, port: Number(operator.match[1]) };
    await eventually("eu answers", () => assertFleetAnswers(at, folder));

    // Records that are planned after a write must also include the persisted peer targets.
    await using client = await connect(data);
    const gslbType = {
      group: "k8gb.io",
      version: "v1beta1",
      plural: "gslbs",
      kind: "Gslb",
      namespaced: true,
    };
    const ref = { namespace: "default", name: "shared" };
    await eventually("the Gslb is updated", async () => {
      const gslb = await client.get(gslbType, ref);
      const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.2" };
      await client.update(gslbType, { ...gslb, metadata: { ...gslb.metadata, annotations } });
    });
    await eventually("the new address is served with the peer's", async () =>
      assert.deepEqual(await dig(at, "+short", "shared.cloud.example.com"), ["192.0.2.2", "198.51.100.1"]),
    );
    await assertStoredState(client, await readJson<StoredLists>(folder, "eu.json"));
  });

  test("the DNS server serves its journals, zone copy and keys, and accepts updates", { skip }, async () => {
    const folder = await unpack("dns");
    const data = join(folder, "data");
    const config = join(data, "dns.yaml");
    const key = join(data, "tsig.key");
    await using primary = await unreachableServer();
    await writeFile(config, (await read(config)).replace("127.0.0.1:5301", primary.at));
    // A copy expires at most 24 weeks after its last refresh, so move that time to now, in the same format.
    const checked = join(data, "copies/secondary.test.checked");
    await writeFile(checked, (await read(checked)).replace(/^\d{13}$/, String(runtime.clock.now())));
    const signedSerial = Number(await read(data, "keys/signed.test.serial"));
    const stored = async (zone: string): Promise<string[]> => linesOf(await read(folder, `${zone}.txt`));
    const transfer = (at: Endpoint, zone: string): Promise<string[]> =>
      dig(at, "-k", key, zone, "AXFR", "+onesoa");

    async function assertSignedZone(at: Endpoint): Promise<void> {
      const records = await stored("signed.test");
      const questions = new Set(records.map((record) => record.replace(/ \d+ IN (\S+) .*/, " $1")));
      const args = [...questions, "old.signed.test TXT"].flatMap((question) => question.split(" "));
      assert.deepEqual(await dig(at, ...args), records);
      assert.match((await dig(at, "+dnssec", "added.signed.test")).join(), / RRSIG A 13 /);
      const [soa = ""] = await dig(at, "+short", "signed.test", "SOA");
      assert.ok(Number(soa.split(" ")[2]) >= signedSerial, `the serial went back: ${soa}`);
    }

    {
      await using server = await startDns(config);
      for (const zone of ["updated.test", "secondary.test"])
        await eventually(zone, async () =>
          assert.deepEqual(await transfer(server.at, zone), await stored(zone)),
        );
      await assertSignedZone(server.at);
      for (const zone of ["updated.test", "signed.test"]) {
        const stdin = `server ${localhost} ${server.at.port}\nzone ${zone}\nadd later.${zone} 60 A 192.0.2.9\nsend\n`;
        await output("nsupdate", ["-k", key], { stdin });
      }
    }

    await using server = await startDns(config);
    const updated = (await stored("updated.test")).map((record) => record.replace(" 3 7200 ", " 4 7200 "));
    updated.push("later.updated.test. 60 IN A 192.0.2.9");
    assert.deepEqual(await transfer(server.at, "updated.test"), updated.sort());
    await assertSignedZone(server.at);
    assert.deepEqual(await dig(server.at, "+short", "later.signed.test"), ["192.0.2.9"]);
  });
});
