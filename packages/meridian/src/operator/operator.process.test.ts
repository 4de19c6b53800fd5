import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { DnsClient } from "@meridian/dns";
import { customResourceDefinitions } from "@meridian/gslb";
import type { KubeObject } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { parseAllDocuments } from "yaml";
import { installCrds } from "../playground/cluster/install-crds.ts";
import { createMissing } from "../playground/create-missing.ts";
import { examplesFolder, readExampleObjects } from "../playground/example-objects.ts";
import { until } from "../testdata/eventually.ts";
import { freePort } from "../testdata/free-port.ts";
import { startCommand } from "../testdata/started-command.ts";
import { startTestCluster } from "../testing/index.ts";

const polling = { withinMs: 30_000 };

const main = fileURLToPath(new URL("../main.js", import.meta.url));
const root = await mkdtemp(join(tmpdir(), "meridian-operator-"));
const runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
const running: { readonly kill: () => Promise<unknown> }[] = [];
after(async () => {
  for (const each of running) await each.kill();
  await rm(root, { recursive: true, force: true });
});

const kubeconfigText = `
current-context: c
contexts: [{ name: c, context: { cluster: c, user: u } }]
clusters: [{ name: c, cluster: { server: "http://127.0.0.1:9" } }]
users: [{ name: u, user: {} }]
`;

test("all configuration errors are reported at once with their sources, and nothing starts", async () => {
  const file = join(root, "wrong.yaml");
  await writeFile(file, "clusterGeoTag: e_u\nnsRecordTtlSeconds: 3\n");
  const { status, stderr } = spawnSync(
    process.execPath,
    [main, "operator", "--config", file, "--metrics-address", "10.0.0.:8080"],
    { encoding: "utf8", env: { PATH: process.env["PATH"], EDGE_DNS_SERVERS: ":53", NS_RECORD_TTL: "0" } },
  );
  assert.equal(status, 1);
  const lines = stderr
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { msg: string; problem: string });
  assert.ok(lines.every(({ msg }) => msg === "Can't resolve environment variables"));
  const sources = lines.map(({ problem }) => problem.replace(/( is |: unknown setting).*/, ""));
  assert.deepEqual(sources, [
    `${file}:2 nsRecordTtlSeconds`,
    `${file}:1 clusterGeoTag`,
    "EDGE_DNS_SERVERS",
    "NS_RECORD_TTL",
    "--metrics-address",
  ]);
});

const settings = ["--cluster-geo-tag", "eu", "--dns-zones", "example.com:cloud.example.com:30"].concat([
  ...["--edge-dns-servers", "127.0.0.1:9", "--dns-addresses", "127.0.0.1", "--listen", "127.0.0.1:0"],
]);

for (const { name, args, says } of [
  {
    name: "a missing kubeconfig",
    args: ["--kubeconfig", join(root, "none")],
    says: /ERROR server failed code=InvalidKubeconfig problem="cannot use the kubeconfig \S+: file not found"$/,
  },
  {
    name: "no kubeconfig at all",
    args: [],
    says: /code=InvalidKubeconfig problem="no kubeconfig found: .* --kubeconfig or KUBECONFIG"$/,
  },
  {
    name: "a metrics address without an address",
    args: ["--metrics-address", "none.invalid:8080", "--kubeconfig", join(root, "some")],
    says: /ERROR server failed code=StartFailed problem="METRICS_ADDRESS: cannot resolve none\.invalid; /,
  },
])
  test(`a start-up failure is logged in the configured format, without a stack: ${name}`, async () => {
    await writeFile(join(root, "some"), kubeconfigText);
    const { status, stderr } = spawnSync(process.execPath, [main, "operator", ...settings, ...args], {
      encoding: "utf8",
      env: { PATH: process.env["PATH"], HOME: root },
    });
    assert.equal(status, 1);
    const lines = stderr.trim().split("\n");
    for (const line of lines) assert.match(line, /^\d\d:\d\d:\d\d\.\d{3} /);
    assert.match(lines.at(-1) ?? "", says);
  });

test("missing CRDs are logged with the remedy, and the operator continues once they are installed", async () => {
  await using cluster = await startTestCluster();
  const { kubeconfig, client } = cluster;
  const metrics = `127.0.0.1:${await freePort()}`;
  const operator = await startCommand(
    [
      "operator",
      ...settings,
      "--kubeconfig",
      kubeconfig,
      "--datapath",
      "dgram",
      "--metrics-address",
      metrics,
    ],
    /waiting for missing CustomResourceDefinitions.*missing=(\S+) remedy="meridian crds \|/,
  );
  running.push(operator);
  assert.match(
    await (await fetch(`http://${metrics}/readyz`)).text(),
    /^not ready: waiting for the API server to list gslbs, zonedelegations, dnsendpoints/,
  );
  const missing = JSON.parse(operator.match[1] ?? "") as readonly string[];
  const { stdout } = spawnSync(process.execPath, [main, "crds"], { encoding: "utf8" });
  const printed = parseAllDocuments(stdout).map((each) => each.toJS() as KubeObject);
  assert.deepEqual(
    printed.map(({ metadata }) => metadata.name),
    missing,
  );
  await installCrds(runtime, client, printed);
  await until("ready", async () => (await fetch(`http://${metrics}/readyz`)).ok, polling);
  assert.equal(await operator.stop(), 0);
});

test("an operator that is waiting for its cluster still reloads its configuration and stops on request", async () => {
  const file = join(root, "changing.yaml");
  const text = (negativeTtl: string): string =>
    [
      "clusterGeoTag: eu",
      `dnsZones: [{ parentZone: example.com, loadBalancedZone: cloud.example.com, dnsZoneNegTTL: ${negativeTtl} }]`,
      "edgeDNSServers: ['127.0.0.1:9']",
      "",
    ].join("\n");
  await writeFile(file, text("30"));
  await writeFile(join(root, "away"), kubeconfigText);
  const metrics = `127.0.0.1:${await freePort()}`;
  const operator = await startCommand(
    ["operator", "--config", file, "--kubeconfig", join(root, "away"), "--listen", "127.0.0.1:0"].concat([
      ...["--datapath", "dgram", "--metrics-address", metrics],
    ]),
    /DNS server listening/,
  );
  running.push(operator);
  const logged = (text: RegExp): Promise<unknown> =>
    until(text.source, () => text.exec(operator.printed()), polling);
  await writeFile(file, text("31"));
  operator.signalReload();
  await logged(/applying the new configuration/);
  await writeFile(file, text("none"));
  operator.signalReload();
  await logged(/invalid configuration; keeping/);
  assert.match(await (await fetch(`http://${metrics}/readyz`)).text(), /^not ready: /);
  assert.doesNotMatch(operator.printed(), /configuration reloaded/);
  assert.equal(await operator.stop(), 0);
});

interface SentSpan {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly endTimeUnixNano: string;
}

/** What an OTLP collector receives, decoded. */
class Collector {
  readonly requests: { readonly type: string | undefined; readonly path: string | undefined }[] = [];
  readonly spans: SentSpan[] = [];
  readonly resources: Record<string, unknown>[] = [];
  readonly #server: Server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => {
      this.requests.push({ type: request.headers["content-type"], path: request.url });
      this.#take(JSON.parse(Buffer.concat(chunks).toString()) as Export);
      response.writeHead(200, { "content-type": "application/json" }).end("{}");
    });
  });

  async listen(): Promise<string> {
    this.#server.listen(0, "127.0.0.1");
    await once(this.#server, "listening");
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  #take({ resourceSpans }: Export): void {
    for (const { resource, scopeSpans } of resourceSpans) {
      const pairs = resource.attributes.map(({ key, value }) => [key, value.stringValue] as const);
      this.resources.push(Object.fromEntries(pairs));
      for (const { spans } of scopeSpans) this.spans.push(...spans);
    }
  }
}

interface Export {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: readonly { key: string; value: { stringValue?: string } }[] };
    readonly scopeSpans: readonly { readonly spans: readonly SentSpan[] }[];
  }[];
}

test("meridian operator serves DNS, metrics and traces, reloads without dropping queries, and reveals no secret", async () => {
  await using cluster = await startTestCluster({ crds: customResourceDefinitions });
  const examples = await readExampleObjects(examplesFolder, ["eu"]);
  await createMissing(cluster.client, examples.byCluster.get("eu") ?? [], {
    signal: new AbortController().signal,
  });
  const collector = new Collector();
  const endpoint = await collector.listen();
  const tunnels = new Set<string>();
  const proxy = createServer().on("connect", ({ url, headers }, socket) => {
    tunnels.add(`${url} ${headers["proxy-authorization"]}`);
    socket.on("error", () => {}).end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  await once(proxy.listen(0, "127.0.0.1").unref(), "listening");
  const metrics = `127.0.0.1:${await freePort()}`;
  const file = join(root, "settings.yaml");
  const settings = (negativeTtl: number): string =>
    [
      "clusterGeoTag: eu",
      `dnsZones: [{ parentZone: example.com, loadBalancedZone: cloud.example.com, dnsZoneNegTTL: ${negativeTtl} }]`,
      "edgeDNSServers: ['127.0.0.1:9']",
      "clusterExposedIPs: [192.0.2.1, 192.0.2.2]",
      "",
    ].join("\n");
  await writeFile(file, settings(30));
  const operator = await startCommand(
    ["operator", "--config", file, "--kubeconfig", cluster.kubeconfig, "--listen", "127.0.0.1:0"].concat([
      ...["--datapath", "dgram", "--metrics-address", metrics],
    ]),
    /"at":\["([^"]+)"\]/,
    {
      LOG_FORMAT: "json",
      LOG_LEVEL: "debug",
      TRACING_ENABLED: "true",
      OTEL_EXPORTER_OTLP_ENDPOINT: endpoint,
      HTTPS_PROXY: `http://me:hunter2-of-the-proxy@127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      NO_PROXY: "other.localhost",
      INFOBLOX_GRID_HOST: "grid.localhost",
      INFOBLOX_WAPI_PORT: "9",
      INFOBLOX_WAPI_USERNAME: "operator",
      INFOBLOX_WAPI_PASSWORD: "hunter2-of-the-grid",
    },
  );
  running.push(operator);
  const [address = "", port = ""] = (operator.match[1] ?? "").split(":");
  const server = { address, port: Number(port) };
  const get = async (path: string): Promise<string | undefined> => {
    const response = await fetch(`http://${metrics}${path}`);
    return response.ok ? await response.text() : undefined;
  };
  await using dnsClient = new DnsClient(runtime);
  const ask = async (): Promise<string> => {
    const { signal } = new AbortController();
    const reply = await dnsClient.query({
      servers: [server],
      name: "roundrobin.cloud.example.com",
      type: "A",
      signal,
      deadlineMs: 2_000,
    });
    return JSON.stringify(reply);
  };

  await until("ready", () => get("/readyz"), polling);
  const text = (await get("/metrics")) ?? "";
  assert.match(text, /^k8gb_gslb_healthy_records\{namespace="demo",name="roundrobin"\} 2$/m);
  assert.match(text, /^k8gb_runtime_info\{namespace="k8gb",k8gb_version="[^"]+",go_version="node v/m);
  assert.equal(await get("/healthz"), "ok\n");
  assert.match(await ask(), /192\.0\.2\.1/);

  // Invalid settings change nothing, valid ones are applied, and every query is answered throughout.
  await writeFile(file, `${settings(30)}nsRecordTtl: none\n`);
  operator.signalReload();
  await until(
    "refused",
    () => /:5 nsRecordTtl.*invalid configuration; keeping/.exec(operator.streams.output),
    polling,
  );
  await writeFile(file, settings(30).replace("192.0.2.2", "192.0.2.3"));
  operator.signalReload();
  const unready: string[] = [];
  await until(
    "the other address",
    async () => {
      const output = await ask();
      if (!output.includes("192.0.2.1")) unready.push(output);
      if ((await get("/readyz")) === undefined) unready.push("not ready");
      return output.includes("192.0.2.3") ? output : undefined;
    },
    polling,
  );
  assert.deepEqual(unready, []);
  await until("taken up", () => /configuration reloaded/.exec(operator.streams.output), polling);
  assert.match(
    (await get("/metrics")) ?? "",
    /^k8gb_gslb_healthy_records\{namespace="demo",name="roundrobin"\} 2$/m,
  );

  await until("a connection to the grid", async () => [...tunnels][0], polling);
  assert.deepEqual([...tunnels], [`grid.localhost:9 Basic ${btoa("me:hunter2-of-the-proxy")}`]);

  assert.equal(await operator.stop(), 0);
  collector.close();

  const lines = operator.streams.output
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  const output = lines.map(({ msg }) => msg);
  for (const phrase of [
    "k8gb info",
    "Starting k8gb",
    "DNS provider resolved",
    "Resolved strategy",
    "Final target list",
  ])
    assert.ok(output.includes(phrase), phrase);
  assert.equal(output.at(-1), "Gracefully finished, bye!");
  assert.ok(lines.every(({ time, level }) => typeof time === "string" && typeof level === "string"));
  const shown = lines.find(({ msg }) => msg === "configuration");
  assert.equal(shown?.["infobloxWapiPassword"], "[hidden]");
  assert.ok(!operator.printed().includes("hunter2"));
  assert.ok(!operator.printed().includes(Buffer.from("operator:hunter2-of-the-grid").toString("base64")));

  assert.deepEqual(
    [...new Set(collector.requests.map(({ type, path }) => `${path} ${type}`))],
    ["/v1/traces application/json"],
  );
  assert.ok(collector.resources.every((resource) => resource["service.name"] === "k8gb"));
  const byId = new Map(collector.spans.map((span) => [span.spanId, span]));
  const parents = new Set(
    collector.spans.map(
      ({ name, parentSpanId }) => `${name} in ${byId.get(parentSpanId ?? "")?.name ?? "none"}`,
    ),
  );
  assert.deepEqual([...parents].sort(), [
    "Reconcile in none",
    "SaveDNSEndpoint in Reconcile",
    "gslbDNSEndpoint in Reconcile",
  ]);
  assert.ok(collector.spans.every(({ endTimeUnixNano }) => BigInt(endTimeUnixNano) > 0n));
});
