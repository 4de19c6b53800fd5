import { leaseType, type KubeObject, type Lease } from "@meridian/kube";
import { untilAborted, type HttpHandler } from "@meridian/runtime";
import { Simulation, type SimLogLine, type SimNode } from "@meridian/runtime/sim";
import { KubeClient } from "../client/kube-client.ts";
import type { EventNote } from "../events/event-correlation.ts";
import type { LeaderElectionOptions } from "../leader/election-options.ts";
import { LeaderElector } from "../leader/leader-elector.ts";
import type { LeaderTerm } from "../leader/leader-term.ts";
import { FakeApiServer } from "../testing/fake-api/fake-api-server.ts";

/** A running candidate and its observed behaviour. */
export interface Runner {
  readonly node: SimNode;
  readonly elector: LeaderElector;
  readonly client: KubeClient;
  /** Its terms so far, oldest first. */
  readonly terms: readonly LeaderTerm[];
  readonly observed: readonly EventNote[];
  readonly stop: () => void;
  /** Resolves when `run` has settled. */
  readonly ended: Promise<void>;
  readonly outcome: () => "runs" | "stopped" | Error;
}

/** A simulated API server, with each candidate on its own node. */
export class ElectionHarness {
  readonly simulation: Simulation;
  readonly apiServer: FakeApiServer;
  readonly logged: SimLogLine[] = [];
  /** If set, handles requests instead of the API server. */
  instead: HttpHandler | undefined;

  private constructor(seed: number) {
    this.simulation = new Simulation({ seed, onLog: (line) => this.logged.push(line) });
    const server = this.simulation.node({ name: "server", addresses: ["10.0.0.1"] });
    this.apiServer = new FakeApiServer({ types: [leaseType], clock: server.runtime.clock });
    this.#server = server;
  }

  readonly #server: SimNode;

  static async start(seed = 1): Promise<ElectionHarness> {
    const harness = new ElectionHarness(seed);
    const { network } = harness.#server.runtime;
    await harness.simulation.complete(
      network.serveHttp({
        address: "10.0.0.1",
        port: 6443,
        bodyBytesMax: 1e5,
        handler: (request) => (harness.instead ?? harness.apiServer.handler)(request),
      }),
    );
    return harness;
  }

  get lease(): Lease | undefined {
    return this.apiServer.get<Lease>(leaseType, { namespace: "n", name: "role" });
  }

  get holder(): string {
    return this.lease?.spec?.holderIdentity ?? "";
  }

  pass(ms: number): Promise<void> {
    return this.simulation.run({ untilMs: this.simulation.nowMs + ms });
  }

  machine(name: string, address: string, clockRate = 1): SimNode {
    return this.simulation.node({ name, addresses: [address], clockRate });
  }

  /** Starts a candidate on a node. `work` runs while it leads, by default until the term ends. */
  run(
    node: SimNode,
    options: Partial<LeaderElectionOptions> & { readonly work?: (term: LeaderTerm) => Promise<void> } = {},
  ): Runner {
    const { runtime } = node;
    const client = new KubeClient(runtime, { origin: "http://10.0.0.1:6443" });
    const terms: LeaderTerm[] = [];
    const observed: EventNote[] = [];
    const { work = (term: LeaderTerm) => untilAborted(term.signal), ...others } = options;
    const elector = new LeaderElector(runtime, {
      client,
      namespace: "n",
      name: "role",
      candidate: node.name,
      events: { record: (_about: KubeObject, note) => void observed.push(note) },
      ...others,
    });
    const stopping = new AbortController();
    let outcome: "runs" | "stopped" | Error = "runs";
    const ended = elector
      .run(stopping.signal, (term) => {
        terms.push(term);
        return work(term);
      })
      .then(
        () => void (outcome = "stopped"),
        (error: unknown) => void (outcome = error as Error),
      );
    const stop = (): void => stopping.abort(new Error("stopped"));
    return { node, elector, client, terms, observed, stop, ended, outcome: () => outcome };
  }
}
