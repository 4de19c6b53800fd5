import { humanDuration } from "./human-duration.ts";
import { type JsonPath, compileJsonPath } from "./json-path.ts";
import { type Json, jsonText } from "./json.ts";
import type { PrinterColumn } from "./kinds/custom-resource-definition.ts";
import { parseTime } from "./timestamp.ts";

/** A table column. `jsonPath` selects its value from an object. */
export interface TableColumn extends PrinterColumn {}

/** Computes a column's cell for an object. Ages are relative to `now`, in milliseconds since the epoch. */
export type TableCell = (object: Json, now: number) => Json;

/**
 * Compiles a column. A cell is `null` if the value is missing or has the wrong type. The `string` type prints any
 * value, and `date` prints the age of a timestamp. As in kube-apiserver, only the first match of the path is used.
 *
 * @throws StatusError 400 BadRequest if the path is invalid.
 */
export function compileTableCell(column: Pick<TableColumn, "type" | "jsonPath">): TableCell {
  const path = compileJsonPath(column.jsonPath);
  return (object, now) => {
    const value = firstValue(path, object);
    return value === undefined ? null : cellOf(value, column.type, now);
  };
}

/** Computes one cell. Use `compileTableCell` to process many objects. */
export function tableCell(column: Pick<TableColumn, "type" | "jsonPath">, object: Json, now: number): Json {
  return compileTableCell(column)(object, now);
}

/** If the path exceeds its visit limit, leave the cell empty rather than fail the whole list. */
function firstValue(path: JsonPath, object: Json): Json | undefined {
  try {
    return path(object)[0];
  } catch {
    return undefined;
  }
}

function cellOf(value: Json, type: string, now: number): Json {
  switch (type) {
    case "integer":
      return typeof value === "number" ? Math.trunc(value) : null;
    case "number":
      return typeof value === "number" ? value : null;
    case "boolean":
      return typeof value === "boolean" ? value : null;
    case "date":
      return typeof value === "string" ? ageOf(value, now) : null;
    default:
      return value === null ? null : typeof value === "string" ? value : jsonText(value);
  }
}

/**
 * Formats the age of a timestamp. Returns `<unknown>` if it is empty, and `<invalid>` if it is malformed or in the
 * future.
 */
export function ageOf(timestamp: string, now: number): string {
  if (timestamp === "") return "<unknown>";
  const ms = parseTime(timestamp);
  return ms === undefined ? "<invalid>" : humanDuration(now - ms);
}
