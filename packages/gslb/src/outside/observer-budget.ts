import { mebibytesText } from "../config/budget-config.ts";
import { raiseCacheLimit, type BudgetReading } from "../resources/budget-reading.ts";

/** What happens to a peer that does not fit. */
const effects: Readonly<Record<"outside-probes" | "outside-reports", (peer: string) => string>> = {
  "outside-probes": (peer) => `does not probe the addresses of ${peer}`,
  "outside-reports": (peer) => `ignores what ${peer} observes of other clusters`,
};

export interface ObserverBudgetOptions {
  readonly limit: keyof typeof effects;
  /** This cluster's geo tag. */
  readonly self: string;
  readonly limitBytes: () => number;
  /** A witness has no cache setting to raise. */
  readonly isWitness?: boolean;
  /** Called when a peer stops fitting. */
  readonly onRefused: (zone: string, message: string) => void;
}

/** The memory for one peer or witness in one zone. */
export interface ObserverAccount {
  /** Records what it needs. @returns whether that fits */
  request(bytes: number): boolean;
}

interface Demand {
  readonly peer: string;
  readonly order: string;
  bytes: number;
  /** Why its last request was refused, if it was. */
  problem?: string | undefined;
}

/**
 * Limits memory that checks from outside take for each peer. Peers are admitted in the order of their names, starting
 * after this cluster's. Each cluster therefore omits different ones, and all keep about the same number of observers.
 */
export class ObserverBudget {
  readonly #options: ObserverBudgetOptions;
  /** In the order of admission. */
  #demands: readonly Demand[] = [];

  constructor(options: ObserverBudgetOptions) {
    this.#options = options;
  }

  get reading(): BudgetReading {
    const { limit, limitBytes } = this.#options;
    const problems = new Map<string, string>();
    let usedBytes = 0;
    for (const { peer, bytes, problem } of this.#demands)
      if (problem === undefined) usedBytes += bytes;
      else problems.set(peer, problem);
    const refused = [...problems].map(([name, message]) => ({
      kind: "Peer",
      namespace: "",
      name,
      limit,
      message,
    }));
    return { limitBytes: limitBytes(), usedBytes, refused };
  }

  /** Opens an account, which is closed when the signal aborts. */
  open(zone: string, peer: string, signal: AbortSignal): ObserverAccount {
    const name = peer.toLowerCase();
    const wrapsAround = name < this.#options.self.toLowerCase();
    const demand: Demand = { peer, order: `${Number(wrapsAround)} ${name} ${zone}`, bytes: 0 };
    this.#demands = [...this.#demands, demand].sort((a, b) => (a.order < b.order ? -1 : 1));
    signal.addEventListener("abort", () => (this.#demands = this.#demands.filter((each) => each !== demand)));
    return {
      request: (bytes) => {
        const wasRefused = demand.problem !== undefined;
        demand.bytes = bytes;
        demand.problem = bytes <= this.#freeBytesFor(demand) ? undefined : this.#describe(zone, peer);
        if (demand.problem !== undefined && !wasRefused) this.#options.onRefused(zone, demand.problem);
        return demand.problem === undefined;
      },
    };
  }

  #freeBytesFor(demand: Demand): number {
    let freeBytes = this.#options.limitBytes();
    for (const { bytes } of this.#demands.slice(0, this.#demands.indexOf(demand)))
      if (bytes <= freeBytes) freeBytes -= bytes;
    return freeBytes;
  }

  #describe(zone: string, peer: string): string {
    const { limit, limitBytes, isWitness = false } = this.#options;
    const [subject, remedy] = isWitness
      ? ["witness", "raise its memory limit"]
      : ["operator", raiseCacheLimit];
    const neededBytes = this.#demands.reduce((sum, { bytes }) => sum + bytes, 0);
    return (
      `the ${subject} ${effects[limit](peer)} in ${zone}, because all peers together need ${mebibytesText(neededBytes)}, and the limit is ${mebibytesText(limitBytes())}; ` +
      `remove meridian/health-check-from-outside from some Gslbs of the peers, or ${remedy}`
    );
  }
}
