import type { ApiObject } from "./definition.ts";

/** A column of `kubectl get`. */
export interface PrinterColumn {
  readonly name: string;
  readonly type: "integer" | "number" | "string" | "boolean" | "date";
  readonly format?: string;
  readonly description?: string;
  /** Columns with a priority above 0 are shown only with `-o wide`. */
  readonly priority?: number;
  /** A JSONPath or a function that gives the cell's value. */
  readonly cell: string | ((object: ApiObject, now: number) => string | number | boolean | null);
}
