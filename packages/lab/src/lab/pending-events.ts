import type { HistoryRecord, LabEvent } from "../lab-state.ts";

/**
 * Buffers log events for writes that the lab has not seen in the history yet, since a copy may see a write first.
 * Logging them with their write keeps the causal order: the controller's action, the write, then any injected fault.
 */
export class PendingEvents {
  #events: readonly LabEvent[] = [];

  add(event: LabEvent): void {
    this.#events = [...this.#events, event];
  }

  clear(): void {
    this.#events = [];
  }

  /** Takes the controller actions that caused this write. */
  takeActs(write: Pick<HistoryRecord, "change" | "name">): readonly LabEvent[] {
    return this.#take(
      (event) =>
        event.code === "controllerActed" &&
        event.name === write.name &&
        (event.action === "create") === (write.change === "created"),
    );
  }

  /** Takes the fault events for writes up to this version. */
  takeIncidents(version: number): readonly LabEvent[] {
    return this.#take(
      (event) => event.code !== "controllerActed" && "version" in event && (event.version ?? 0) <= version,
    );
  }

  takeAll(): readonly LabEvent[] {
    return this.#take(() => true);
  }

  #take(fits: (event: LabEvent) => boolean): readonly LabEvent[] {
    const taken = this.#events.filter(fits);
    this.#events = this.#events.filter((event) => !fits(event));
    return taken;
  }
}
