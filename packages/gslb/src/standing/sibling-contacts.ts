import type { Endpoint } from "@meridian/runtime";
import { isSameTag } from "../names/geo-tag.ts";
import type { QueryReplica } from "../replicas/query-replica.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

export interface SiblingContactsOptions {
  /** The other ready replicas. */
  readonly siblings: () => readonly Endpoint[];
  readonly queryReplica: QueryReplica;
  readonly tasks: TaskScope;
}

/**
 * Finds out, after a start or a pause of this replica, which peers the other replicas have been in contact with. An outage
 * that such a peer reports is not a crash of the cluster.
 */
export class SiblingContacts {
  readonly #zone: string;
  readonly #options: SiblingContactsOptions;
  readonly #onResult: () => void;
  #last: { readonly runningSince: number; geoTags?: readonly string[] } | undefined;

  constructor(zone: string, options: SiblingContactsOptions, onResult: () => void) {
    this.#zone = zone;
    this.#options = options;
    this.#onResult = onResult;
  }

  /** Queries the siblings once for each value of `runningSince`, and returns whether they have responded or timed out. */
  update(runningSince: number): boolean {
    if (this.#last?.runningSince !== runningSince) this.#query(runningSince);
    return this.#last?.geoTags !== undefined;
  }

  has(geoTag: string): boolean {
    return this.#last?.geoTags?.some((each) => isSameTag(each, geoTag)) === true;
  }

  #query(runningSince: number): void {
    const { siblings, queryReplica, tasks } = this.#options;
    const servers = siblings();
    const last = (this.#last = { runningSince, ...(servers.length === 0 && { geoTags: [] as string[] }) });
    if (servers.length === 0) return;
    tasks.start("query the other replicas", async (signal) => {
      const states = await Promise.all(servers.map((server) => queryReplica(this.#zone, server, signal)));
      last.geoTags = states.flatMap((state) => (typeof state === "string" ? [] : state.contacts));
      this.#onResult();
    });
  }
}
