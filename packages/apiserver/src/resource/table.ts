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

type RowOptions = Pick<TableOptions, "metaVersion" | "includeObject" | "now">;

/** The table that kubectl prints for `objects` (meta.k8s.io Table). */
export function tableOf(
  resource: ServedResource,
  objects: readonly ApiObject[],
  options: TableOptions,
): unknown {
  const columns = tableColumns(resource);
  return {
    kind: "Table",
    apiVersion: `meta.k8s.io/${options.metaVersion}`,
    metadata: options.metadata,
    columnDefinitions: options.withColumns ? columns.map(columnDefinition) : null,
    rows: objects.map((object) => rowOf(resource, object, options)),
  };
}

/** Each column of a CRD can search and repeat the whole object, so further cells are empty. */
const rowLimits = { columns: 100, characters: 1024 * 1024 };

export function rowOf(resource: ServedResource, object: ApiObject, options: RowOptions): unknown {
  let characters = 0;
  const cells = tableColumns(resource).map((column, index) => {
    if (index >= rowLimits.columns || characters > rowLimits.characters) return null;
    const cell = cellOf(column, object, options.now);
    if (typeof cell === "string") characters += cell.length;
    return cell;
  });
  return { cells, object: rowObject(object, options) };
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

function rowObject(object: ApiObject, options: RowOptions): unknown {
  switch (options.includeObject) {
    case "None":
      return null;
    case "Metadata":
      return partialObject(object, options.metaVersion);
    case "Object":
      return object;
  }
}
