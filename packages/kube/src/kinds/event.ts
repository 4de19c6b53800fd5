import type { KubeObject } from "../metadata.ts";
import type { ObjectReference } from "./core.ts";

/**
 * An event (events.k8s.io/v1). The server stores one kind of Event, so it can also be read as a core v1 Event, with
 * `regarding` as `involvedObject`, `note` as `message` and `reportingController` as `reportingComponent`. Only `series`
 * may change after creation.
 */
export interface SeriesEvent extends KubeObject {
  /** When the event was first observed, as a MicroTime. */
  readonly eventTime: string;
  /** Set if the event occurred more than once. */
  readonly series?: EventSeries;
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly action: string;
  readonly note?: string;
  readonly regarding?: ObjectReference;
  readonly related?: ObjectReference;
  readonly reportingController: string;
  readonly reportingInstance: string;
}

/** The number of occurrences of a repeated event (at least 2) and the time of the last one, as a MicroTime. */
export interface EventSeries {
  readonly count: number;
  readonly lastObservedTime: string;
}
