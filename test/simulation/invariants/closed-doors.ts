import { intruderName, probe } from "../client/probing.ts";
import type { World } from "../observation/world.ts";
import type { Invariant, Report } from "./invariant.ts";

/**
 * Invariant 8: unauthorized requests change nothing. This checker runs an unauthorized client and looks for its writes
 * in each store. `DnsGuard` checks every datagram at the DNS servers.
 */
export class ClosedDoors implements Invariant {
  readonly number = 8;
  readonly followsWrites = true;
  readonly #world: World;
  readonly #report: Report;
  #judged = 0;

  constructor(world: World, report: Report) {
    this.#world = world;
    this.#report = report;
    void probe(world.fleet.client.runtime, {
      tags: world.fleet.ours,
      isOver: () => world.fleet.isLeftAlone,
      onWrong: report,
      onTried: () => this.#judged++,
    });
  }

  get judged(): number {
    return this.#judged;
  }

  check(): void {
    for (const tag of this.#world.fleet.ours) {
      const trace = this.#world.facts(tag).changedKeys.find((key) => key.includes(intruderName));
      if (trace !== undefined) this.#report(`${tag} accepted an unauthorized write to ${trace}`);
    }
  }
}
