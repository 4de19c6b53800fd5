import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { clientFromKubeconfig, Informer } from "@meridian/controller";
import { DnsClient } from "@meridian/dns";
import type { KubeObject } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { eventually } from "./testdata/eventually.ts";
import { startCommand as start } from "./testdata/started-command.ts";

const main = fileURLToPath(new URL("./main.js", import.meta.url));
const root = await mkdtemp(join(tmpdir(), "meridian-alone-"));
const runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
after(() => rm(root, { recursive: true, force: true }));

const namespaces = { group: "", version: "v1", plural: "namespaces", kind: "Namespace", namespaced: false };

for (const storage of ["lmdb", "memory"]) {
  test(`the standalone API server keeps its objects and token across a restart (${storage})`, async () => {
    const args = ["apiserver", "--data", join(root, storage), "--port", "0", "--storage", storage];
    const first = await start(args, /kubeconfig: (\S+)\n/);
    const kubeconfig = await readFile(first.match[1] ?? "", "utf8");
    {
      await using client = clientFromKubeconfig(runtime, kubeconfig);
      await client.create(namespaces, { apiVersion: "v1", kind: "Namespace", metadata: { name: "kept" } });
    }
    assert.equal(await first.stop(), 0);

    const second = await start(args, /kubeconfig: (\S+)\n/);
    const again = await readFile(second.match[1] ?? "", "utf8");
    assert.equal(/token: (\S+)/.exec(again)?.[1], /token: (\S+)/.exec(kubeconfig)?.[1]);
    await using client = clientFromKubeconfig(runtime, again);
    assert.equal((await client.get(namespaces, { name: "kept" })).metadata.name, "kept");
    assert.equal(await second.stop(), 0);
  });
}

test("an API server on port 0 reuses its port after a crash, so clients keep their kubeconfig", async () => {
  const args = ["apiserver", "--data", join(root, "same-port"), "--port", "0"];
  const first = await start(args, /kubeconfig: (\S+)\n/);
  assert.doesNotMatch(first.printed(), /previous run/);
  const kubeconfig = await readFile(first.match[1] ?? "", "utf8");
  await using client = clientFromKubeconfig(runtime, kubeconfig);
  const informer = new Informer<KubeObject>(runtime, { client, type: namespaces });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  await informer.synced;
  await first.kill();

  const second = await start(args, /kubeconfig: (\S+)\n/);
  const port = /server: https:\/\/127\.0\.0\.1:(\d+)/.exec(kubeconfig)?.[1];
  assert.ok(
    second
      .printed()
      .includes(`reusing port ${port} from the previous run; existing kubeconfigs remain valid\n`),
  );
  await client.create(namespaces, { apiVersion: "v1", kind: "Namespace", metadata: { name: "later" } });
  while (!informer.lister.has("later")) await runtime.clock.sleep(20);
  stopping.abort(new Error("the test is over"));
  await running;
  assert.equal(await second.stop(), 0);

  const other = createServer().listen(Number(port), "127.0.0.1");
  await once(other, "listening");
  const third = await start(args, /kubeconfig: (\S+)\n/);
  other.close();
  assert.ok(
    third
      .printed()
      .includes(`port ${port} from the previous run is in use; clients must reload the kubeconfig\n`),
  );
  await using newClient = clientFromKubeconfig(runtime, await readFile(third.match[1] ?? "", "utf8"));
  assert.equal((await newClient.get(namespaces, { name: "later" })).metadata.name, "later");
  assert.equal(await third.stop(), 0);

  await writeFile(first.match[1] ?? "", "clusters: nonsense\n");
  const fourth = await start(args, /kubeconfig: (\S+)\n/);
  assert.doesNotMatch(fourth.printed(), /previous run/);
  assert.equal(await fourth.stop(), 0);
});

test("a process keeps running if its log cannot be written", { skip: process.platform !== "linux" }, () => {
  const module = new URL("./pino-logger.js", import.meta.url);
  const script = `
    const { pinoLogger } = await import(${JSON.stringify(module.href)});
    const log = pinoLogger({ format: "json", level: "info" });
    for (let line = 0; line < 5000; line += 1) log.info("a line that a full disk does not take");
    console.log("still here");`;
  const full = openSync("/dev/full", "w");
  const args = ["--input-type=module", "--eval", script];
  const ended = spawnSync(process.execPath, args, { stdio: ["ignore", "pipe", full], encoding: "utf8" });
  closeSync(full);
  assert.deepEqual([ended.status, ended.stdout], [0, "still here\n"]);
});

test("the namespace controller can be switched off: a deleted namespace then stays Terminating", async () => {
  const server = await start(
    ["apiserver", "--ephemeral", "--port", "0", "--disable-controller", "namespaces"],
    /kubeconfig: (\S+)\n/,
  );
  const kubeconfig = await readFile(server.match[1] ?? "", "utf8");
  {
    await using client = clientFromKubeconfig(runtime, kubeconfig);
    await client.create(namespaces, { apiVersion: "v1", kind: "Namespace", metadata: { name: "stays" } });
    await client.delete(namespaces, { name: "stays" });
    const namespace = await client.get(namespaces, { name: "stays" });
    assert.notEqual(namespace.metadata.deletionTimestamp, undefined);
    assert.deepEqual((namespace as { readonly spec?: unknown }).spec, { finalizers: ["kubernetes"] });
  }
  assert.equal(await server.stop(), 0);

  const unknown = spawn(process.execPath, [main, "apiserver", "--ephemeral", "--disable-controller", "gc"]);
  let output = "";
  unknown.stderr.on("data", (chunk: Buffer) => (output += chunk.toString()));
  assert.equal(await new Promise((resolve) => unknown.on("close", resolve)), 2);
  assert.match(
    output,
    /--disable-controller gc: must be one of garbage-collection, namespaces, event-expiry/,
  );
});

test("explain looks up a host that is not a valid DNS name", () => {
  const args = [main, "explain", "app-.cloud.example.com", "--data", root];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(status, 1);
  assert.match(stderr, /for a real cluster, specify --context/);
});

test("explain rejects a URL as the host", () => {
  const args = [main, "explain", "https://app.cloud.example.com/", "--data", root];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(status, 2);
  assert.match(
    stderr,
    /HOST https:\/\/app\.cloud\.example\.com\/: must be a host name without a scheme, port or path, for example/,
  );
});

test("an ephemeral API server accepts a given token and leaves no files behind", async () => {
  const tokenFile = join(root, "token");
  await writeFile(tokenFile, "my-token\n");
  const server = await start(
    ["apiserver", "--ephemeral", "--port", "0", "--token-file", tokenFile],
    /kubeconfig: (\S+)\n/,
  );
  const path = server.match[1] ?? "";
  assert.match(await readFile(path, "utf8"), /token: my-token/);
  assert.equal(await server.stop(), 0);
  assert(!existsSync(path));
});

for (const datapath of ["auto", "dgram"]) {
  test(`the standalone DNS server serves zone files and reloads them on SIGHUP (${datapath})`, async () => {
    const zoneFile = join(root, "zone");
    const zone = (address: string): string =>
      `@ 30 IN SOA ns hostmaster 1 3600 600 86400 30\n@ 30 IN NS ns\nns 30 IN A 192.0.2.1\nwww 30 IN A ${address}\n`;
    await writeFile(zoneFile, zone("192.0.2.7"));
    const args = ["dns", "--zone-file", zoneFile, "--origin", "example.org", "--listen", "127.0.0.1:0"];
    args.push("--datapath", datapath, "--workers", "2");
    const server = await start(args, /Serving example\.org at 127\.0\.0\.1:(\d+)\n/);
    const servers = [{ address: "127.0.0.1", port: Number(server.match[1]) }];
    await using client = new DnsClient(runtime);
    const ask = async (): Promise<string | undefined> => {
      const verdict = await client.query({ name: "www.example.org", type: "A", servers, deadlineMs: 2_000 });
      return verdict.state === "answered" ? verdict.records[0]?.data : undefined;
    };
    assert.equal(await ask(), "192.0.2.7");

    const printed = (pattern: RegExp): Promise<void> =>
      eventually("the expected output", () => assert.match(server.printed(), pattern), { withinMs: 10_000 });
    await writeFile(zoneFile, "www 30 IN A nonsense\n");
    server.signalReload();
    await printed(/zone:1: \\"nonsense\\".*"msg":"reload failed; keeping the previous configuration"/);
    assert.equal(await ask(), "192.0.2.7");

    await writeFile(zoneFile, zone("192.0.2.8"));
    server.signalReload();
    await printed(/configuration reloaded/);
    assert.equal(await ask(), "192.0.2.8");
    assert.equal(await server.stop(), 0);
  });
}

/** Parses a stream of JSON lines. */
function jsonLines(text: string): readonly Record<string, unknown>[] {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

test("the DNS server writes plain text or the JSON query log to stdout, and JSON logs to stderr", async () => {
  const zoneFile = join(root, "zone-of-streams");
  await writeFile(zoneFile, "@ 30 IN SOA ns host 1 3600 600 86400 30\n@ 30 IN NS ns\nns 30 IN A 192.0.2.1\n");
  const args = ["dns", "--zone-file", zoneFile, "--origin", "example.org", "--listen", "127.0.0.1:0"];
  const reload = async (server: Awaited<ReturnType<typeof start>>): Promise<void> => {
    server.signalReload();
    await eventually("the reload", () => assert.match(server.streams.log, /"msg":"configuration reloaded"/), {
      withinMs: 10_000,
    });
  };
  const plain = await start([...args, "--datapath", "dgram"], /Serving example\.org at .*\n/);
  await reload(plain);
  assert.equal(await plain.stop(), 0);
  assert.match(plain.streams.output, /^Serving example\.org at 127\.0\.0\.1:\d+\n$/);
  assert.deepEqual(
    jsonLines(plain.streams.log).map(({ msg }) => msg),
    ["serving UDP on the main thread", "configuration reloaded"],
  );

  const questions = await start([...args, "--query-log", "-"], /Serving example\.org at 127\.0\.0\.1:(\d+)/);
  await using client = new DnsClient(runtime);
  const servers = [{ address: "127.0.0.1", port: Number(questions.match[1]) }];
  await client.query({ name: "ns.example.org", type: "A", servers, deadlineMs: 2_000 });
  assert.equal(await questions.stop(), 0);
  assert.deepEqual(
    jsonLines(questions.streams.output).map(({ name }) => name),
    ["ns.example.org."],
  );
  jsonLines(questions.streams.log);

  await writeFile(zoneFile, "@ A nonsense\n@ A nonsense\n");
  const failed = spawnSync(process.execPath, [main, ...args], { encoding: "utf8" });
  assert.equal(failed.status, 1);
  assert.equal(failed.stdout, "");
  const problems = jsonLines(failed.stderr).map(({ code, problem }) => [code, problem].join(" "));
  for (const line of [1, 2])
    assert.ok(
      problems.some((problem) => problem.startsWith(`BadFile ${zoneFile}:${line}: `)),
      failed.stderr,
    );
});

test("if koffi is missing, the DNS server logs that and still answers", async () => {
  const zoneFile = join(root, "zone-without-koffi");
  await writeFile(zoneFile, "@ 30 IN SOA ns host 1 3600 600 86400 30\n@ 30 IN NS ns\nns 30 IN A 192.0.2.1\n");
  const missing = join(root, "without-koffi.cjs");
  await writeFile(
    missing,
    `const module_ = require("node:module");
     const resolve = module_._resolveFilename;
     module_._resolveFilename = function (request, ...rest) {
       if (request === "koffi") throw new Error("Cannot find module 'koffi'");
       return resolve.call(this, request, ...rest);
     };`,
  );
  const environment = { NODE_OPTIONS: `--require ${missing}` };
  const args = ["dns", "--zone-file", zoneFile, "--origin", "example.org", "--listen", "127.0.0.1:0"];

  const server = await start(
    [...args, "--datapath", "auto"],
    /Serving example\.org at 127\.0\.0\.1:(\d+)\n/,
    environment,
  );
  const expected =
    process.platform === "linux"
      ? /failed to load koffi: Cannot find module 'koffi'/
      : /recvmmsg is not supported/;
  assert.match(server.printed(), expected);
  await using client = new DnsClient(runtime);
  const verdict = await client.query({
    name: "ns.example.org",
    type: "A",
    servers: [{ address: "127.0.0.1", port: Number(server.match[1]) }],
    deadlineMs: 2_000,
  });
  assert.equal(verdict.state, "answered");
  assert.equal(await server.stop(), 0);

  const refused = spawnSync(process.execPath, [main, ...args, "--datapath", "mmsg"], {
    encoding: "utf8",
    env: { ...process.env, ...environment },
  });
  assert.equal(refused.status, 1);
  assert.match(
    refused.stderr,
    /--datapath mmsg is not available: .*; omit the option, or use --datapath dgram/,
  );
});
