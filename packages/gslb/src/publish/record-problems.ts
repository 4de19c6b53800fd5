import { EventEmitter } from "node:events";
import type { RecordRefusal } from "../decide/gslb-snapshot.ts";
import type { EndpointProblem } from "./record-index.ts";

interface RecordProblemsEvents {
  change: [key: string];
}

/** The records that are currently left out of the zones, by the DNSEndpoint or Gslb that they belong to. */
export class RecordProblems extends EventEmitter<RecordProblemsEvents> {
  /** Messages by object key and then by DNS name. */
  readonly #byKey = new Map<string, Map<string, string>>();
  /** The keys that have an entry for each name. */
  readonly #byName = new Map<string, readonly string[]>();

  set(name: string, problems: readonly EndpointProblem[]): void {
    const messages = new Map(problems.map(({ key, message }) => [key, message]));
    const changed = [...new Set([...(this.#byName.get(name) ?? []), ...messages.keys()])].filter(
      (key) => this.#byKey.get(key)?.get(name) !== messages.get(key),
    );
    for (const key of changed) {
      const names = this.#byKey.get(key) ?? new Map<string, string>();
      const message = messages.get(key);
      if (message === undefined) names.delete(name);
      else names.set(name, message);
      if (names.size === 0) this.#byKey.delete(key);
      else this.#byKey.set(key, names);
    }
    if (messages.size === 0) this.#byName.delete(name);
    else this.#byName.set(name, [...messages.keys()]);
    for (const key of changed) this.emit("change", key);
  }

  /** The problems of one object, sorted by name so that every replica reports the same. */
  of(key: string): readonly RecordRefusal[] {
    return [...(this.#byKey.get(key) ?? [])]
      .map(([name, message]) => ({ name, message }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}
