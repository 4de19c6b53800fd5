import { tableCell } from "@meridian/kube";
import { type ApiObject, asJson, type PrinterColumn, type ServedResource } from "./definition.ts";
import { partialObject } from "./partial-object.ts";

/** How much of its object each table row includes. */
export type IncludeObject = "None" | "Metadata" | "Object";

export interface TableOptions {
  readonly metaVersion: "v1" | "v1beta1";
  readonly includeObject: IncludeObject;
  /** Milliseconds since the epoch, for ages. */
  readonly now: number;
  /** The list metadata of the table. */
  readonly metadata: Readonly<Record<string, unknown>>;
  /** False after the first event of a watch, which has already sent the column definitions. */
  readonly withColumns: boolean;
}

/** The table that kubectl prints for `object` (meta.k8s.io Table). */
export function tableOf(resource: ServedResource, object: ApiObject, options: TableOptions): unknown {
  const row = { cells: cellsOf(resource, object, options.now), object: rowObject(object, options) };
  return { ...emptyTable(resource, options), rows: [row] };
}

/** A table without rows. Their array is its last field. */
export function emptyTable(
  resource: ServedResource,
  options: Omit<TableOptions, "includeObject" | "now">,
): object {
  const columns = tableColumns(resource);
  return {
    kind: "Table",
    apiVersion: `meta.k8s.io/${options.metaVersion}`,
    metadata: options.metadata,
    columnDefinitions: options.withColumns ? columns.map(columnDefinition) : null,
    rows: [],
  };
}

/** Each column of a CRD can search and repeat the whole object, so further cells are empty. */
const rowLimits = { columns: 100, characters: 1024 * 1024 };

export function cellsOf(resource: ServedResource, object: ApiObject, now: number): readonly unknown[] {
  let characters = 0;
  return tableColumns(resource).map((column, index) => {
    if (index >= rowLimits.columns || characters > rowLimits.characters) return null;
    const cell = cellOf(column, object, now);
    if (typeof cell === "string") characters += cell.length;
    return cell;
  });
}

/**
 * Built-in kinds define all their columns. Custom kinds get Name plus their own columns, or Name and Age by default.
 */
function tableColumns(resource: ServedResource): readonly PrinterColumn[] {
  const { columns } = resource.version;
  if (!resource.definition.custom) return columns;
  return [nameColumn, ...(columns.length === 0 ? [ageColumn] : columns)];
}

/** The first column of every table. */
export const nameColumn: PrinterColumn = {
  name: "Name",
  type: "string",
  format: "name",
  description: "Name of the object. Must be unique within a namespace and cannot be updated.",
  cell: ".metadata.name",
};

/** The last column of most tables. */
export const ageColumn: PrinterColumn = {
  name: "Age",
  type: "date",
  description: "Time since the object was created.",
  cell: ".metadata.creationTimestamp",
};

function columnDefinition(column: PrinterColumn): unknown {
  return {
    name: column.name,
    type: column.type === "date" ? "string" : column.type,
    format: column.format ?? "",
    description: column.description ?? "",
    priority: column.priority ?? 0,
  };
}

function cellOf(column: PrinterColumn, object: ApiObject, now: number): unknown {
  if (typeof column.cell === "function") return column.cell(object, now);
  return tableCell({ type: column.type, jsonPath: column.cell }, asJson(object), now);
}

function rowObject(object: ApiObject, options: TableOptions): unknown {
  switch (options.includeObject) {
    case "None":
      return null;
    case "Metadata":
      return partialObject(object, options.metaVersion);
    case "Object":
      return object;
  }
}
