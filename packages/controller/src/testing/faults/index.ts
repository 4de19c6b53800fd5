/**
 * HTTP fault injection for Kubernetes clients, on any runtime.
 *
 * @module @meridian/controller/faults
 */

export { FaultyHttp } from "./faulty-http.ts";
export type {
  FaultTarget,
  /** @deprecated Use `FaultTarget`. */
  FaultTarget as FaultAim,
} from "./faulty-http.ts";
export type {
  FaultedEvent,
  /** @deprecated Use `FaultedEvent`. */
  FaultedEvent as BefallenEvent,
  FaultObserver,
} from "./fault-observer.ts";
export { refusals } from "./fault.ts";
export type { CutKind, EventFault, Refusal, RequestFault } from "./fault.ts";
