import { isJsonObject, type JsonObject, ownField } from "@meridian/kube";
import { composeFieldsV1, FieldSet, parseFieldsV1 } from "./field-set.ts";

/** One entry of `metadata.managedFields`: the fields that a manager owns through one operation. */
export interface ManagerEntry {
  readonly manager: string;
  readonly operation: "Apply" | "Update";
  readonly apiVersion: string;
  readonly subresource: string;
  /** RFC 3339, whole seconds. */
  readonly time: string;
  readonly fields: FieldSet;
}

/** The maximum number of `Update` entries. Older ones are merged into `ancient-changes`. */
const updateEntriesMax = 10;
const ancientManager = "ancient-changes";

/** Parses `managedFields`. Returns `undefined` if any entry is malformed, so that the whole list is ignored. */
export function parseManagedFields(
  value: readonly unknown[] | undefined,
): readonly ManagerEntry[] | undefined {
  const entries: ManagerEntry[] = [];
  for (const item of value ?? []) {
    if (!isJsonObject(item)) return undefined;
    if (Object.keys(item).length === 0) continue;
    const operation = ownField(item, "operation");
    const fields = parseFieldsV1(ownField(item, "fieldsV1") ?? {});
    if ((operation !== "Apply" && operation !== "Update") || fields === undefined) return undefined;
    if ((ownField(item, "fieldsType") ?? "FieldsV1") !== "FieldsV1") return undefined;
    entries.push({
      manager: textOf(item, "manager"),
      operation,
      apiVersion: textOf(item, "apiVersion"),
      subresource: textOf(item, "subresource"),
      time: textOf(item, "time"),
      fields,
    });
  }
  return entries;
}

/** Serializes `managedFields` in kube-apiserver's order, dropping empty entries and capping `Update` entries. */
export function composeManagedFields(entries: readonly ManagerEntry[]): readonly JsonObject[] {
  return bounded(entries.filter(({ fields }) => !fields.isEmpty))
    .sort(
      (a, b) =>
        compareText(a.operation, b.operation) ||
        compareText(a.time, b.time) ||
        compareText(a.manager, b.manager) ||
        compareText(a.apiVersion, b.apiVersion) ||
        compareText(a.subresource, b.subresource),
    )
    .map(({ apiVersion, fields, manager, operation, subresource, time }) => ({
      manager,
      operation,
      apiVersion,
      ...(time !== "" && { time }),
      fieldsType: "FieldsV1",
      fieldsV1: composeFieldsV1(fields),
      ...(subresource !== "" && { subresource }),
    }));
}

/** Whether two entries have the same manager identity. The API version is ignored for `Apply` entries. */
export function sameManager(
  a: Pick<ManagerEntry, "manager" | "operation" | "apiVersion" | "subresource">,
  b: Pick<ManagerEntry, "manager" | "operation" | "apiVersion" | "subresource">,
): boolean {
  return (
    a.manager === b.manager &&
    a.operation === b.operation &&
    a.subresource === b.subresource &&
    (a.operation === "Apply" || a.apiVersion === b.apiVersion)
  );
}

function bounded(entries: readonly ManagerEntry[]): ManagerEntry[] {
  const updates = entries
    .filter(({ operation }) => operation === "Update")
    .sort((a, b) => compareText(a.time, b.time));
  if (updates.length <= updateEntriesMax) return [...entries];
  const merged = updates.slice(0, updates.length - updateEntriesMax + 1);
  const last = merged.at(-1);
  if (last === undefined) return [...entries];
  const ancient: ManagerEntry = {
    ...last,
    manager: ancientManager,
    subresource: "",
    fields: FieldSet.unionOf(merged.map(({ fields }) => fields)),
  };
  return [
    ...entries.filter(({ operation }) => operation !== "Update"),
    ...updates.slice(merged.length),
    ancient,
  ];
}

function textOf(item: JsonObject, field: string): string {
  const value = ownField(item, field);
  return typeof value === "string" ? value : "";
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
