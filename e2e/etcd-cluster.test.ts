/** Two API servers on a three-member etcd with client certificates, under faults, while clients record a history. */
import assert from "node:assert/strict";
import { cp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import type { Service } from "@meridian/kube";
import { ClosingStack, type HttpClientResponse, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { ChildServer } from "../test/support/child-server.ts";
import { freePort } from "../test/support/free-port.ts";
import { TcpProxy } from "../test/support/tcp-proxy.ts";
import { AppendHistory, type Lists, type WriteOutcome } from "./harness/append-history.ts";
import { boundCommand } from "../test/support/bound-command.ts";
import { type EtcdCluster, startEtcdCluster } from "../test/support/etcd-cluster.ts";
import { eventually } from "../test/support/eventually.ts";
import { peerAbsence } from "../test/support/peer-programs.ts";

const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
/** The bundle, so that this also checks that gRPC works in it. */
const packagedCommand = [
  process.execPath,
  fileURLToPath(new URL("../package/cli/dist/main.js", import.meta.url)),
];
const configMaps = "/api/v1/namespaces/default/configmaps";
const lists = ["a", "b", "c", "d"];
const selector = "labelSelector=list";

interface ListObject {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
  readonly data: { readonly entries: string };
}

const entriesOf = (object: ListObject): string[] => object.data.entries.split(" ");

interface Server {
  /** One in front of each etcd member. */
  readonly proxies: readonly TcpProxy[];
  readonly folder: string;
  process: ChildServer;
  start(): Promise<void>;
  /** `body` is sent as JSON. */
  request(method: string, target: string, body?: object): Promise<HttpClientResponse>;
}

async function startServer(closing: ClosingStack, etcd: EtcdCluster, name: string): Promise<Server> {
  const folder = join(etcd.folder, name);
  const port = await freePort();
  const proxies = await Promise.all(
    etcd.members.map(async (member) => closing.use(await TcpProxy.start(member.port))),
  );
  const urls = proxies.map((proxy) => `https://127.0.0.1:${proxy.port}`).join();
  const flags = [`--data=${folder}`, `--port=${port}`, `--etcd-servers=${urls}`, ...etcd.tlsFlags];
  // Small ranges, so that the servers compete for the same values.
  flags.push("--service-cluster-ip-range=10.96.0.0/28", "--service-node-port-range=30000-30007");
  const start = (): Promise<ChildServer> =>
    ChildServer.start(boundCommand([...packagedCommand, "apiserver", ...flags]), /kubeconfig: /);
  const process = await start();
  closing.defer(() => server.process.kill());

  // Clients use the first server's CA and token for all servers.
  const caPem = await readFile(join(etcd.folder, "first/ca.crt"), "utf8");
  const token = await readFile(join(etcd.folder, "first/token"), "utf8");
  const headers = { authorization: `Bearer ${token.trim()}`, "content-type": "application/json" };
  const client = closing.use(
    runtime.network.httpClient({ origin: `https://127.0.0.1:${port}`, tls: { caPem } }),
  );
  const server: Server = {
    proxies,
    folder,
    process,
    start: async () => void (server.process = await start()),
    request: (method, target, body) =>
      client.request({ method, target, headers, body: body && Buffer.from(JSON.stringify(body)) }),
  };
  return server;
}

async function statusOf(request: Promise<HttpClientResponse>): Promise<number> {
  const { body, status } = await request;
  await text(body);
  return status;
}

async function get<T>(server: Server, target: string): Promise<T> {
  const { body, status } = await server.request("GET", target);
  const content = await text(body);
  assert.equal(status, 200, content);
  return JSON.parse(content) as T;
}

/** Clients that write, read and watch through all servers until stopped. */
class Workload implements AsyncDisposable {
  readonly history = new AppendHistory();
  /** The number of watches that ended with 410. */
  expiries = 0;
  readonly #acknowledged = new Map<Server, number>();
  readonly #writers: Promise<void>[];
  #writing = true;
  #watching = true;
  #entries = 0;

  constructor(servers: readonly Server[]) {
    const isWriting = (): boolean => this.#writing;
    this.#writers = [...servers, ...servers].map((server) => repeat(isWriting, () => this.#append(server)));
    for (const [index, server] of servers.entries()) this.#watch(`server ${index}`, () => server);
    let turn = 0;
    this.#watch("roaming", () => servers[turn++ % servers.length]!);
  }

  /** Waits until each server has acknowledged some more writes. */
  async progress(...servers: readonly Server[]): Promise<void> {
    const before = new Map(this.#acknowledged);
    const since = (server: Server): number =>
      (this.#acknowledged.get(server) ?? 0) - (before.get(server) ?? 0);
    await eventually("writes succeed", () =>
      assert.ok(
        servers.every((server) => since(server) >= 10),
        `acknowledged: ${servers.map(since).join()}`,
      ),
    );
  }

  async stopWriting(): Promise<void> {
    this.#writing = false;
    await Promise.all(this.#writers);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#watching = false;
    await this.stopWriting();
  }

  async #append(server: Server): Promise<void> {
    // With fixed lists, the faster server would win every conflict.
    const list = lists[Math.floor(Math.random() * lists.length)]!;
    const record = this.history.startRead();
    const object =
      this.#entries % 2 === 0
        ? await get<ListObject>(server, `${configMaps}/${list}`)
        : (await get<{ items: ListObject[] }>(server, `${configMaps}?${selector}`)).items[
            lists.indexOf(list)
          ]!;
    record(list, entriesOf(object));
    const entries = [...entriesOf(object), String(++this.#entries)];
    const changed = { ...object, apiVersion: "v1", kind: "ConfigMap", data: { entries: entries.join(" ") } };
    const status = await statusOf(server.request("PUT", `${configMaps}/${list}`, changed)).catch(() => 504);
    const outcome: WriteOutcome = status === 200 ? "acknowledged" : status === 504 ? "unknown" : "rejected";
    this.history.write(list, entries, outcome);
    if (status === 200) this.#acknowledged.set(server, (this.#acknowledged.get(server) ?? 0) + 1);
  }

  /** Starts from the most recent state, resumes whenever the watch ends, and starts over only after a 410. */
  #watch(watcher: string, nextServer: () => Server): void {
    let version = "";
    const watchOnce = async (): Promise<void> => {
      const record = this.history.startRead();
      const query = `watch=1&${selector}&timeoutSeconds=2&resourceVersion=${version}`;
      const { body, status } = await nextServer().request("GET", `${configMaps}?${query}`);
      const input = Readable.from(body);
      const lines = createInterface({ input });
      input.on("error", () => lines.close());
      for await (const line of lines) {
        assert.equal(status, 200);
        const { type, object } = JSON.parse(line) as { type: string; object: ListObject & { code?: number } };
        if (object.code === 410) {
          this.expiries++;
          version = "";
          return;
        }
        const { name: list, resourceVersion } = object.metadata;
        const isInitial = type === "ADDED";
        this.history.event({ watcher, list, entries: entriesOf(object), isInitial });
        if (isInitial) record(list, entriesOf(object));
        else version = resourceVersion;
      }
    };
    void repeat(() => this.#watching, watchOnce);
  }
}

/** Repeats a request. Failures are expected while a server is down. */
async function repeat(running: () => boolean, step: () => Promise<void>): Promise<void> {
  while (running())
    await step().then(
      () => runtime.clock.sleep(5),
      () => runtime.clock.sleep(50),
    );
}

function crdOf(plural: string): object {
  const schema = { openAPIV3Schema: { type: "object" } };
  const versions = [{ name: "v1", served: true, storage: true, schema }];
  const names = { plural, kind: plural.toUpperCase() };
  return {
    metadata: { name: `${plural}.example.com` },
    spec: { group: "example.com", scope: "Cluster", names, versions },
  };
}

test("API servers that share etcd", { skip: (await peerAbsence("etcd")) ?? false }, async (t) => {
  const closing = new ClosingStack();
  t.after(() => closing.close());
  const etcd = closing.use(await startEtcdCluster({ size: 3, tls: true }));
  const first = await startServer(closing, etcd, "first");
  for (const file of ["ca.crt", "ca.key", "token"])
    await cp(join(first.folder, file), join(etcd.folder, "second", file));
  const second = await startServer(closing, etcd, "second");
  const servers = [first, second];

  await t.test("a CRD that is created through one is served by the other at once", async () => {
    await Promise.all(
      ["as", "bs", "cs", "ds"].map(async (plural) => {
        const crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
        assert.equal(await statusOf(first.request("POST", crds, crdOf(plural))), 201);
        const object = {
          apiVersion: "example.com/v1",
          kind: plural.toUpperCase(),
          metadata: { name: "one" },
        };
        assert.equal(await statusOf(second.request("POST", `/apis/example.com/v1/${plural}`, object)), 201);
        await get(first, `/apis/example.com/v1/${plural}/one`);
      }),
    );
  });

  await t.test("a role binding that is changed through one applies on the other at once", async () => {
    const rbac = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings";
    const binding = {
      metadata: { name: "ann" },
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
      subjects: [{ kind: "User", name: "ann" }],
    };
    const isAllowed = async (): Promise<boolean> => {
      const review = { spec: { user: "ann", resourceAttributes: { verb: "get", resource: "pods" } } };
      const { body } = await second.request(
        "POST",
        "/apis/authorization.k8s.io/v1/subjectaccessreviews",
        review,
      );
      return (JSON.parse(await text(body)) as { status: { allowed: boolean } }).status.allowed;
    };
    assert.equal(await statusOf(first.request("POST", rbac, binding)), 201);
    assert.equal(await isAllowed(), true);
    assert.equal(await statusOf(first.request("DELETE", `${rbac}/ann`)), 200);
    assert.equal(await isAllowed(), false);
  });

  await t.test("an admission policy that is changed through one applies on the other at once", async () => {
    const policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies";
    const bindings = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings";
    const metadata = { name: "deny" };
    const rule = { operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["secrets"] };
    const policy = { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: "false" }] };
    const binding = { policyName: "deny", validationActions: ["Deny"] };
    const createSecret = (): Promise<number> =>
      statusOf(second.request("POST", "/api/v1/namespaces/default/secrets?dryRun=All", { metadata }));
    assert.equal(await statusOf(first.request("POST", policies, { metadata, spec: policy })), 201);
    assert.equal(await createSecret(), 201);
    assert.equal(await statusOf(first.request("POST", bindings, { metadata, spec: binding })), 201);
    assert.equal(await createSecret(), 422);
    assert.equal(await statusOf(first.request("DELETE", `${bindings}/deny`)), 200);
    assert.equal(await createSecret(), 201);
  });

  /** Sends 12 creates at once, alternating between the servers. */
  const createMany = (target: string, fields: object): Promise<number[]> =>
    Promise.all(
      Array.from({ length: 12 }, (_, index) =>
        statusOf(servers[index % 2]!.request("POST", target, { metadata: { name: `n${index}` }, ...fields })),
      ),
    );

  await t.test("concurrent Services never share a cluster IP or a node port", async () => {
    const services = "/api/v1/namespaces/default/services";
    const statuses = await createMany(services, { spec: { type: "NodePort", ports: [{ port: 80 }] } });
    assert.equal(statuses.filter((status) => status === 201).length, 8, statuses.join());
    const { items } = await get<{ items: Service[] }>(second, services);
    assert.equal(new Set(items.map(({ spec }) => spec?.clusterIP)).size, 9, "with default/kubernetes");
    assert.equal(new Set(items.flatMap(({ spec }) => spec?.ports?.[0]?.nodePort ?? [])).size, 8);
  });

  await t.test("concurrent creates never exceed a quota", async () => {
    const namespace = "/api/v1/namespaces/kube-public";
    const quota = { metadata: { name: "q" }, spec: { hard: { secrets: "3" } } };
    assert.equal(await statusOf(first.request("POST", `${namespace}/resourcequotas`, quota)), 201);
    const statuses = await createMany(`${namespace}/secrets`, {});
    assert.equal(statuses.filter((status) => status === 201).length, 3, statuses.join());
  });

  for (const name of lists) {
    const object = { metadata: { name, labels: { list: "yes" } }, data: { entries: "0" } };
    assert.equal(await statusOf(first.request("POST", configMaps, object)), 201);
  }
  const workload = closing.use(new Workload(servers));
  const proxies = servers.flatMap((server) => server.proxies);
  await workload.progress(...servers);

  await t.test("writes continue after connections break", async () => {
    for (let round = 0; round < 2; round++) {
      for (const proxy of proxies) proxy.cut();
      await workload.progress(...servers);
    }
  });

  await t.test("writes continue after the leader is killed", async () => {
    const leader = await etcd.leader();
    await leader.kill();
    await workload.progress(...servers);
    leader.start();
    await etcd.healthy();
  });

  await t.test("writes continue after each API server is killed, and no watch has expired", async () => {
    for (const server of servers) {
      await server.process.kill();
      await server.start();
      await workload.progress(...servers);
    }
    assert.equal(workload.expiries, 0);
  });

  await t.test(
    "a server that is cut off is not ready, and recovers although etcd was compacted",
    async () => {
      for (const proxy of second.proxies) proxy.blackHole();
      assert.equal(await statusOf(second.request("GET", "/readyz")), 500);
      assert.equal(await statusOf(second.request("GET", "/livez")), 200);
      await workload.progress(first);
      assert.equal(await statusOf(first.request("POST", "/meridian/compact")), 200);
      for (const proxy of second.proxies) {
        proxy.restore();
        proxy.cut();
      }
      await workload.progress(...servers);
      assert.equal(await statusOf(second.request("GET", "/readyz")), 200);
      await eventually("a watch expires", () => assert.ok(workload.expiries > 0));
    },
  );

  await t.test("the history has no lost write, stale read or watch gap", async () => {
    await workload.stopWriting();
    const { history } = workload;
    const { items } = await get<{ items: ListObject[] }>(second, `${configMaps}?${selector}`);
    const final: Lists = new Map(items.map((object) => [object.metadata.name, entriesOf(object)]));
    await eventually("the watchers catch up", () => assert.ok(history.watchersHave(final)));
    history.check(final);
    const outcomes = ["acknowledged", "rejected", "unknown"] as const;
    t.diagnostic(outcomes.map((outcome) => `${history.count(outcome)} ${outcome}`).join(", "));
  });

  await t.test("SIGTERM stops a server cleanly while it serves, and while it waits for etcd", async () => {
    await first.process[Symbol.asyncDispose]();
    assert.equal(first.process.exitCode, 0);
    // etcd refuses a client without a certificate.
    const flags = [`--data=${first.folder}`, `--etcd-servers=${etcd.members[0]!.url}`, etcd.tlsFlags[0]!];
    const waiting = await ChildServer.start(
      boundCommand([...packagedCommand, "apiserver", ...flags]),
      /waiting for etcd/,
    );
    await waiting[Symbol.asyncDispose]();
    assert.equal(waiting.exitCode, 0);
  });
});
