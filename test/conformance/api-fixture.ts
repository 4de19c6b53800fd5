import assert from "node:assert/strict";
import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import type { ApiServer, RetentionPolicy, Storage } from "@meridian/apiserver";
import { Informer, KubeClient } from "@meridian/controller";
import type { InformerOptions } from "@meridian/controller";
import { FaultyHttp } from "@meridian/controller/testing";
import { isStatusError, type ConfigMap, type ResourceType } from "@meridian/kube";
import type { HttpServer } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import type { CrashKind, SimLogLine, SimNode } from "@meridian/runtime/sim";
import { StoreRecorder, stateText } from "./store-recorder.ts";
import type { RecordedObject } from "./store-recorder.ts";

export const configMaps: ResourceType = {
  group: "",
  version: "v1",
  plural: "configmaps",
  kind: "ConfigMap",
  namespaced: true,
};

const token = "let-me-in";
const origin = "http://10.0.0.1:6443";

/** State that lasts as long as the server's process. */
interface RunningServer {
  readonly storage: Storage;
  readonly api: ApiServer;
  readonly http: HttpServer;
  readonly recording: Promise<void>;
  readonly stopRecording: AbortController;
}

/** A write that the server acknowledged. */
export interface Acknowledged {
  readonly name: string;
  readonly version: number;
  readonly value: string;
}

export interface ApiFixtureOptions {
  readonly seed: number;
  readonly retention?: Partial<RetentionPolicy>;
}

/**
 * Meridian's API server on a simulated disk, with clients that reach it through a middlebox on a simulated network. A
 * recorder inside the server's process keeps the reference history.
 */
export class ApiFixture {
  readonly simulation: Simulation;
  readonly recorder: StoreRecorder = new StoreRecorder();
  readonly acknowledged: Acknowledged[] = [];
  readonly box: FaultyHttp;
  readonly client: KubeClient;
  readonly logged: SimLogLine[] = [];
  readonly #serverNode: SimNode;
  readonly #clientNode: SimNode;
  readonly #retention: Partial<RetentionPolicy>;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>[] = [];
  #server: RunningServer | undefined;
  #failure: unknown;
  #writes = 0;

  private constructor({ seed, retention = {} }: ApiFixtureOptions) {
    this.simulation = new Simulation({ seed, onLog: (line) => this.logged.push(line) });
    this.#retention = retention;
    this.#serverNode = this.simulation.node({ name: "server", addresses: ["10.0.0.1"] });
    this.#clientNode = this.simulation.node({ name: "client", addresses: ["10.0.0.2"] });
    const { runtime } = this.#clientNode;
    this.box = new FaultyHttp({ clock: runtime.clock, random: this.simulation.random("middlebox") });
    this.client = new KubeClient(this.box.inFrontOf(runtime), { origin, token, deadlineMs: 10_000 });
    this.simulation.onStep(() => {
      if (this.#failure !== undefined) throw this.#failure;
    });
  }

  static async start(options: ApiFixtureOptions): Promise<ApiFixture> {
    const fixture = new ApiFixture(options);
    await fixture.startServer();
    return fixture;
  }

  get serverRuns(): boolean {
    return this.#server !== undefined;
  }

  /** Starts the API server from the data on its disk. */
  async startServer(): Promise<void> {
    if (this.#server !== undefined) return;
    this.#server = await this.simulation.complete(this.#boot());
  }

  /** Crashes the server's process or machine. */
  crashServer(kind: CrashKind): void {
    this.#server = undefined;
    this.#serverNode.crash(kind);
  }

  /** Stops the server gracefully. */
  async stopServer(): Promise<void> {
    const server = this.#server;
    if (server === undefined) return;
    this.#server = undefined;
    const { simulation } = this;
    await simulation.complete(Promise.resolve(server.api[Symbol.asyncDispose]()));
    await simulation.complete(Promise.resolve(server.http[Symbol.asyncDispose]()));
    server.stopRecording.abort();
    await simulation.complete(server.recording);
    await simulation.complete(Promise.resolve(server.storage[Symbol.asyncDispose]()));
    this.#serverNode.crash("process");
  }

  /** Compacts the history up to the current version. */
  compact(): void {
    const storage = this.#server?.storage;
    if (storage === undefined) return;
    storage.compact(storage.revision()).catch((error: unknown) => this.#fail(error));
  }

  /** Starts a write that bypasses the network. It completes as the simulation advances. */
  write(name: string, labels: Readonly<Record<string, string>> = {}): void {
    const value = String(++this.#writes);
    void this.#send("PATCH", `/${name}?fieldManager=truth&force=true`, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name, labels },
      data: { value },
    });
  }

  remove(name: string): void {
    void this.#send("DELETE", `/${name}`, undefined);
  }

  /** Writes an unrelated object to advance the resource version. */
  tick(): void {
    const body = { apiVersion: "v1", kind: "Secret", metadata: { generateName: "tick-" } };
    void this.#request("POST", "/api/v1/namespaces/default/secrets", body);
  }

  /** Writes over the network. The outcome is known only if a response arrives. */
  writeRemotely(name: string): void {
    const value = String(++this.#writes);
    const body = { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data: { value } };
    const patch = { type: "apply", force: true, fieldManager: "remote", body } as const;
    this.client.patch<ConfigMap>(configMaps, { namespace: "default", name }, patch).then(
      (object) => this.#acknowledge(object),
      (error: unknown) => {
        // Server and network faults are expected. A malformed write is a bug in the test and would make it vacuous.
        if (isStatusError(error) && [400, 415, 422].includes(error.status.code ?? 0)) this.#fail(error);
      },
    );
  }

  /** Starts an informer whose cache is checked against the recorded history after each change. */
  follow(
    options: Partial<InformerOptions<ConfigMap>>,
    selects: (object: RecordedObject) => boolean = everything,
  ): Informer<ConfigMap> {
    const informer = new Informer<ConfigMap>(this.#clientNode.runtime, {
      client: this.client,
      type: configMaps,
      namespace: "default",
      ...options,
    });
    this.simulation.onStep(() => {
      if (!informer.hasSynced) return;
      const expected = this.recorder.stateAt(Number(informer.version), selects);
      assert.equal(stateOf(informer), expected, `the cache differs from the store at ${informer.version}`);
    });
    const running = informer.run(this.#stopping.signal);
    running.catch((error: unknown) => this.#fail(error));
    this.#running.push(running);
    return informer;
  }

  /** Sleeps on the client's clock. The caller must advance the simulation. */
  sleep(ms: number): Promise<void> {
    return this.#clientNode.runtime.clock.sleep(ms);
  }

  /** Advances virtual time. */
  pass(ms: number): Promise<void> {
    return this.simulation.run({ untilMs: this.simulation.nowMs + ms });
  }

  /** Clears all faults, waits until idle, and checks caches and acknowledged writes against the recorded history. */
  async settle(caches: ReadonlyMap<Informer<ConfigMap>, (object: RecordedObject) => boolean>): Promise<void> {
    this.simulation.heal();
    await this.startServer();
    // Longer than every timeout: a write that waits for the server, a stalled watch, and the backoff after it.
    await this.pass(900_000);
    for (const [informer, selects] of caches) {
      await this.simulation.run({
        until: () => informer.connected,
        untilMs: this.simulation.nowMs + 60_000,
      });
      assert.equal(
        stateOf(informer),
        this.recorder.stateAt(Infinity, selects),
        "the cache differs from the store",
      );
      assert.equal(informer.status.handlerErrors, 0);
    }
    for (const { name, version, value } of this.acknowledged) {
      const change = this.recorder.changes.find((candidate) => candidate.version === version);
      assert.ok(change !== undefined, `${name} was acknowledged at ${version}, and no such version exists`);
      assert.equal(change.name, name);
      assert.equal(change.object?.data?.["value"], value, `version ${version} has different content`);
    }
  }

  /** Stops the informers and the client. */
  async stop(): Promise<void> {
    this.#stopping.abort(new Error("stopped"));
    await this.simulation.complete(Promise.all(this.#running));
    await this.simulation.complete(this.client[Symbol.asyncDispose]());
  }

  async #boot(): Promise<RunningServer> {
    const runtime = this.#serverNode.running ? this.#serverNode.runtime : this.#serverNode.restart();
    const storage = await openMemoryStorage(runtime, {
      persistent: true,
      retention: this.#retention,
      snapshotAfterBytes: 4_000,
    });
    const stopRecording = new AbortController();
    const recording = this.recorder.follow(storage, stopRecording.signal);
    recording.catch((error: unknown) => this.#fail(error));
    const api = createApiServer(runtime, {
      storage,
      tokens: [{ token, username: "admin", groups: ["system:masters"] }],
    });
    await api.ready;
    const http = await runtime.network.serveHttp({
      address: "10.0.0.1",
      port: 6443,
      handler: api.handler,
      bodyBytesMax: requestBodyBytesMax,
    });
    return { storage, api, http, recording, stopRecording };
  }

  async #send(method: string, path: string, body: unknown): Promise<void> {
    const answer = await this.#request(method, `/api/v1/namespaces/default/configmaps${path}`, body);
    if (answer !== undefined && method !== "DELETE") this.#acknowledge(answer as ConfigMap);
  }

  /** Calls the server's handler directly, bypassing the network. A crashed server never responds. */
  async #request(method: string, target: string, body: unknown): Promise<unknown> {
    const server = this.#server;
    if (server === undefined) return undefined;
    try {
      const response = await server.api.handler({
        method,
        target,
        headers: {
          authorization: `Bearer ${token}`,
          ...(body === undefined
            ? {}
            : { "content-type": method === "PATCH" ? "application/apply-patch+yaml" : "application/json" }),
        },
        body: body === undefined ? new Uint8Array() : new TextEncoder().encode(JSON.stringify(body)),
        client: { address: "10.0.0.1", port: 1 },
        signal: new AbortController().signal,
      });
      assert.ok(response.body instanceof Uint8Array);
      const answer: unknown = JSON.parse(new TextDecoder().decode(response.body));
      if (response.status < 300) return answer;
      const details = JSON.stringify(answer);
      assert.ok([404, 409, 503].includes(response.status), `${method} ${target}: ${details}`);
    } catch (error) {
      this.#fail(error);
    }
    return undefined;
  }

  #acknowledge({ metadata, data }: ConfigMap): void {
    const { name = "", resourceVersion } = metadata;
    this.acknowledged.push({ name, version: Number(resourceVersion), value: data?.["value"] ?? "" });
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
  }
}

/** Selects every object. */
export const everything = (_object: RecordedObject): boolean => true;

function stateOf(informer: Informer<ConfigMap>): string {
  return informer.lister
    .list()
    .map((object) => stateText(object as unknown as RecordedObject, object.metadata.resourceVersion))
    .sort()
    .join("\n");
}
