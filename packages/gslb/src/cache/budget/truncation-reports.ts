import type { EventRecorder } from "@meridian/controller";
import { objectKey, type KubeObject } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import type { OverBudgetObject } from "../../resources/budget-reading.ts";
import { truncationOf } from "../../resources/truncated-maps.ts";

/** Reports an informer's objects that have a truncated map. */
export class TruncationReports {
  readonly #log: Pick<Logger, "warn">;
  readonly #events: Pick<EventRecorder, "record">;
  readonly #objects = new Map<string, OverBudgetObject>();

  constructor(log: Pick<Logger, "warn">, events: Pick<EventRecorder, "record">) {
    this.#log = log;
    this.#events = events;
  }

  /** One object of each namespace, to limit the number of series. */
  get refused(): readonly OverBudgetObject[] {
    const sorted = [...this.#objects.values()].sort((a, b) => (a.name < b.name ? 1 : -1));
    return [...new Map(sorted.map((each) => [each.namespace, each])).values()];
  }

  keys(): Iterable<string> {
    return this.#objects.keys();
  }

  update(object: KubeObject): void {
    const key = objectKey(object.metadata);
    const isReported = this.#objects.delete(key);
    const message = truncationOf(object);
    if (message === undefined) return;
    const { namespace = "", name = "" } = object.metadata;
    this.#objects.set(key, { kind: object.kind, namespace, name, limit: "map", message });
    if (isReported) return;
    this.#log.warn("a map in an object has too many entries", { problem: message });
    this.#events.record(object, { type: "Warning", reason: "OverBudget", message });
  }

  forget(key: string): void {
    this.#objects.delete(key);
  }
}
