import { objectKey, type KubeObject } from "@meridian/kube";
import type { InformerHandler } from "../../informer/informer-handler.ts";

/**
 * Wraps a handler and checks its sequence of calls:
 *
 * - Each object is added once, before any update or delete.
 * - Each update starts from the previously delivered state, keeps the UID, and does not go back in version.
 * - Calls do not overlap.
 *
 * A call that fails in the inner handler is not recorded, since it will be retried.
 */
export class HandlerHistory<T extends KubeObject = KubeObject> {
  /** The handler to pass to `informer.addHandler`. */
  readonly handler: InformerHandler<T>;
  readonly #objects = new Map<string, T>();
  readonly #problems: string[] = [];
  #calls = 0;
  #inCall = false;

  constructor(inner: InformerHandler<T> = {}) {
    this.handler = {
      ...(inner.onKey === undefined ? {} : { onKey: (change) => inner.onKey?.(change) }),
      onAdd: (object, about) =>
        this.#call(
          () => inner.onAdd?.(object, about),
          () => this.#added(object),
        ),
      onUpdate: (old, object, about) =>
        this.#call(
          () => inner.onUpdate?.(old, object, about),
          () => this.#updated(old, object),
        ),
      onDelete: (object, about) =>
        this.#call(
          () => inner.onDelete?.(object, about),
          () => this.#deleted(object),
        ),
    };
  }

  /** Descriptions of the violations found so far. */
  get problems(): readonly string[] {
    return this.#problems;
  }

  /** The number of successful calls. */
  get calls(): number {
    return this.#calls;
  }

  /** The current objects according to the handler's events. */
  get objects(): ReadonlyMap<string, T> {
    return this.#objects;
  }

  /** @throws Error with the first violation, or if the handler's objects differ from `expected` */
  check(expected: Iterable<T>): void {
    if (this.#problems.length > 0) throw new Error(`invalid sequence of handler calls: ${this.#problems[0]}`);
    const observed = [...this.#objects.values()].map(stateOf).sort().join("\n");
    const there = Array.from(expected, stateOf).sort().join("\n");
    if (observed !== there) {
      throw new Error(`the handler observed\n${observed}\nbut the API server has\n${there}`);
    }
  }

  #call(pass: () => void | Promise<void>, note: () => void): void | Promise<void> {
    if (this.#inCall) this.#problems.push("a call started before the previous one finished");
    this.#inCall = true;
    const succeed = (): void => {
      this.#inCall = false;
      this.#calls++;
      note();
    };
    const fail = (error: unknown): never => {
      this.#inCall = false;
      throw error;
    };
    let passed: void | Promise<void>;
    try {
      passed = pass();
    } catch (error) {
      return fail(error);
    }
    if (passed === undefined) return succeed();
    return passed.then(succeed, fail);
  }

  #added(object: T): void {
    const key = objectKey(object.metadata);
    if (this.#objects.has(key)) this.#problems.push(`${key} was added twice`);
    this.#objects.set(key, object);
  }

  #updated(old: T, object: T): void {
    const key = objectKey(object.metadata);
    const observed = this.#objects.get(key);
    if (observed === undefined) this.#problems.push(`${key} was updated before it was added`);
    else if (stateOf(observed) !== stateOf(old)) {
      this.#problems.push(
        `${key} was updated from ${stateOf(old)} but was last seen as ${stateOf(observed)}`,
      );
    }
    if (old.metadata.uid !== object.metadata.uid) this.#problems.push(`${key} changed its UID in an update`);
    if (versionOf(object) < versionOf(old)) {
      this.#problems.push(`${key} went back from ${stateOf(old)} to ${stateOf(object)}`);
    }
    this.#objects.set(key, object);
  }

  #deleted(object: T): void {
    const key = objectKey(object.metadata);
    const observed = this.#objects.get(key);
    if (observed === undefined) this.#problems.push(`${key} was deleted but not previously added`);
    else if (observed.metadata.uid !== object.metadata.uid)
      this.#problems.push(`${key} was deleted with a different UID`);
    this.#objects.delete(key);
  }
}

function stateOf({ metadata }: KubeObject): string {
  return `${objectKey(metadata)} ${metadata.uid}@${metadata.resourceVersion}`;
}

/** Versions are decimal numbers since Kubernetes 1.35. Others cannot be compared. */
function versionOf({ metadata }: KubeObject): number {
  const version = Number(metadata.resourceVersion);
  return Number.isNaN(version) ? Infinity : version;
}
