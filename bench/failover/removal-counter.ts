import { zoneName, ownerOf, type Tag } from "../../test/simulation/fleet/fleet-map.ts";
import type { Application } from "../../test/simulation/fleet/application.ts";
import type { FleetCluster } from "../../test/simulation/fleet/fleet-cluster.ts";
import { packQueries, targetsIn } from "../../test/simulation/observation/direct-query.ts";
import { MeridianObserver } from "../../test/simulation/observation/meridian-observer.ts";

interface Server {
  readonly tag: Tag;
  readonly observer: MeridianObserver;
  /** The version of the zone that was last checked, or `undefined` while the zone is not served. */
  version: string | undefined;
  /** The clusters that are absent from at least one of this server's answers. */
  missing: readonly FleetCluster[];
}

/** Counts each time a cluster disappears from a DNS server's round-robin answers, for however short a time. */
export class RemovalCounter {
  total = 0;
  /** The removals of a cluster whose operator was restarting at the time. */
  whileRestarting = 0;
  readonly #clusters: readonly FleetCluster[];
  readonly #applications: readonly Application[];
  readonly #servers: readonly Server[];
  readonly #onRemoval: (text: string) => void;

  constructor(
    clusters: readonly FleetCluster[],
    applications: readonly Application[],
    onRemoval: (text: string) => void,
  ) {
    this.#clusters = clusters;
    this.#applications = applications;
    this.#onRemoval = onRemoval;
    this.#servers = clusters.map((cluster) => ({
      tag: cluster.tag,
      observer: new MeridianObserver(cluster, { zones: [zoneName], applications: [] }),
      version: undefined,
      missing: [],
    }));
  }

  /** Checks the servers whose zone has changed. Call it after every step of the simulation. */
  update(): void {
    for (const server of this.#servers) {
      const version = server.observer.version();
      if (version === server.version) continue;
      server.version = version;
      if (version !== undefined) this.#check(server);
    }
  }

  #check(server: Server): void {
    const answers = this.#applications.map(({ queryName }) =>
      targetsIn(server.observer.query(packQueries(queryName))).map(ownerOf),
    );
    const missing = this.#clusters.filter(({ tag }) => answers.some((owners) => !owners.includes(tag)));
    for (const cluster of missing) {
      if (server.missing.includes(cluster)) continue;
      this.total += 1;
      if (cluster.answersSinceMs === undefined) this.whileRestarting += 1;
      this.#onRemoval(`${server.tag} removed ${cluster.tag} from an answer`);
    }
    server.missing = missing;
  }
}
