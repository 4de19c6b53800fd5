import type { Decision } from "../decide/decision.ts";
import { SharedValues } from "../decide/shared-values.ts";
import { answeredFrom, changeCause, comparedParts, type AnswerState } from "./answer-change.ts";
import type { Change } from "./history-log.ts";

/** A host as a plan has it. */
export interface SeenHost {
  readonly host: string;
  readonly decision?: Decision | undefined;
  /** Absent while its previous answer is held. */
  readonly state: AnswerState | undefined;
  /** Why this cluster is unhealthy for it, if a particular cause is known. */
  readonly cause?: string | undefined;
  /** Whether its Gslb is in its deletion grace period. */
  readonly isDeleted?: boolean;
}

type HostChange = Omit<Change, "at" | "shares">;

const unknown: AnswerState = {
  standings: new Map(),
  deleted: [],
  picked: new Map(),
  fallback: undefined,
  shares: {},
};
/** Shares are summed as integers, so that adding and subtracting them leaves no error. */
const scale = 10_000;

/** The answer state of every served host, and each cluster's share of all answers. */
export class ServedHosts {
  readonly #self: string;
  readonly #states = new Map<string, AnswerState>();
  readonly #deleted = new Set<string>();
  readonly #shared = new SharedValues();
  readonly #shareSums = new Map<string, number>();
  #answeredCount = 0;

  /** @param self this cluster's geo tag */
  constructor(self: string) {
    this.#self = self;
  }

  get names(): readonly string[] {
    return [...this.#states.keys()];
  }

  get shares(): Readonly<Record<string, number>> {
    const sums = [...this.#shareSums].filter(([, sum]) => sum > 0).sort(([a], [b]) => (a < b ? -1 : 1));
    return Object.fromEntries(
      sums.map(([geoTag, sum]) => [geoTag, Math.round(sum / this.#answeredCount) / scale]),
    );
  }

  has(host: string): boolean {
    return this.#states.has(host);
  }

  added(host: string): HostChange {
    return {
      cause: "HostAdded",
      move: { host, from: [], to: this.#answeredFrom(this.#states.get(host) ?? unknown) },
    };
  }

  /** Records a host's latest state. @returns what has happened to it */
  set({ host, state, cause, isDeleted = false }: SeenHost): readonly HostChange[] {
    const before = this.#states.get(host);
    const after = state === undefined ? (before ?? unknown) : this.#share(state);
    const wasDeleted = this.#deleted.delete(host);
    if (isDeleted) this.#deleted.add(host);
    if (before === after && wasDeleted === isDeleted) return [];
    this.#replace(host, after);
    if (before === undefined) return [this.added(host)];
    const move = { host, from: this.#answeredFrom(before), to: this.#answeredFrom(after) };
    if (isDeleted && !wasDeleted) return [{ cause: "DeletionGrace", cluster: this.#self, move }];
    if (wasDeleted && !isDeleted && after.standings.get(this.#self) !== "absent")
      return [{ cause: "GslbCreated", cluster: this.#self, move }];
    const change = before === unknown ? undefined : changeCause(before, after);
    if (change === undefined) return [];
    const isFailure = change.cause === "Unhealthy" || change.cause === "GraceWithdrawn";
    const hasNote = cause !== undefined && isFailure && change.cluster === this.#self;
    const notes = [...(hasNote ? [cause] : []), ...(change.note === undefined ? [] : [change.note])];
    return [{ ...change, ...(notes.length > 0 && { note: notes.join("; ") }), move }];
  }

  remove(host: string): HostChange {
    const move = { host, from: this.#answeredFrom(this.#states.get(host) ?? unknown), to: [] };
    const note = this.#deleted.delete(host) ? { note: "the deletion grace period has ended" } : {};
    this.#replace(host, undefined);
    return { cause: "HostRemoved", ...note, move };
  }

  #share(state: AnswerState): AnswerState {
    return this.#shared.computed("state", comparedParts(state), () => state);
  }

  #answeredFrom(state: AnswerState): readonly string[] {
    return this.#shared.of(answeredFrom(state));
  }

  #replace(host: string, state: AnswerState | undefined): void {
    const count = ({ shares }: AnswerState, sign: number): void => {
      const entries = Object.entries(shares);
      if (entries.length > 0) this.#answeredCount += sign;
      for (const [geoTag, share] of entries)
        this.#shareSums.set(geoTag, (this.#shareSums.get(geoTag) ?? 0) + sign * Math.round(share * scale));
    };
    count(this.#states.get(host) ?? unknown, -1);
    count(state ?? unknown, 1);
    if (state === undefined) this.#states.delete(host);
    else this.#states.set(host, state);
  }
}
