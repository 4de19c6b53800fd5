import { namespaceOf } from "../../tasks/namespace-of.ts";

/** A `returning` object is expected back. One that a list has admitted is readable only when that list ends. */
type State = "omitted" | "returning";

/** The objects that exist, but that an informer does not cache. */
export class OmittedKeys {
  readonly #byNamespace = new Map<string, Map<string, State>>();
  readonly #isCached: (key: string) => boolean;

  constructor(isCached: (key: string) => boolean) {
    this.#isCached = isCached;
  }

  stateOf(key: string): State | undefined {
    return this.#byNamespace.get(namespaceOf(key))?.get(key);
  }

  set(key: string, state: State): void {
    this.#byNamespace.getOrInsertComputed(namespaceOf(key), () => new Map<string, State>()).set(key, state);
  }

  /** @returns whether it had the key */
  delete(key: string): boolean {
    const states = this.#byNamespace.get(namespaceOf(key));
    if (states?.delete(key) !== true) return false;
    if (states.size === 0) this.#byNamespace.delete(namespaceOf(key));
    return true;
  }

  hasAnyIn(namespace: string): boolean {
    return this.#byNamespace.has(namespace);
  }

  *withState(wanted: State): Generator<string> {
    for (const states of this.#byNamespace.values())
      for (const [key, state] of states) if (state === wanted) yield key;
  }

  /** Whether the object cannot be read from the informer, although it exists. */
  isMissing(key: string): boolean {
    const state = this.stateOf(key);
    return state === "omitted" || (state === "returning" && !this.#isCached(key));
  }

  missing(): readonly string[] {
    return [...this.#byNamespace.keys()].flatMap((namespace) => [...this.missingIn(namespace)]);
  }

  *missingIn(namespace: string): Generator<string> {
    for (const key of this.#byNamespace.get(namespace)?.keys() ?? []) if (!this.#isCached(key)) yield key;
  }
}
