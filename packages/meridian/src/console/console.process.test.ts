import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { ConsoleError, ConsoleRoutes, FleetUpdate } from "@meridian/console";
import { drainConfigMap, readFleet } from "@meridian/gslb";
import type { Fleet } from "@meridian/gslb/diagnosis";
import { configMapType } from "@meridian/kube";
import { eventually } from "../testdata/eventually.ts";
import { freePort } from "../testdata/free-port.ts";
import { LoopbackFleet } from "../testdata/loopback-fleet.ts";
import { bundledMain, startCommand, type StartedCommand } from "../testdata/started-command.ts";

// Two clusters that the commands know only from a kubeconfig, and a context whose API server is down.

const host = "app.cloud.example.com";
const folder = await mkdtemp(join(tmpdir(), "meridian-console-"));
const kubeconfig = join(folder, "kubeconfig");
const contexts = (...names: string[]): string[] => [
  "--kubeconfig",
  kubeconfig,
  ...names.flatMap((name) => ["--context", name]),
];
let fleet: LoopbackFleet;

function meridian(...args: string[]): Promise<{ readonly code: number | null; readonly printed: string }> {
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      [bundledMain, ...args],
      { env: {}, cwd: folder },
      (_error, stdout, stderr) => resolve({ code: child.exitCode, printed: stdout + stderr }),
    );
  });
}

/** Starts eu and us with a failover host, and waits until each has published where it queries the other. */
async function startFleet(euSettings: Readonly<Record<string, string>> = {}): Promise<void> {
  fleet = await LoopbackFleet.open(["eu", "us"]);
  const servers = new Map([["down", `http://127.0.0.1:${await freePort()}`]]);
  const strategy = { type: "failover", primaryGeoTag: "eu" };
  for (const [tag, target] of [
    ["eu", "192.0.2.1"],
    ["us", "198.51.100.1"],
  ] as const) {
    servers.set(`prod-${tag}`, (await fleet.start(tag, tag === "eu" ? euSettings : {})).client.origin);
    await fleet.apply(tag, { name: "app", strategy, targets: [target] });
  }
  await writeFile(
    kubeconfig,
    JSON.stringify({
      clusters: [...servers].map(([name, server]) => ({ name, cluster: { server } })),
      users: [{ name: "admin", user: { token: "token" } }],
      contexts: [...servers.keys()].map((name) => ({ name, context: { cluster: name, user: "admin" } })),
    }),
  );
  const sources = [...fleet.clusters].map(([name, { client }]) => ({ name, client }));
  // Until then a query would go to port 53, which is not this test's.
  await eventually("the DNS ports are published", async () => {
    const { clusters } = (await readFleet(fleet.runtime, sources)).fleet();
    assert.match(
      clusters.map(({ zones, hosts }) => `${hosts.answered} ${zones[0]?.servers[0]}`).join(),
      /^1 \S+:\d{4,},\d \S+:\d{4,}$/,
    );
  });
}

before(() => startFleet());
after(async () => {
  await fleet[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

describe("meridian console", () => {
  let served: StartedCommand;
  let url: string;

  async function post<Path extends "query" | "drain-preview" | "drain" | "undrain">(
    path: Path,
    body: ConsoleRoutes[`POST api/${Path}`]["request"],
  ): Promise<ConsoleRoutes[`POST api/${Path}`]["response"] & Partial<ConsoleError>> {
    const init = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    };
    return (await (await fetch(`${url}api/${path}`, init)).json()) as never;
  }

  /** Reads the stream until an update matches, and returns its event ID. */
  async function follow(after: string, matches: (update: FleetUpdate) => boolean): Promise<string> {
    const { body } = await fetch(`${url}api/events?after=${after}`, { signal: AbortSignal.timeout(30_000) });
    let text = "";
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
      const events = (text + chunk).split("\n\n");
      text = events.pop()!;
      for (const event of events) {
        const [, id, data] = /^event: fleet\nid: (.*)\ndata: (.*)$/.exec(event) ?? [];
        if (id !== undefined && matches(JSON.parse(data!) as FleetUpdate)) return id;
      }
    }
    assert.fail("the stream ended");
  }

  before(async () => {
    served = await startCommand(["console", ...contexts("prod-eu", "prod-us")], /^The console is at (\S+)\n/);
    url = served.match[1]!;
  });
  after(() => served.kill());

  test("listens only on loopback, and needs its token and a local Host header", async () => {
    assert.match(url, /^http:\/\/127\.0\.0\.1:\d+\/[\w-]{32}\/$/);
    assert.equal((await fetch(`${url}lab/state`)).status, 200);
    for (const path of ["/", "/api/events", "/lab/state"])
      assert.equal((await fetch(new URL(path, url))).status, 403);
    const rebound = await new Promise((resolve) =>
      get(url, { headers: { host: "rebound.example" } }, (response) => resolve(response.resume().statusCode)),
    );
    assert.equal(rebound, 403);
    const exposed = await meridian("console", "--listen", "0.0.0.0:0", ...contexts("prod-eu"));
    assert.match(exposed.printed, /must be a loopback address/);
    assert.equal(exposed.code, 2);
  });

  test("previews, drains and undrains, and a resumed stream shows the answers move", async () => {
    const id = await follow(
      "",
      ({ rows }) => rows[0]?.roles["eu"] === "serving" && rows[0].roles["us"] === "standby",
    );
    await eventually("the preview has both views", async () => {
      const { moves } = await post("drain-preview", { action: "drain", cluster: "eu" });
      assert.deepEqual(moves, [{ from: ["eu"], to: ["us"], hosts: [host] }]);
    });
    assert.match((await post("drain", { cluster: "eu", duration: "soon" })).error!, /must be a duration/);
    assert.match((await post("drain", { cluster: "mars" })).error!, /must be one of eu, us/);
    assert.match(
      (await post("drain", { cluster: "eu", duration: "1h" })).messages[1]!,
      /meridian-drain-eu in cluster eu/,
    );
    const drained = await follow(id, ({ reset, rows }) => !reset && rows[0]?.shares["us"] === 1);
    assert.equal((await post("undrain", { cluster: "eu" })).done, true);
    await follow(drained, ({ reset, rows }) => !reset && rows[0]?.shares["eu"] === 1);
  });

  test("queries only for a valid name and subnet, and only the DNS servers of the name's zone", async () => {
    assert.match((await post("query", { host: "a b", type: "A" })).error!, /must be a host name/);
    assert.match(
      (await post("query", { host, type: "A", subnet: "10.0.0.0/33" })).error!,
      /must be an IP address/,
    );
    const live = await post("query", { host, type: "A", subnet: "10.0.0.0/8" });
    assert.deepEqual(
      live.answers.map(({ server, addresses }) => [server, addresses]),
      [...fleet.dns.values()].map(({ port }) => [`127.0.0.1:${port}`, ["192.0.2.1"]]),
    );
    const { answers } = await post("query", { host: "app.example.org", type: "A", subnet: "10.0.0.0/8" });
    assert.deepEqual(
      answers.map(({ cluster, server }) => [cluster, server]),
      [
        ["eu", undefined],
        ["us", undefined],
      ],
    );
  });

  test("exits with 0 on SIGTERM while a stream is open", async () => {
    const { body } = await fetch(`${url}api/events`);
    assert.equal(await served.stop(), 0);
    assert.equal(served.streams.log, "");
    await body?.cancel().catch(() => {});
  });
});

describe("meridian status and explain", () => {
  test("a cluster that is down is one row, and the exit code tells it from a failure", async () => {
    const [partial, none, explained] = await Promise.all([
      meridian("status", ...contexts("prod-eu", "prod-us", "down")),
      meridian("status", "-o", "json", ...contexts("down")),
      meridian("explain", host, ...contexts("prod-eu", "prod-us", "down")),
    ]);
    assert.match(
      partial.printed,
      /^cluster\/eu +reachable +100% +1\/1 +1\/1.*\ncluster\/us .*\ncontext\/down +failed .*refused.* check /m,
    );
    assert.equal((JSON.parse(none.printed) as Fleet).clusters[0]?.state, "failed");
    assert.match(
      explained.printed,
      /^app\S+ is answered from eu: 192\.0\.2\.1\n.*\n\nclusters eu, us\n(  .*\n)+\ncontext down\n +failed .*connection refused/,
    );
    assert.match(explained.printed, /192\.0\.2\.1 from Ingress demo\/app/);
    assert.deepEqual([partial.code, none.code, explained.code], [3, 1, 3]);
  });

  test("text from an object is escaped", async () => {
    const drain = drainConfigMap({ cluster: "eu", reason: "\u001b[2J\u202e" }, "k8gb");
    await fleet.clusters.get("eu")!.client.create(configMapType, drain);
    await eventually("the drain is listed", async () => {
      const { code, printed } = await meridian("status", ...contexts("prod-eu"));
      assert.match(printed, /^drain\/eu .* \\u001b\[2J\\u202e$/m);
      assert.equal(code, 0, printed);
    });
  });

  test("undrain searches every context, and skips one that is down", async () => {
    const { code, printed } = await meridian("undrain", "eu", ...contexts("down", "prod-us", "prod-eu"));
    assert.match(
      printed,
      /^Deleted .* in cluster eu\.\neu is not drained\.\n.*API server of down is unreachable/,
    );
    assert.equal(code, 0);
  });

  test("an unknown host, an unknown context and a missing playground each say what to give instead", async () => {
    const results = await Promise.all([
      meridian("explain", "x.cloud.example.com", ...contexts("prod-eu")),
      meridian("status", ...contexts("typo")),
      meridian("status"),
    ]);
    const expected = [
      /known hosts: app\./,
      /available: down, prod-eu, prod-us/,
      /specify --context or --kubeconfig/,
    ];
    for (const [at, { code, printed }] of results.entries()) {
      assert.match(printed, expected[at]!);
      assert.equal(code, 1);
    }
  });

  test("explain queries DNS only on request, and a server that does not answer does not fail it", async (t) => {
    const silent = createSocket("udp4").bind(0, "127.0.0.1");
    t.after(() => silent.close());
    await once(silent, "listening");
    await fleet[Symbol.asyncDispose]();
    await startFleet({ MERIDIAN_PEERS: `us=127.0.0.1:${silent.address().port}` });
    const [plain, queried] = await Promise.all([
      meridian("explain", host, ...contexts("prod-eu", "prod-us")),
      meridian("explain", host, "--query", ...contexts("prod-eu", "prod-us")),
    ]);
    assert.doesNotMatch(plain.printed, /^ +answer/m);
    assert.match(queried.printed, /A 192\.0\.2\.1\n[^]*A no answer/);
    assert.deepEqual([plain.code, queried.code], [0, 0]);
  });
});
