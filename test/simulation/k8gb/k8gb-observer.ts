import { parseMessage } from "@meridian/dns";
import type { Application } from "../fleet/application.ts";
import type { WantedApplication } from "../fleet/cluster-user.ts";
import { clientAddress } from "../fleet/fleet-map.ts";
import type { HostPolicy } from "../fleet/host-policy.ts";
import { queryDirectly, type DirectAnswer, type PackedQueries } from "../observation/direct-query.ts";
import type { ClusterObserver, ObservedChanges } from "../observation/cluster-observer.ts";
import type { K8gbCluster } from "./k8gb-cluster.ts";

/** Observes a k8gb cluster. Only IPv4 addresses count, because k8gb publishes no others. */
export class K8gbObserver implements ClusterObserver {
  readonly #cluster: K8gbCluster;
  readonly #seen = new Map<string, WantedApplication>();
  readonly #tamperedMs = new Map<string, number>();

  constructor(cluster: K8gbCluster) {
    this.#cluster = cluster;
  }

  takeChanges(): ObservedChanges {
    const { applications, tamperedMs } = this.#cluster.user;
    return {
      keys: [],
      applications: takeNew(applications, this.#seen),
      tampered: takeNew(tamperedMs, this.#tamperedMs),
    };
  }

  strategy(name: string): HostPolicy | null {
    return this.#cluster.user.applications.get(name)?.strategy ?? null;
  }

  healthy(name: string): boolean {
    const wanted = this.#cluster.user.applications.get(name);
    return wanted?.strategy !== undefined && wanted.ready;
  }

  addresses(name: string): readonly string[] {
    const targets = this.#cluster.user.applications.get(name)?.targets ?? [];
    return targets.filter((target) => !target.includes(":")).toSorted();
  }

  version(): string | undefined {
    return this.#cluster.answersSinceMs === undefined ? undefined : String(this.#cluster.user.version);
  }

  answer(_application: Application, queries: PackedQueries): DirectAnswer {
    return this.query(queries);
  }

  query(queries: PackedQueries): DirectAnswer {
    return queryDirectly(
      ({ message }) => parseMessage(this.#cluster.answer(message, clientAddress)),
      queries,
    );
  }
}

/** Returns the keys whose values differ from those in `seen`, and updates `seen`. */
function takeNew<T>(present: ReadonlyMap<string, T>, seen: Map<string, T>): readonly string[] {
  const changed: string[] = [];
  for (const [key, value] of present) {
    if (seen.get(key) === value) continue;
    seen.set(key, value);
    changed.push(key);
  }
  return changed;
}
