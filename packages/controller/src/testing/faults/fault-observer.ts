import type { EventFault } from "./fault.ts";

/** A fault and the watch event that it was applied to. */
export interface FaultedEvent {
  readonly fault: EventFault;
  /** The event as the server sent it, including the newline. */
  readonly line: Uint8Array;
  /** False at the start of a delay. The observer is called again, with true, when the event is delivered. */
  readonly over: boolean;
}

/** Observes a `FaultyHttp`. The callbacks run synchronously during its work and must not throw. */
export interface FaultObserver {
  /** Called, frequently, when `mode`, `watches` or `heldEvents` may have changed. */
  readonly onChange?: () => void;
  readonly onEventFault?: (befallen: FaultedEvent) => void;
}
