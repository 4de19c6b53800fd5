import { utf8Length, validateDns1123Subdomain, validateQualifiedName } from "@meridian/kube";
import { eventsGroupNames } from "../builtin/events.ts";
import type { ResourceRules } from "../definition.ts";
import { type Field, validator } from "./field.ts";

export const coreEventRules: Partial<ResourceRules> = {
  validate: validator((event) => checkEvent(event, (name) => event.at(name))),
};

/** In events.k8s.io, only the metadata and `series` of an Event can change. */
export const seriesEventRules: Partial<ResourceRules> = {
  validate: validator((event) => {
    // Errors are reported under a field's core name, except for `reportingController`.
    const fieldOf = (name: string): Field => {
      const field = event.at(eventsGroupNames.get(name) ?? name);
      return name === "reportingComponent" ? field : field.reportedAt(name);
    };
    checkEvent(event, fieldOf);
    if (event.at("series").isSet) {
      if (event.at("series.count").number < 2) event.at("series.count").invalid("should be at least 2");
      event.at("series.lastObservedTime").require();
    }
    if (event.isUpdate) {
      const shared = ["reason", "type", "eventTime", "action", "related", "reportingInstance"];
      for (const name of [...eventsGroupNames.keys(), ...shared]) fieldOf(name).immutable();
      return;
    }
    event.at("metadata.name").matches(validateDns1123Subdomain);
    event.at("eventTime").require();
    if (!["Normal", "Warning"].includes(event.at("type").text))
      event.at("type").invalid("must be Normal or Warning");
    for (const name of ["firstTimestamp", "lastTimestamp", "count", "source"]) {
      fieldOf(name).ifPresent?.invalid("needs to be unset");
    }
  }),
};

/** `fieldOf` returns a top-level field by its name in the core group. */
function checkEvent(event: Field, fieldOf: (name: string) => Field): void {
  const namespace = event.at("metadata.namespace").text;
  const involved = fieldOf("involvedObject").at("namespace");
  const hasTime = !event.at("eventTime").isEmpty;
  const matches = involved.isEmpty
    ? namespace === "default" || (hasTime && namespace === "kube-system")
    : hasTime || involved.text === namespace;
  if (!matches) involved.invalid("does not match event.namespace");
  if (!hasTime) return;

  fieldOf("reportingComponent").require();
  fieldOf("reportingComponent").matches(validateQualifiedName);
  for (const name of ["reportingInstance", "action", "reason"]) {
    if (fieldOf(name).require()) checkLength(fieldOf(name), 128);
  }
  checkLength(fieldOf("message"), 1_024);
}

function checkLength(field: Field, bytesMax: number): void {
  if (utf8Length(field.text) > bytesMax) field.invalid(`can have at most ${bytesMax} characters`, "");
}
