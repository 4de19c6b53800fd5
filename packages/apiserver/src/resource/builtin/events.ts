import type { ApiObject, PrinterColumn, ResourceDefinition } from "../definition.ts";
import { builtIn } from "./built-in.ts";
import { numberAt, pathColumn, since, textAt, textColumn, wide } from "./cells.ts";
import { integer, kind, object, objectReference, text, time } from "./schema-nodes.ts";

const series = object("Data about the series, if the event has occurred repeatedly.", {
  count: integer("Number of occurrences in the series."),
  lastObservedTime: time("Time of the most recent occurrence."),
});

const source = object("Component that reported the event.", {
  component: text("Name of the component."),
  host: text("Node on which the event was generated."),
});

/** Events (v1). */
export const events: ResourceDefinition = builtIn({
  kind: "Event",
  shortNames: ["ev"],
  schema: kind(
    "Event is a report of something that happened to an object. It is deleted one hour after its last occurrence.",
    {
      involvedObject: objectReference("Object that the event is about."),
      reason: text("Short, machine-readable reason for the event."),
      message: text("Human-readable description of the event."),
      source,
      firstTimestamp: time("Time of the first occurrence."),
      lastTimestamp: time("Time of the most recent occurrence."),
      count: integer("Number of times the event has occurred."),
      type: text("Type of the event: Normal or Warning."),
      eventTime: time("Time at which the event was first observed, with microsecond precision."),
      series,
      action: text("Action that was taken or attempted."),
      related: objectReference("Secondary object involved in the action."),
      reportingComponent: text("Name of the controller that emitted the event."),
      reportingInstance: text("ID of the controller instance that emitted the event."),
    },
  ),
  allColumns: columnsFor({ message: "message", object: "involvedObject", source: "source" }),
  selectable: [
    ...referenceFields("involvedObject"),
    "reason",
    "reportingComponent",
    ["source", "source.component"],
    "type",
  ],
  rules: { microTimes: [["eventTime"], ["series", "lastObservedTime"]], allowsCreateOnUpdate: true },
});

/** Events (events.k8s.io/v1): the same stored objects, with some fields renamed. */
export const eventsOfEventsGroup: ResourceDefinition = builtIn({
  group: "events.k8s.io",
  kind: "Event",
  shortNames: ["ev"],
  schema: kind(
    "Event is a report of something that happened to an object. It is deleted one hour after its last occurrence.",
    {
      eventTime: time("Time at which the event was first observed, with microsecond precision."),
      series,
      reportingController: text("Name of the controller that emitted the event."),
      reportingInstance: text("ID of the controller instance that emitted the event."),
      action: text("Action that was taken or attempted."),
      reason: text("Short, machine-readable reason for the event."),
      regarding: objectReference("Object that the event is about."),
      related: objectReference("Secondary object involved in the action."),
      note: text("Human-readable description of the event."),
      type: text("Type of the event: Normal or Warning."),
      deprecatedSource: source,
      deprecatedFirstTimestamp: time("Deprecated. Corresponds to firstTimestamp of a core/v1 Event."),
      deprecatedLastTimestamp: time("Deprecated. Corresponds to lastTimestamp of a core/v1 Event."),
      deprecatedCount: integer("Deprecated. Corresponds to count of a core/v1 Event."),
    },
  ),
  allColumns: columnsFor({ message: "note", object: "regarding", source: "deprecatedSource" }),
  selectable: [...referenceFields("regarding"), "reason", "reportingController", "type"],
  stored: {
    folder: "core/events",
    apiVersion: "v1",
    renamedFields: new Map([
      ["reportingController", "reportingComponent"],
      ["regarding", "involvedObject"],
      ["note", "message"],
      ["deprecatedSource", "source"],
      ["deprecatedFirstTimestamp", "firstTimestamp"],
      ["deprecatedLastTimestamp", "lastTimestamp"],
      ["deprecatedCount", "count"],
    ]),
  },
  rules: { microTimes: [["eventTime"], ["series", "lastObservedTime"]], allowsCreateOnUpdate: true },
});

function referenceFields(field: string): readonly string[] {
  return ["kind", "namespace", "name", "uid", "apiVersion", "resourceVersion", "fieldPath"].map(
    (part) => `${field}.${part}`,
  );
}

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

function columnsFor(fields: {
  readonly message: string;
  readonly object: string;
  readonly source: string;
}): readonly PrinterColumn[] {
  return [
    textColumn("Last Seen", "Time since the most recent occurrence.", (event, now) =>
      since(lastSeenOf(event), now),
    ),
    pathColumn("Type", ".type", "Type of the event: Normal or Warning."),
    pathColumn("Reason", ".reason", "Short, machine-readable reason for the event."),
    textColumn("Object", "Object that the event is about.", (event) => {
      const kindText = textAt(event, fields.object, "kind").toLowerCase();
      return `${kindText}/${textAt(event, fields.object, "name")}`;
    }),
    wide(
      pathColumn(
        "Subobject",
        `.${fields.object}.fieldPath`,
        "Field path within the object that the event is about.",
      ),
    ),
    wide(pathColumn("Source", `.${fields.source}.component`, "Component that reported the event.")),
    textColumn("Message", "Human-readable description of the event.", (event) =>
      textAt(event, fields.message).trim(),
    ),
    wide(
      textColumn("First Seen", "Time since the first occurrence.", (event, now) =>
        since(
          textAt(event, "firstTimestamp") ||
            textAt(event, "eventTime") ||
            textAt(event, "metadata", "creationTimestamp"),
          now,
        ),
      ),
    ),
    wide({
      name: "Count",
      type: "integer",
      description: "Number of times the event has occurred.",
      cell: (event) => numberAt(event, "series", "count") || numberAt(event, "count") || 1,
    }),
    wide({
      name: "Name",
      type: "string",
      format: "name",
      description: "Name of the event.",
      cell: ".metadata.name",
    }),
  ];
}
