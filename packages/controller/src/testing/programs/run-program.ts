import { apiVersionOf, configMapType, type KubeObject, type ResourceType } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { KubeClient } from "../../client/kube-client.ts";
import { type InformerSelection, Informer, type InformerOptions } from "../../informer/informer.ts";
import type { HandlerRegistration, InformerHandler } from "../../informer/informer-handler.ts";
import { refusals } from "../faults/fault.ts";
import { FaultyHttp } from "../faults/faulty-http.ts";
import { FakeApiServer } from "../fake-api/fake-api-server.ts";
import { HandlerHistory } from "./handler-history.ts";
import type { Act, Program } from "./program.ts";

/** Options for `runProgram`. */
export interface ModelOptions<T extends KubeObject = KubeObject> {
  /** The resource type. Default: ConfigMaps. */
  readonly type?: ResourceType;
  /** Builds an object of that type. `value` differs on each write. The object must carry the given `labels`. */
  readonly object?: (at: ModelObject) => T;
  /** Creates the code under test, once per handler of each informer. Default: a no-op handler. */
  readonly subject?: (harness: ModelWorld) => ModelSubject<T>;
  /** Overrides for the informers' options. */
  readonly informer?: Partial<InformerOptions<T>>;
  /** A final assertion, called after all faults have ended and the caches have converged. */
  readonly atRest?: (harness: ModelWorld) => void | Promise<void>;
}

/** A handler under test. */
export interface ModelSubject<T extends KubeObject = KubeObject> {
  readonly handler: InformerHandler<T>;
  /** A final assertion, called with the server's objects that match this handler's informer. */
  readonly check?: (objects: readonly T[]) => void | Promise<void>;
}

/** The inputs for building a test object. */
export interface ModelObject {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The simulated environment in which a program runs. */
export interface ModelWorld {
  readonly apiServer: FakeApiServer;
  /** @deprecated Use `apiServer`. */
  readonly truth: FakeApiServer;
  readonly box: FaultyHttp;
  /** The runtime of the process that runs the informers. */
  readonly runtime: Runtime;
  readonly client: KubeClient;
  readonly type: ResourceType;
}

const shownLabel = { shown: "yes" };
const namespaceOf = (name: string): string => (name < "d" ? "model" : "other");

/** The selections that informers cycle through. The first two are started with every program. */
const parts: readonly Part[] = [
  { selection: {}, selects: () => true },
  {
    selection: { labelSelector: "shown=yes" },
    selects: ({ metadata }) => metadata.labels?.["shown"] === "yes",
  },
  { selection: { namespace: "model" }, selects: ({ metadata }) => metadata.namespace === "model" },
  // Each namespace has its own resource version, and the informer reports only the oldest.
  { selection: { namespaces: ["model", "other"] }, selects: () => true, ofSeveralVersions: true },
];

interface Part {
  readonly selection: InformerSelection;
  readonly selects: (object: KubeObject) => boolean;
  readonly ofSeveralVersions?: true;
}

interface Followed<T extends KubeObject> {
  readonly informer: Informer<T>;
  readonly part: Part;
  readonly listeners: Listener<T>[];
}

interface Listener<T extends KubeObject> {
  readonly history: HandlerHistory<T>;
  readonly subject: ModelSubject<T> | undefined;
  readonly registration: HandlerRegistration;
}

/**
 * Runs a program. At every step, each synced cache must equal the server's state at the cache's version. After all
 * faults have ended, every cache and every handler must have converged to the server's current state.
 *
 * @throws Error describing the violation
 */
export async function runProgram<T extends KubeObject = KubeObject>(
  program: Program,
  options: ModelOptions<T> = {},
): Promise<void> {
  const play = await Play.start(program, options);
  for (const act of program.acts) await play.perform(act);
  await play.end();
}

class Play<T extends KubeObject> {
  readonly #program: Program;
  readonly #options: ModelOptions<T>;
  readonly #simulation: Simulation;
  readonly #server: Runtime;
  readonly #harness: ModelWorld;
  readonly #copies: Followed<T>[] = [];
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>[] = [];
  #value = 0;

  private constructor(program: Program, options: ModelOptions<T>) {
    this.#program = program;
    this.#options = options;
    this.#simulation = new Simulation({ seed: program.seed });
    this.#server = this.#simulation.node({ name: "server", addresses: ["10.0.0.1"] }).runtime;
    const { runtime } = this.#simulation.node({ name: "client", addresses: ["10.0.0.2"] });
    const type = options.type ?? configMapType;
    const apiServer = new FakeApiServer({ types: [type], clock: this.#server.clock });
    const box = new FaultyHttp({ clock: runtime.clock, random: this.#simulation.random("box") });
    const client = new KubeClient(box.inFrontOf(runtime), { origin: "http://10.0.0.1:6443" });
    this.#harness = { apiServer, truth: apiServer, box, runtime, client, type };
    this.#simulation.onStep(() => this.#checkConsistent());
  }

  static async start<T extends KubeObject>(program: Program, options: ModelOptions<T>): Promise<Play<T>> {
    const play = new Play(program, options);
    const { apiServer } = play.#harness;
    await play.#simulation.complete(
      play.#server.network.serveHttp({
        address: "10.0.0.1",
        port: 6443,
        handler: apiServer.handler,
        bodyBytesMax: 1e6,
      }),
    );
    for (const name of ["a", "b", "c"]) play.#put(name, true);
    play.#follow();
    play.#follow();
    return play;
  }

  async perform(act: Act): Promise<void> {
    const { apiServer, box, type } = this.#harness;
    const simulation = this.#simulation;
    switch (act.do) {
      case "put":
        return this.#put(act.name, act.shown);
      case "remove":
        return apiServer.remove(type, { ...this.#scope(act.name), name: act.name });
      case "tick":
        return apiServer.tick();
      case "compact":
        // Advance the version first, so that every version seen so far expires.
        apiServer.tick();
        return apiServer.compact();
      case "bookmark":
        return apiServer.bookmark();
      case "end watches":
        return apiServer.endWatches();
      case "garbage":
        return box.forge("<html>502 Bad Gateway</html>\n");
      case "silence":
        return box.silence();
      case "cut":
        return box.cut();
      case "connect":
        return box.connect();
      case "partition":
        return simulation.partition("client", "server");
      case "heal":
        return simulation.heal();
      case "no bookmarks":
        box.suppressBookmarks = true;
        return;
      case "no initial end":
        box.stripInitialEventsEnd = true;
        return;
      case "overtaking":
        box.answerDelayMs = { min: 0, max: 3_000 };
        return;
      case "calm":
        return box.calm();
      case "handler":
        return this.#addHandler(this.#copies[0]);
      case "remove handler":
        return this.#removeHandler();
      case "copy":
        if (this.#copies.length < 6) this.#follow();
        return;
      case "cut watches":
        return box.cutWatches(act.how);
      case "befall request":
        return box.befallRequest(act.fault);
      case "befall event":
        return box.befallEvent(act.fault);
      case "fail watches":
        return box.failWatches(refusals[act.how]);
      case "repeat":
        return box.repeat(act.back);
      case "hold":
        return box.hold(act.ms);
      case "pass":
        return simulation.run({ untilMs: simulation.nowMs + act.ms });
    }
  }

  /** Ends all faults, waits for convergence, and checks the final state. */
  async end(): Promise<void> {
    const { apiServer, box, type, client } = this.#harness;
    const simulation = this.#simulation;
    box.calm();
    simulation.heal();
    // Long enough for the slowest recovery: a stalled watch timing out, plus backoff.
    await simulation.run({ untilMs: simulation.nowMs + 900_000 });
    for (const { informer, part, listeners } of this.#copies) {
      await simulation.run({ until: () => informer.connected, untilMs: simulation.nowMs + 60_000 });
      const there = apiServer.list<T>(type).filter(part.selects);
      if (statesOf(informer.lister.list()) !== statesOf(there)) {
        throw new Error("an informer cache did not converge to the API server's state");
      }
      for (const { history, subject } of listeners) {
        history.check(there);
        await simulation.complete(Promise.resolve(subject?.check?.(there)));
      }
    }
    await simulation.complete(Promise.resolve(this.#options.atRest?.(this.#harness)));
    this.#stopping.abort(new Error("the test program finished"));
    await simulation.complete(Promise.all(this.#running));
    await simulation.complete(client[Symbol.asyncDispose]());
    await simulation.run({ untilMs: simulation.nowMs + 1_000 });
    if (apiServer.openWatches > 0) throw new Error(`${apiServer.openWatches} watches were left open`);
  }

  #scope(name: string): { readonly namespace?: string } {
    return this.#harness.type.namespaced ? { namespace: namespaceOf(name) } : {};
  }

  #put(name: string, shown: boolean): void {
    const { apiServer, type } = this.#harness;
    const labels = shown ? shownLabel : {};
    const at = { name, namespace: namespaceOf(name), labels, value: ++this.#value };
    apiServer.put(this.#options.object?.(at) ?? plainObject(type, this.#scope(name), at));
  }

  #follow(): void {
    const { runtime, client, type } = this.#harness;
    const { pageSize, watchList } = this.#program;
    const choice = type.namespaced ? parts : parts.slice(0, 2);
    const part = choice[this.#copies.length % choice.length] as Part;
    const settings = { pageSize, watchList, ...part.selection, ...this.#options.informer };
    const informer = new Informer<T>(runtime, { client, type, ...settings });
    const copy: Followed<T> = { informer, part, listeners: [] };
    this.#copies.push(copy);
    this.#addHandler(copy);
    this.#running.push(informer.run(this.#stopping.signal));
  }

  #addHandler(copy: Followed<T> | undefined): void {
    if (copy === undefined || copy.listeners.length > 5) return;
    const subject = this.#options.subject?.(this.#harness);
    const history = new HandlerHistory<T>(subject?.handler);
    copy.listeners.push({ history, subject, registration: copy.informer.addHandler(history.handler) });
  }

  /**
   * Removes the first informer's newest handler, keeping at least one. Its history may be incomplete but must be valid.
   */
  #removeHandler(): void {
    const [copy] = this.#copies;
    if (copy === undefined || copy.listeners.length < 2) return;
    const listener = copy.listeners.pop();
    listener?.registration.remove();
    const problem = listener?.history.problems[0];
    if (problem !== undefined) throw new Error(problem);
  }

  #checkConsistent(): void {
    const { apiServer, type } = this.#harness;
    for (const { informer, part } of this.#copies) {
      if (!informer.hasSynced || part.ofSeveralVersions === true) continue;
      const there = apiServer.list<T>(type, Number(informer.version)).filter(part.selects);
      if (statesOf(informer.lister.list()) !== statesOf(there)) {
        throw new Error(
          `the informer cache at resourceVersion ${informer.version} differs from the API server's state at that version`,
        );
      }
    }
  }
}

function plainObject<T extends KubeObject>(
  type: ResourceType,
  scope: { readonly namespace?: string },
  { name, labels, value }: ModelObject,
): T {
  const object = {
    apiVersion: apiVersionOf(type),
    kind: type.kind,
    metadata: { name, labels, ...scope },
    data: { value: String(value) },
  };
  return object as unknown as T;
}

/** Serializes contents as well as versions, to catch a cache that has the right versions with the wrong contents. */
function statesOf(objects: readonly KubeObject[]): string {
  const lines = objects.map(({ metadata, ...object }) => {
    const { name, namespace: place, uid, resourceVersion, labels } = metadata;
    const content = Object.entries({ ...object, labels }).sort(([a], [b]) => (a < b ? -1 : 1));
    return JSON.stringify([place, name, uid, resourceVersion, content]);
  });
  return lines.sort().join("\n");
}
