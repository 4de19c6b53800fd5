import { EventEmitter } from "node:events";
import { LeaderElector, type KubeClient, type LeaderTerm } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";

/** Among which replicas one is to lead. */
export interface LeadershipOptions {
  /** Absent: there is one replica, and it leads. */
  readonly election?:
    | {
        readonly client: Pick<KubeClient, "get" | "create" | "update">;
        readonly namespace: string;
        /** For people. */
        readonly candidate: string;
      }
    | undefined;
}

const leaseName = "meridian-operator";
/** Before this replica stands again after it has lost the lead. */
const againMs = 2_000;

interface LeadershipEvents {
  /** This replica has become the leader, and must finish what the previous one left unwritten. */
  elected: [];
}

/**
 * Which of several replicas of a cluster's operator writes what is decided. All of them follow the cluster, ask peers and
 * answer DNS, so that one takes over without asking anybody; with two writers whose peers told them at different moments
 * they would write over each other.
 *
 * That nobody leads, since the API server is away, withdraws nothing: nothing could be written anyway.
 */
export class Leadership extends EventEmitter<LeadershipEvents> {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #elector: LeaderElector | undefined;
  #term: LeaderTerm | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "random" | "log">, options: LeadershipOptions) {
    super();
    this.#runtime = runtime;
    this.#elector = options.election && new LeaderElector(runtime, { ...options.election, name: leaseName });
  }

  get isLeading(): boolean {
    return this.#elector === undefined || this.#term?.leading === true;
  }

  /** Stands for election until the signal aborts, and gives the lead back then. */
  async run(signal: AbortSignal): Promise<void> {
    while (this.#elector !== undefined && !signal.aborted) {
      try {
        await this.#elector.run(signal, (term) => this.#lead(term));
      } catch (error) {
        if (!signal.aborted) this.#runtime.log.warn("lost leadership", { error });
      }
      this.#term = undefined;
      await this.#runtime.clock.sleep(againMs, signal).catch(() => {});
    }
  }

  async #lead(term: LeaderTerm): Promise<void> {
    this.#term = term;
    this.#runtime.log.info("acquired leadership");
    this.emit("elected");
    if (!term.signal.aborted)
      await new Promise<void>((resolve) =>
        term.signal.addEventListener("abort", () => resolve(), { once: true }),
      );
  }
}
