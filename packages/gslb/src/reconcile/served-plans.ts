import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { LatestPlan } from "../decide/record-decisions.ts";
import type { Gslb } from "../resources/gslb.ts";
import type { Steps } from "../tasks/steps.ts";
import { Handovers } from "./handovers.ts";
import type { HostMove } from "./host-claims.ts";

export interface KnownPlan extends LatestPlan {
  readonly gslb: Omit<Gslb, "status">;
  /** The plan's records, or newer ones from a burst until the Gslb is reconciled. */
  planned: GslbPlan["records"];
  /** What is served. It differs from `planned` while hosts move between Gslbs. */
  records?: GslbPlan["records"];
}

export interface ServedPlansOptions {
  readonly holder: (host: string) => string | undefined;
  /** Makes the zone publisher read a Gslb's records when the current batch ends. */
  readonly addToBatch: (key: string) => void;
  /** Makes it read them now. */
  readonly publishNow: (key: string) => void;
}

/** The latest plan of each Gslb, and the records that are served for it. */
export class ServedPlans {
  readonly #options: ServedPlansOptions;
  readonly #latest = new Map<string, KnownPlan>();
  /** Deleted Gslbs whose hosts the next owner has not planned yet. */
  readonly #deleted = new Map<string, KnownPlan>();
  readonly #handovers: Handovers;

  constructor(options: ServedPlansOptions) {
    this.#options = options;
    this.#handovers = new Handovers({ holder: options.holder, recordsOf: (key) => this.get(key)?.records });
  }

  get latest(): ReadonlyMap<string, KnownPlan> {
    return this.#latest;
  }

  get(key: string): KnownPlan | undefined {
    return this.#latest.get(key);
  }

  /** Like `get`, but includes a deleted Gslb that still serves hosts. */
  served(key: string): KnownPlan | undefined {
    return this.#latest.get(key) ?? this.#deleted.get(key);
  }

  /** Records that a host has changed owner. Call `publishHandovers` after the last one. */
  move(move: HostMove): void {
    this.#handovers.move(move);
  }

  /** Call it before a Gslb is planned. @returns a function that serves that plan */
  beforePlan(key: string): (plan: KnownPlan) => void {
    const endHandovers = this.#handovers.beforePlan(key);
    return (plan) => {
      this.#latest.set(key, plan);
      this.#deleted.delete(key);
      endHandovers();
      this.#serve(key, plan);
      this.publishHandovers();
    };
  }

  /** See `Handovers.prepare`. */
  prepare(records: GslbPlan["records"] = []): Steps {
    return this.#handovers.prepare(records);
  }

  replaceRecords(key: string, plan: KnownPlan, records: GslbPlan["records"]): void {
    plan.planned = records;
    this.#serve(key, plan);
  }

  delete(key: string): void {
    const latest = this.#latest.get(key);
    this.#latest.delete(key);
    if (latest !== undefined && this.#handovers.keepsRecords(key)) {
      const deleted = { ...latest, planned: undefined };
      this.#deleted.set(key, deleted);
      this.#serve(key, deleted);
    }
    this.#options.addToBatch(key);
    this.publishHandovers();
  }

  /** Does not wait for the batch, because the publisher must not read one side of a handover without the other. */
  publishHandovers(): void {
    for (const key of this.#handovers.takeChanged()) {
      const plan = this.served(key);
      if (plan !== undefined) this.#serve(key, plan);
      this.#options.publishNow(key);
    }
  }

  #serve(key: string, plan: KnownPlan): void {
    const planned = plan.planned ?? (this.#handovers.keepsRecords(key) ? [] : undefined);
    plan.records = planned && this.#handovers.served(key, planned);
    if (plan.records === undefined) this.#deleted.delete(key);
    this.#options.addToBatch(key);
  }
}
