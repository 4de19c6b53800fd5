import { type ApiObject, asObject, type StoredView } from "../definition.ts";
import { textAt } from "./cells.ts";

/** Returns the time of an event's last occurrence. Different reporters set different fields. */
export function lastSeenOf(event: ApiObject): string {
  return (
    textAt(event, "series", "lastObservedTime") ||
    textAt(event, "lastTimestamp") ||
    textAt(event, "deprecatedLastTimestamp") ||
    textAt(event, "eventTime") ||
    textAt(event, "metadata", "creationTimestamp")
  );
}

/** The fields of events.k8s.io/v1 that have another name in core/v1. */
const coreNames = new Map([
  ["reportingController", "reportingComponent"],
  ["regarding", "involvedObject"],
  ["note", "message"],
  ["deprecatedSource", "source"],
  ["deprecatedFirstTimestamp", "firstTimestamp"],
  ["deprecatedLastTimestamp", "lastTimestamp"],
  ["deprecatedCount", "count"],
]);

/** The name in events.k8s.io/v1 of each core/v1 field that has another name there. */
export const eventsGroupNames: ReadonlyMap<string, string> = new Map(
  [...coreNames].map(([name, coreName]) => [coreName, name]),
);

/** Events of events.k8s.io/v1 are stored as core/v1 Events. */
export const eventView: StoredView = {
  apiVersion: "events.k8s.io/v1",
  toStored: renamer(coreNames),
  fromStored: renamer(eventsGroupNames),
};

function renamer(names: ReadonlyMap<string, string>): (event: ApiObject) => ApiObject {
  return (event) =>
    asObject(
      Object.fromEntries(Object.entries(event).map(([field, value]) => [names.get(field) ?? field, value])),
    );
}
