import { Zone, type Authority } from "@meridian/dns";
import { nameLengthMax } from "../names/dns-name.ts";
import { liveName } from "../protocol/published-host.ts";
import { changesLabel, changesText, withChange, type RecentChange } from "../protocol/recent-changes.ts";

/**
 * Serves TXT records for peers straight from this replica's memory, in the zone `--cluster._localtargets.<zone>`. Unlike
 * the view, it needs no stored serial, so it stays current while the API server is down. It is never transferred.
 */
export class LiveZone {
  readonly #loadBalancedZone: string;
  /** `undefined` if the load-balanced zone's name is too long. */
  readonly #zone: Zone | undefined;
  #changes: readonly RecentChange[] = [];
  #isUpdateQueued = false;

  constructor(loadBalancedZone: string, mname: string) {
    const origin = liveName("", loadBalancedZone);
    const times = { refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 };
    const soa = { mname, rname: `hostmaster.${loadBalancedZone}`, serial: 1, ...times };
    this.#loadBalancedZone = loadBalancedZone;
    if (origin.length <= nameLengthMax)
      this.#zone = new Zone({ origin, soa, nameServers: [mname], nameServerTtl: 0 });
  }

  /** Replaces the records at a label, or at the apex if the label is empty. Empty data removes them. */
  set(label: string, data: readonly string[]): void {
    const name = liveName(label, this.#loadBalancedZone);
    if (name.length > nameLengthMax) return;
    this.#zone?.replace(new Map([[name, data.length === 0 ? [] : [{ name, type: "TXT", ttl: 0, data }]]]));
  }

  /** Lists a change for the peers that poll this cluster. Synchronous calls share one update of the record. */
  addChange(change: RecentChange): void {
    this.#changes = withChange(this.#changes, change);
    if (this.#isUpdateQueued) return;
    this.#isUpdateQueued = true;
    queueMicrotask(() => {
      this.#isUpdateQueued = false;
      this.set(changesLabel, [changesText(this.#changes)]);
    });
  }

  open(authority: Authority): void {
    if (this.#zone !== undefined) authority.setZone(this.#zone);
  }

  close(authority: Authority): void {
    if (this.#zone !== undefined) authority.removeZone(this.#zone.origin);
  }
}
