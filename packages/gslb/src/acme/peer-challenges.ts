import { EventEmitter } from "node:events";
import type { Clock } from "@meridian/runtime";
import type { Challenge } from "../decide/acme-challenge.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { challengesIn } from "./challenge-metadata.ts";

/** How long a peer's values outlast the transfers of its view, so that a short outage does not fail a validation. */
const retentionMs = 60_000;
const checkIntervalMs = 1_000;

interface PeerValues {
  readonly texts: string;
  readonly challenges: readonly Challenge[];
  /** When the view was last known to be current, in monotonic milliseconds. */
  currentAtMs: number;
  isExpired: boolean;
}

export interface PeerChallengesOptions {
  readonly peers: Pick<Peers, "sessions" | "on">;
  readonly tasks: Pick<TaskScope, "startLoop">;
}

/** The challenges in the peers' transferred views. They are not persisted, and expire if a view is not kept current. */
export class PeerChallenges extends EventEmitter<{ change: [] }> {
  readonly #clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly #options: PeerChallengesOptions;
  /** Has an entry only for sessions whose view has challenges. */
  readonly #values = new Map<PeerSession, PeerValues>();
  #isChecking = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "sleep">, options: PeerChallengesOptions) {
    super();
    this.#clock = clock;
    this.#options = options;
    options.peers.on("metadataChange", (session) => this.#read(session));
    // A peer may have left, or its view may have been dropped.
    options.peers.on("declaredHostsChange", () => this.#check());
  }

  of(zone: string): readonly Challenge[] {
    return this.#options.peers.sessions(zone).flatMap((session) => {
      const values = this.#values.get(session);
      return values === undefined || values.isExpired ? [] : values.challenges;
    });
  }

  #read(session: PeerSession): void {
    const challenges = challengesIn(session.transferredView.metadata, session.geoTag);
    const texts = JSON.stringify(challenges);
    if (texts === (this.#values.get(session)?.texts ?? "[]")) return;
    const currentAtMs = this.#clock.monotonicMs();
    if (challenges.length === 0) this.#values.delete(session);
    else this.#values.set(session, { texts, challenges, currentAtMs, isExpired: false });
    this.emit("change");
    if (!this.#isChecking)
      this.#options.tasks.startLoop("expire ACME challenges", this.#clock, (signal) => this.#run(signal));
  }

  async #run(signal: AbortSignal): Promise<void> {
    this.#isChecking = true;
    while (this.#values.size > 0) {
      await this.#clock.sleep(checkIntervalMs, signal);
      this.#check();
    }
    this.#isChecking = false;
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [session, values] of this.#values) {
      const isPeer = this.#options.peers.sessions(session.zone).includes(session);
      if (!isPeer || session.transferredView.serial === undefined) {
        this.#values.delete(session);
        this.emit("change");
        continue;
      }
      // A peer that is polled per host responds, but cannot report that a challenge was removed.
      const { isUp, mode } = session.contact;
      if (isUp && mode === "copy") values.currentAtMs = nowMs;
      const isExpired = nowMs - values.currentAtMs >= retentionMs;
      if (isExpired === values.isExpired) continue;
      values.isExpired = isExpired;
      this.emit("change");
    }
  }
}
