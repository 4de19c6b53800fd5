import { EventEmitter } from "node:events";
import { LeaderElector, type KubeClient, type LeaderTerm } from "@meridian/controller";
import { untilAborted, whileWaiting, type Runtime } from "@meridian/runtime";
import { operatorLeaseName } from "../state/leader-lease.ts";

export interface LeadershipOptions {
  /** Without it, this is the only replica, and leads unless it is suspended. */
  readonly election?:
    | {
        readonly client: Pick<KubeClient, "get" | "create" | "update">;
        readonly namespace: string;
        /** A human-readable name for this replica in the Lease. */
        readonly candidate: string;
      }
    | undefined;
}

/** The delay before this replica rejoins the election after losing leadership. */
const rejoinDelayMs = 2_000;

/** The Lease annotation that lists the ConfigMaps that the leader has not written yet, separated by commas. */
const unsavedAnnotation = "meridian/unsaved";

interface LeadershipEvents {
  /** This replica has become the leader, and must finish what the previous one left unwritten. */
  elected: [];
  /** The suspension has ended. Listeners must reload what they took from the snapshot, before this replica can lead. */
  resumed: [];
}

/**
 * Elects the operator replica that writes to the API server. Every replica watches the cluster, polls peers and answers
 * DNS, so a new leader needs no warm-up. Only one may write, because replicas learn of peer changes at different times
 * and would overwrite each other.
 *
 * Having no leader during an API server outage withdraws no records, since nothing could be written anyway.
 */
export class Leadership extends EventEmitter<LeadershipEvents> {
  /** The ConfigMaps whose last write has failed or is in progress. The leader lists them on the Lease. */
  readonly unsaved: Set<string> = new Set();
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #elector: LeaderElector | undefined;
  #term: LeaderTerm | undefined;
  #suspension: Promise<void> | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "random" | "log">, options: LeadershipOptions) {
    super();
    this.#runtime = runtime;
    const annotations = () => ({ [unsavedAnnotation]: [...this.unsaved].join() || undefined });
    this.#elector =
      options.election &&
      new LeaderElector(runtime, { ...options.election, name: operatorLeaseName, annotations });
  }

  get isLeading(): boolean {
    return this.#elector === undefined ? !this.isSuspended : this.#term?.leading === true;
  }

  /** See `suspendUntil`. */
  get isSuspended(): boolean {
    return this.#suspension !== undefined;
  }

  /** When this replica last saw another one renew the Lease, in monotonic milliseconds. `undefined` for the leader. */
  get otherLeaderSeenAtMs(): number | undefined {
    const { holder } = this.#elector?.status ?? {};
    return holder === undefined || holder === this.#elector?.identity
      ? undefined
      : this.#elector?.leaseChangedAtMs;
  }

  /** Whether the leader had unsaved changes to a ConfigMap when it last renewed the Lease. */
  isUnsavedByLeader(configMap: string): boolean {
    return this.#elector?.annotations[unsavedAnnotation]?.split(",").includes(configMap) === true;
  }

  /** Keeps this replica from becoming the leader, or from leading without an election, until `end` resolves. */
  async suspendUntil(end: Promise<void>): Promise<void> {
    this.#suspension = end;
    await end;
    this.#suspension = undefined;
    this.emit("resumed");
    if (this.#elector === undefined) this.emit("elected");
  }

  /** Takes part in the election until the signal aborts, then releases the Lease. */
  async run(signal: AbortSignal): Promise<void> {
    while (this.#elector !== undefined && !signal.aborted) {
      try {
        if (this.#suspension !== undefined) await whileWaiting(this.#suspension, signal);
        await this.#elector.run(signal, (term) => this.#lead(term));
      } catch (error) {
        if (!signal.aborted) this.#runtime.log.warn("lost leadership", { error });
      }
      this.#term = undefined;
      await this.#runtime.clock.sleep(rejoinDelayMs, signal).catch(() => {});
    }
  }

  async #lead(term: LeaderTerm): Promise<void> {
    this.#term = term;
    this.#runtime.log.info("acquired leadership");
    this.emit("elected");
    await untilAborted(term.signal);
  }
}
