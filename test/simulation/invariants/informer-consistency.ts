import { KubeClient } from "@meridian/controller";
import { types } from "../fleet/application.ts";
import { placeOf, tokenOf, type Tag } from "../fleet/fleet-map.ts";
import { CheckedInformer } from "../client/checked-informer.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import type { Invariant, Report } from "./invariant.ts";

/**
 * Invariant 5: an informer cache at revision r equals the store at revision r, with no missed or duplicate events.
 * Informers run on the client node, where they are exposed to network faults, and on each cluster's node.
 */
export class InformerConsistency implements Invariant {
  readonly number = 5;
  readonly followsWrites = true;
  readonly #observer: FleetObserver;
  readonly #report: Report;
  #checkCount = 0;
  readonly #remote: readonly CheckedInformer[];
  readonly #local = new Map<
    Tag,
    { readonly sinceMs: number; readonly informers: readonly CheckedInformer[] }
  >();

  constructor(observer: FleetObserver, report: Report) {
    this.#observer = observer;
    this.#report = report;
    this.#remote = observer.fleet.meridianTags.flatMap((tag) =>
      this.#open(tag, observer.fleet.client, [types.gslb, types.slice, types.configMap]),
    );
  }

  get checkCount(): number {
    return this.#checkCount;
  }

  check(): void {
    this.#trackRestarts();
    for (const informer of this.#informers()) if (informer.check()) this.#checkCount++;
  }

  finish(): void {
    // Allow 2 s for events that are still in flight.
    for (const informer of this.#informers()) informer.checkCaughtUp(this.#observer.nowMs - 2_000);
  }

  #informers(): readonly CheckedInformer[] {
    return [...this.#remote, ...[...this.#local.values()].flatMap(({ informers }) => informers)];
  }

  /** Informers on a cluster's node die with its process, so they are recreated after each restart. */
  #trackRestarts(): void {
    for (const tag of this.#observer.fleet.meridianTags) {
      const sinceMs = this.#observer.readySince(tag);
      if (this.#local.get(tag)?.sinceMs === sinceMs) continue;
      this.#local.delete(tag);
      if (sinceMs === undefined) continue;
      const informers = this.#open(tag, this.#observer.fleet.cluster(tag).node, [types.endpoint]);
      this.#local.set(tag, { sinceMs, informers });
    }
  }

  #open(
    tag: Tag,
    node: { readonly name: string; readonly runtime: ConstructorParameters<typeof CheckedInformer>[0] },
    kinds: readonly (typeof types.gslb)[],
  ): readonly CheckedInformer[] {
    const { address, port } = placeOf(tag).apiServer;
    const client = new KubeClient(node.runtime, {
      origin: `http://${address}:${port}`,
      token: tokenOf(tag),
      userAgent: "informer",
      deadlineMs: 10_000,
    });
    const { writeLog } = this.#observer.fleet.cluster(tag);
    return kinds.map(
      (type) =>
        new CheckedInformer(node.runtime, {
          name: `the informer cache of ${tag}'s ${type.plural} on ${node.name}`,
          client,
          type,
          writeLog,
          onViolation: this.#report,
        }),
    );
  }
}
