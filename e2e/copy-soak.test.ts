import assert from "node:assert/strict";
import { mkdtemp, readFile, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Informer, KubeClient, connectionFromKubeconfig, isApiError } from "@meridian/controller";
import type { InformerOptions } from "@meridian/controller";
import { HandlerHistory } from "@meridian/controller/testing";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { ChildServer, meridianCommand } from "../test/support/child-server.ts";
import { freePort } from "../test/support/free-port.ts";
import { TcpProxy } from "../test/support/tcp-proxy.ts";
import { until } from "../test/support/eventually.ts";

// Breaks the connections of informers every five seconds for MERIDIAN_SOAK_SECONDS. `npm run proof` sets it to an hour.

const soakMs = Number(process.env["MERIDIAN_SOAK_SECONDS"] ?? 120) * 1000;
const cutEveryMs = 5_000;
/** How often the writer pauses, so that the caches can be compared and resource usage sampled. */
const pauseEveryMs = Math.max(20_000, soakMs / 30);
const objects = 200;
const namespace = "default";
/** The allowed heap growth. An hour has 720 disconnects, so a leak of a few kilobytes each would exceed it. */
const heapSlackBytes = 3 * 1024 * 1024;

const runtime = nodeRuntime({ dataFolder: tmpdir(), log: silentLogger });
const { clock } = runtime;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/** Resource usage during a pause. */
interface Sample {
  readonly heapBytes: number;
  readonly files: number;
  readonly timers: number;
  readonly serverFiles: number;
}

const polling = { withinMs: 120_000, everyMs: 20 };

/** An informer that connects through the proxy, with a handler that checks its events. */
class CheckedInformer implements AsyncDisposable {
  readonly informer: Informer<ConfigMap>;
  readonly history: HandlerHistory<ConfigMap> = new HandlerHistory();
  readonly selects: (object: ConfigMap) => boolean;
  readonly #client: KubeClient;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;

  constructor(client: KubeClient, options: Partial<InformerOptions<ConfigMap>>) {
    this.#client = client;
    const shown = options.labelSelector !== undefined;
    this.selects = ({ metadata }) => !shown || metadata.labels?.["shown"] === "yes";
    this.informer = new Informer<ConfigMap>(runtime, { client, type: configMapType, namespace, ...options });
    this.informer.addHandler(this.history.handler);
    this.#running = this.informer.run(this.#stopping.signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort(new Error("stopped"));
    await this.#running;
    await this.#client[Symbol.asyncDispose]();
  }
}

/** Writes and deletes random objects until it is paused. */
class Writer {
  readonly #client: KubeClient;
  #paused = false;
  #writing: Promise<void> = Promise.resolve();
  #writes = 0;

  constructor(client: KubeClient) {
    this.#client = client;
  }

  get writes(): number {
    return this.#writes;
  }

  start(): void {
    this.#paused = false;
    this.#writing = this.#write();
  }

  async pause(): Promise<void> {
    this.#paused = true;
    await this.#writing;
  }

  async #write(): Promise<void> {
    while (!this.#paused) {
      const number = ++this.#writes;
      const name = `soak-${runtime.random.uint32() % objects}`;
      if (number % 5 === 0) await this.#remove(name);
      else await this.#put(name, number);
      await clock.sleep(10);
    }
  }

  async #put(name: string, number: number): Promise<void> {
    const labels = { shown: number % 3 === 0 ? "yes" : "no" };
    const data = { value: String(number), filling: "x".repeat(500) };
    const body: ConfigMap = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace, name, labels },
      data,
    };
    await this.#client.apply<ConfigMap>(configMapType, body, { fieldManager: "writer", force: true });
  }

  async #remove(name: string): Promise<void> {
    try {
      await this.#client.delete(configMapType, { namespace, name });
    } catch (error) {
      if (!isApiError(error) || error.code !== 404) throw error;
    }
  }
}

const cuts: readonly ((proxy: TcpProxy) => void)[] = [
  (proxy) => proxy.cut(),
  (proxy) => proxy.reset(),
  (proxy) => proxy.refuse(),
  (proxy) => proxy.stall(),
  (proxy) => proxy.blackHole(),
];

async function sample(server: ChildServer): Promise<Sample> {
  // Let the event loop finish closing connections.
  for (let turn = 0; turn < 3; turn++) {
    await clock.sleep(100);
    collectGarbage();
  }
  const resources = process.getActiveResourcesInfo();
  return {
    heapBytes: process.memoryUsage().heapUsed,
    files: (await readdir("/proc/self/fd")).length,
    timers: resources.filter((name) => name === "Timeout").length,
    serverFiles: (await readdir(`/proc/${server.pid}/fd`)).length,
  };
}

test(`informers that are disconnected every 5 s for ${soakMs / 1000} s stay correct and do not leak`, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-soak-"));
  const port = await freePort();
  const args = ["apiserver", "--data", path.join(folder, "data"), "--port", String(port)];
  const server = await ChildServer.start([...meridianCommand, ...args], /kubeconfig: (\S+)\n/);
  try {
    const direct = connectionFromKubeconfig(runtime, await readFile(server.match[1]!, "utf8"));
    await using proxy = await TcpProxy.start(port);
    const through = (): KubeClient =>
      new KubeClient(runtime, { ...direct, origin: `https://127.0.0.1:${proxy.port}` });
    await using whole = new CheckedInformer(through(), {});
    await using part = new CheckedInformer(through(), { labelSelector: "shown=yes", watchList: false });
    await using reader = new KubeClient(runtime, direct);
    const copies = [whole, part];
    const writer = new Writer(reader);
    const samples: Sample[] = [];
    let cutCount = 0;

    const startedMs = clock.monotonicMs();
    while (clock.monotonicMs() - startedMs < soakMs || samples.length < 4) {
      writer.start();
      const pauseAtMs = clock.monotonicMs() + pauseEveryMs;
      while (clock.monotonicMs() < pauseAtMs) {
        cuts[cutCount++ % cuts.length]?.(proxy);
        await clock.sleep(cutEveryMs / 2);
        proxy.restore();
        await clock.sleep(cutEveryMs / 2);
      }
      await writer.pause();
      // Close stalled connections now, instead of waiting for the HTTP/2 PING timeout.
      proxy.cut();
      const { items } = await reader.list<ConfigMap>(configMapType, { namespace });
      for (const { informer, history, selects } of copies) {
        const expected = textOf(items.filter(selects));
        await until(
          "the cache equals the server's state",
          () => textOf(informer.lister.list()) === expected,
          polling,
        );
        await until("its watch is open", () => informer.connected, polling);
        await until(
          "its handler has received every event",
          () => textOf([...history.objects.values()]) === expected,
          polling,
        );
        assert.deepEqual([history.problems, informer.status.handlerErrors], [[], 0]);
      }
      samples.push(await sample(server));
    }

    // Skip the first sample, which is affected by one-time initialization.
    const [, first, ...later] = samples as [Sample, Sample, ...Sample[]];
    const last = later.at(-1) as Sample;
    const lowest = Math.min(...later.slice(-3).map(({ heapBytes }) => heapBytes));
    console.log(
      `MEASURED soak: ${Math.round((clock.monotonicMs() - startedMs) / 1000)} s, ${cutCount} cuts, ${writer.writes} writes, ` +
        `${proxy.accepted} connections, heap ${first.heapBytes} to ${lowest} bytes, files ${first.files} to ${last.files}, ` +
        `timers ${first.timers} to ${last.timers}, the server's files ${first.serverFiles} to ${last.serverFiles}`,
    );
    assert.ok(cutCount >= Math.floor(soakMs / cutEveryMs / 2), `only ${cutCount} cuts`);
    assert.ok(writer.writes > 10 * cutCount, `only ${writer.writes} writes`);
    assert.ok(
      lowest <= first.heapBytes + heapSlackBytes,
      `the heap grew from ${first.heapBytes} to ${lowest} bytes`,
    );
    assert.ok(last.files <= first.files, `open files grew from ${first.files} to ${last.files}`);
    assert.ok(last.timers <= first.timers + 1, `timers grew from ${first.timers} to ${last.timers}`);
    assert.ok(
      last.serverFiles <= first.serverFiles + 2,
      `the server's open files grew from ${first.serverFiles} to ${last.serverFiles}`,
    );
  } finally {
    await server[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  }
});

function textOf(objectsOf: readonly ConfigMap[]): string {
  return objectsOf
    .map(
      ({ metadata, data }) =>
        `${metadata.name} ${metadata.uid}@${metadata.resourceVersion} ${data?.["value"]}`,
    )
    .sort()
    .join("\n");
}
