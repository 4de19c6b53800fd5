import type { Clock } from "@meridian/runtime";
import { canonicalName } from "../../names/dns-name.ts";
import type { ZonePair } from "../../names/zone-names.ts";
import { NotifyThrottle } from "../../peers/notify-throttle.ts";
import type { ZoneMembers } from "./zone-members.ts";

export interface UnknownPeersOptions {
  readonly members: Pick<ZoneMembers, "addReported" | "candidates" | "of">;
  readonly pair: (zone: string) => ZonePair | undefined;
  readonly discover: (zone: string) => void;
}

/**
 * Triggers peer discovery when a NOTIFY names a server that is not a member. NOTIFYs can be forged, so discovery runs
 * at once for the first and then at most once per second. A joining cluster keeps sending them until it is known, and
 * each one triggers discovery again.
 */
export class UnknownPeers {
  readonly #options: UnknownPeersOptions;
  readonly #throttle: NotifyThrottle;
  readonly #zones = new Set<string>();

  constructor(clock: Clock, options: UnknownPeersOptions) {
    this.#options = options;
    this.#throttle = new NotifyThrottle(clock, () => {
      const zones = [...this.#zones];
      this.#zones.clear();
      for (const zone of zones) options.discover(zone);
    });
  }

  handle(zone: string, nameServer: string): void {
    const { members } = this.#options;
    const pair = this.#options.pair(zone);
    if (pair === undefined) return;
    members.addReported(pair, [nameServer]);
    if (members.candidates(zone).length === members.of(zone).length) return;
    this.#zones.add(canonicalName(zone));
    this.#throttle.trigger();
  }

  close(): void {
    this.#throttle.close();
  }
}
