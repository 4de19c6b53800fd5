import type { Clock, Endpoint } from "@meridian/runtime";
import type { ReplicaFault } from "../state/cluster-state.ts";
import type { DnsReplica } from "./dns-replicas.ts";
import type { Leadership } from "./leadership.ts";
import type { QueryReplica } from "./query-replica.ts";
import { replicaFaults, type ObservedReplica } from "./replica-faults.ts";
import type { SiblingMonitor } from "./sibling-monitor.ts";

export interface ReplicaSurveyOptions {
  readonly monitor: Pick<SiblingMonitor, "stateOf">;
  readonly queryReplica: QueryReplica;
  readonly leadership: Pick<Leadership, "isLeading">;
  readonly zones: () => readonly string[];
  readonly replicas: () => readonly DnsReplica[];
  readonly expected: () => number | undefined;
}

const roundMs = 5_000;
/** How many rounds a fault must last. That is longer than a Pod needs to start. */
const lastingRounds = 4;

/** Lets the leader query every replica, and reports the faults that last. */
export class ReplicaSurvey {
  readonly #clock: Pick<Clock, "sleep">;
  readonly #options: ReplicaSurveyOptions;
  /** The faults of the last rounds, oldest first. */
  #rounds: readonly ReadonlyMap<string, ReplicaFault>[] = [];

  constructor(clock: Pick<Clock, "sleep">, options: ReplicaSurveyOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** `undefined` until this replica has been the leader for long enough to know. */
  get faults(): readonly ReplicaFault[] | undefined {
    const rounds = this.#rounds;
    if (rounds.length < lastingRounds) return undefined;
    const lasting = [...rounds[0]!].filter(([key]) => rounds.every((round) => round.has(key)));
    return lasting.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, fault]) => fault);
  }

  async run(signal: AbortSignal): Promise<void> {
    for (;;) {
      this.#rounds = this.#options.leadership.isLeading
        ? [...this.#rounds, await this.#round(signal)].slice(-lastingRounds)
        : [];
      await this.#clock.sleep(roundMs, signal);
    }
  }

  async #round(signal: AbortSignal): Promise<ReadonlyMap<string, ReplicaFault>> {
    const { monitor, zones, replicas, expected } = this.#options;
    const observed = await Promise.all(
      replicas().map(async (replica) => ({ ...replica, ...(await this.#observe(replica.server, signal)) })),
    );
    const own = new Map(zones().map((zone) => [zone, monitor.stateOf(zone)]));
    return replicaFaults({ replicas: observed, own, expected: expected() });
  }

  async #observe(
    server: Endpoint,
    signal: AbortSignal,
  ): Promise<Pick<ObservedReplica, "responds" | "states">> {
    const { queryReplica, zones } = this.#options;
    const results = await Promise.all(
      zones().map(async (zone) => [zone, await queryReplica(zone, server, signal)] as const),
    );
    return {
      responds: results.every(([, result]) => result !== "no response"),
      states: new Map(
        results.flatMap(([zone, result]) => (typeof result === "object" ? [[zone, result] as const] : [])),
      ),
    };
  }
}
