import {
  formatLabelSelector,
  humanDuration,
  isJsonObject,
  type Json,
  labelSelectorFromSpec,
  parseTime,
} from "@meridian/kube";
import type { ApiObject, PrinterColumn } from "../../definition.ts";
import { ageColumn } from "../../table.ts";
import { at, numberAt, objectsAt, sizeAt, textAt, textOf } from "../cells.ts";

type Cell = Exclude<PrinterColumn["cell"], string>;

/** A column without its name. A bare function is shorthand for a string column. */
export type Column = Cell | Omit<PrinterColumn, "name">;

/** The columns of a kind by name, in order. Name comes first unless it is listed. */
export type Columns = Readonly<Record<string, Column>>;

export function expand(column: Column): Omit<PrinterColumn, "name"> {
  return typeof column === "function" ? { type: "string", cell: column } : column;
}

export const age: Column = ageColumn;

/** What kubectl shows for an empty value. */
export const none = "<none>";
export const unset = "<unset>";

/** Marks a column as shown only by `kubectl get -o wide`. */
export function wide(column: Column): Column {
  return { ...expand(column), priority: 1 };
}

/** The scalar at a dotted path. */
export function text(path: string, fallback = ""): Cell {
  return (object) => textAt(object, ...path.split(".")) || fallback;
}

export function integer(path: string): Column {
  return { type: "integer", cell: (object) => numberAt(object, ...path.split(".")) };
}

export function flag(path: string): Column {
  return { type: "boolean", cell: (object) => at(object, ...path.split(".")) === true };
}

/** The number of items or entries at a dotted path. */
export function size(path: string): Column {
  return { type: "integer", cell: (object) => sizeAt(object, ...path.split(".")) };
}

/** The scalars at a dotted path, where `*` stands for each item of a list. */
export function textsAt(value: unknown, path: string): readonly string[] {
  let values: readonly unknown[] = [value];
  for (const part of path.split(".")) {
    values = values.flatMap((of): readonly unknown[] => {
      if (part === "*") return Array.isArray(of) ? of : [];
      return isJsonObject(of) ? [of[part]] : [];
    });
  }
  return values.map(textOf).filter((found) => found !== "");
}

/** The result of `textsAt`, separated by commas. */
export function list(path: string, fallback = ""): Cell {
  return (object) => textsAt(object, path).join(",") || fallback;
}

/** Formats the first three values and the number of remaining ones. */
export function firstThree(
  values: readonly string[],
  fallback: string,
  count: number = values.length,
): string {
  const shown = values.slice(0, 3).join(",") || fallback;
  return count > 3 ? `${shown} + ${count - 3} more...` : shown;
}

/** A map of labels, as `a=1,b=2`. */
export function labels(path: string): Cell {
  return (object) => labelsText(at(object, ...path.split(".")));
}

function labelsText(value: Json | undefined): string {
  const entries = isJsonObject(value) ? Object.entries(value) : [];
  return (
    entries
      .map(([label, content]) => `${label}=${textOf(content)}`)
      .sort()
      .join(",") || none
  );
}

/** A label selector in its structured form. */
export function selector(path: string): Cell {
  return (object) => {
    const spec = at(object, ...path.split("."));
    try {
      return (isJsonObject(spec) && formatLabelSelector(labelSelectorFromSpec(spec))) || none;
    } catch {
      return "<error>"; // An object stored before selectors were validated must still be listed.
    }
  };
}

/** Formats the age of a timestamp as kubectl does. */
export function since(time: string, now: number): string {
  const then = parseTime(time);
  return then === undefined ? "<unknown>" : humanDuration(Math.max(0, now - then));
}

/** The status of a condition, or the empty string. */
export function conditionStatus(object: ApiObject, type: string): string {
  const conditions = objectsAt(object, "status", "conditions");
  return textAt(
    conditions.find((condition) => condition["type"] === type),
    "status",
  );
}

/** The columns of a kind that defines none, such as Role. */
export const defaultColumns: Columns = { "Created At": text("metadata.creationTimestamp") };
