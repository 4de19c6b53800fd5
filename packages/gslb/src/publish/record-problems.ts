import { EventEmitter } from "node:events";
import type { RecordRefusal } from "../decide/gslb-snapshot.ts";
import type { EndpointProblem } from "./record-index.ts";

interface RecordProblemsEvents {
  change: [key: string];
}

/** The records that are currently left out of the zones, by the DNSEndpoint or Gslb that they belong to. */
export class RecordProblems extends EventEmitter<RecordProblemsEvents> {
  /** By object key and then by DNS name. */
  readonly #byKey = new Map<string, Map<string, EndpointProblem>>();
  /** The keys that have an entry for each name. */
  readonly #byName = new Map<string, readonly string[]>();

  set(name: string, problems: readonly EndpointProblem[]): void {
    const current = new Map(problems.map((problem) => [problem.key, problem]));
    const changed = [...new Set([...(this.#byName.get(name) ?? []), ...current.keys()])].filter(
      (key) => this.#byKey.get(key)?.get(name)?.message !== current.get(key)?.message,
    );
    for (const key of changed) {
      const names = this.#byKey.get(key) ?? new Map<string, EndpointProblem>();
      const problem = current.get(key);
      if (problem === undefined) names.delete(name);
      else names.set(name, problem);
      if (names.size === 0) this.#byKey.delete(key);
      else this.#byKey.set(key, names);
    }
    if (current.size === 0) this.#byName.delete(name);
    else this.#byName.set(name, [...current.keys()]);
    for (const key of changed) this.emit("change", key);
  }

  /** For each object, the number of its names that have a problem. */
  get counts(): readonly (readonly [key: string, count: number])[] {
    return Array.from(this.#byKey, ([key, { size }]) => [key, size]);
  }

  /** The problems of one object, or those of its fallback names, sorted by name so that every replica reports the same. */
  of(key: string, about?: EndpointProblem["about"]): readonly RecordRefusal[] {
    return [...(this.#byKey.get(key) ?? [])]
      .flatMap(([name, problem]) => (problem.about === about ? { name, message: problem.message } : []))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}
