import type { Fleet, FleetChange, HostRow } from "@meridian/gslb/diagnosis";
import type { Runtime } from "@meridian/runtime";
import type { StateEvent, StateSource } from "@meridian/web/internal";
import type { Fault, FleetUpdate } from "../console-protocol.ts";

/** The limit on remembered removals. Beyond it they are cleared, and older readers get the whole state. */
const tombstonesMax = 10_000;

interface Revised<T> {
  readonly value: T;
  /** The revision of the last change. */
  readonly revision: number;
}

/** The latest state of a fleet with the revision of each part, so that each reader gets only what it has missed. */
export class FleetUpdates implements StateSource {
  readonly #clock: Runtime["clock"];
  /** Starts every event ID, so that an ID from an earlier process is not mistaken for a revision of this one. */
  readonly #epoch: string;
  readonly #listeners = new Set<() => void>();
  readonly #rows = new Map<string, Revised<HostRow>>();
  /** The revision at which each host was removed. A host is never both here and in `#rows`. */
  readonly #tombstones = new Map<string, number>();
  #fleet: Revised<Fleet> | undefined;
  #faults: Revised<readonly Fault[]> | undefined;
  #revision = 0;
  /** The oldest revision from which a reader can resume. */
  #oldest = 0;

  constructor({ clock, random }: Pick<Runtime, "clock" | "random">) {
    this.#clock = clock;
    this.#epoch = `${random.uuid()}.`;
  }

  apply({ fleet, rows, removed }: FleetChange): void {
    const revision = ++this.#revision;
    if (fleet !== undefined) this.#fleet = { value: fleet, revision };
    for (const value of rows) {
      this.#rows.set(value.host, { value, revision });
      this.#tombstones.delete(value.host);
    }
    for (const host of removed) if (this.#rows.delete(host)) this.#tombstones.set(host, revision);
    if (this.#tombstones.size > tombstonesMax) {
      this.#tombstones.clear();
      this.#oldest = revision;
    }
    for (const listener of this.#listeners) listener();
  }

  setFaults(value: readonly Fault[]): void {
    if (JSON.stringify(value) === JSON.stringify(this.#faults?.value)) return;
    this.#faults = { value, revision: ++this.#revision };
    for (const listener of this.#listeners) listener();
  }

  since(id: string | undefined): StateEvent & { readonly data: FleetUpdate } {
    const given = id?.startsWith(this.#epoch) === true ? Number(id.slice(this.#epoch.length)) : NaN;
    const reset = !(given >= this.#oldest && given <= this.#revision);
    const isNew = <T>(part: Revised<T> | undefined): part is Revised<T> =>
      part !== undefined && (reset || part.revision > given);
    const rows: HostRow[] = [];
    const removed: string[] = [];
    for (const row of this.#rows.values()) if (isNew(row)) rows.push(row.value);
    if (!reset) for (const [host, revision] of this.#tombstones) if (revision > given) removed.push(host);
    const data: FleetUpdate = {
      now: this.#clock.now(),
      reset,
      ...(isNew(this.#fleet) && { fleet: this.#fleet.value }),
      ...(isNew(this.#faults) && { faults: this.#faults.value }),
      rows,
      removed,
    };
    return { name: "fleet", id: `${this.#epoch}${this.#revision}`, data };
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
