import {
  applyConflict,
  deepEqual,
  isJsonObject,
  type StatusCause,
  type StructuralSchema,
} from "@meridian/kube";
import { decodeTrustedJson, encodeJson } from "../json/json-text.ts";
import { type ApiObject, asJson, asObject, type ServedResource } from "../resource/definition.ts";
import { compareFields, fieldsOf, mergeFields, removeFields, withoutResetFields } from "./field-ownership.ts";
import { FieldSet } from "./field-set.ts";
import { type ManagerEntry, parseManagedFields, sameManager } from "./managed-fields.ts";
import { recordUpdate, withEntries } from "./record-update.ts";
import { checkDistinct, pathText, withObjectMeta } from "./typed-value.ts";

export interface ApplyRequest {
  /** The applied configuration: only the fields that the manager wants to own. */
  readonly configuration: ApiObject;
  readonly manager: string;
  /** Whether to take ownership of conflicting fields. */
  readonly force: boolean;
  /** RFC 3339, whole seconds. */
  readonly time: string;
  readonly subresource: string;
}

const lastAppliedAnnotation = "kubectl.kubernetes.io/last-applied-configuration";
/** The manager assigned to the existing fields of an object that has no `managedFields`. */
const untrackedManager = "before-first-apply";
/** Further conflicts are only counted, because each path repeats its parents. An error response has no room for them. */
const conflictsLengthMax = 256 * 1024;

/**
 * Merges an applied configuration into the live object (KEP-555). The manager owns the fields that it applies. Fields
 * that it applied before but now omits are removed, unless another manager owns them. Pure.
 *
 * @throws StatusError 400, or 409 listing each field that conflicts with another manager.
 */
export function applyConfiguration(
  resource: ServedResource,
  live: ApiObject,
  application: ApplyRequest,
): ApiObject {
  const schema = withObjectMeta(resource.version.schema.schema);
  const configuration = writablePart(resource, application.configuration, application.subresource);
  const entries = trackedEntries(resource, live, application);
  const own: Omit<ManagerEntry, "time" | "fields"> = {
    manager: application.manager,
    operation: "Apply",
    apiVersion: live.apiVersion,
    subresource: application.subresource,
  };
  const ownBefore = entries.find((entry) => sameManager(entry, own));
  const others = entries.filter((entry) => entry !== ownBefore);
  const fields = withoutResetFields(fieldsOf(configuration, schema), resource, application.subresource);
  checkDistinct(asJson(configuration), schema, []);

  const merged = mergeFields(asJson(live), asJson(withoutServerFields(configuration)), schema);
  const owned = FieldSet.unionOf([fields, metadataField, ...others.map((entry) => entry.fields)]);
  const pruned = asObject(
    removeFields(merged, schema, { applied: ownBefore?.fields ?? FieldSet.empty, owned }),
  );
  const { set, removed } = compareFields(live, pruned, schema);
  const contested = withoutResetFields(set, resource, application.subresource);
  const tolerated = application.manager === "kubectl" ? lastAppliedFields(live, schema) : FieldSet.empty;
  const conflicts = others.flatMap((entry) => {
    const overlap = entry.fields.intersection(contested).difference(tolerated);
    return overlap.isEmpty ? [] : [{ entry, fields: overlap }];
  });
  if (conflicts.length > 0 && !application.force) throw conflictError(conflicts);

  const result = withLastApplied(pruned, live, application);
  return withEntries(result, [
    ...others.map((entry) => ({ ...entry, fields: entry.fields.difference(contested).difference(removed) })),
    { ...own, fields, time: deepEqual(result, live) ? (ownBefore?.time ?? "") : application.time },
  ]);
}

/** No manager owns `metadata` itself, but it is never removed. */
const metadataField = new FieldSet(new Set(["f:metadata"]), new Map());

/** Returns the part of a configuration that the request may set: the status, or everything else. */
function writablePart(resource: ServedResource, configuration: ApiObject, subresource: string): ApiObject {
  const { status, ...rest } = configuration;
  if (subresource === "status") {
    const { apiVersion, kind, metadata } = configuration;
    return { apiVersion, kind, metadata, ...(status !== undefined && { status }) };
  }
  return resource.version.hasStatus ? asObject(rest) : configuration;
}

/** Returns the live object's managers. If it has none, its fields are attributed to `before-first-apply`. */
function trackedEntries(
  resource: ServedResource,
  live: ApiObject,
  { time, subresource }: ApplyRequest,
): readonly ManagerEntry[] {
  const entries = parseManagedFields(live.metadata.managedFields) ?? [];
  if (entries.length > 0 || live.metadata.uid === undefined) return entries;
  const tracked = recordUpdate(resource, live, {
    old: undefined,
    manager: untrackedManager,
    time,
    subresource,
  });
  return parseManagedFields(tracked.metadata.managedFields) ?? [];
}

/** Keeps kubectl's last-applied annotation up to date, without an owner, so that client-side apply still works. */
function withLastApplied(
  result: ApiObject,
  live: ApiObject,
  { configuration, manager }: ApplyRequest,
): ApiObject {
  if (manager !== "kubectl" || live.metadata.annotations?.[lastAppliedAnnotation] === undefined)
    return result;
  const { annotations = {}, ...metadata } = result.metadata;
  const applied = { ...annotations, [lastAppliedAnnotation]: `${encodeJson(configuration)}\n` };
  return { ...result, metadata: { ...metadata, annotations: applied } };
}

/** Returns the fields of the last client-side apply whose values have not been changed since. */
function lastAppliedFields(live: ApiObject, schema: StructuralSchema): FieldSet {
  const text = live.metadata.annotations?.[lastAppliedAnnotation];
  if (text === undefined) return FieldSet.empty;
  try {
    const value = decodeTrustedJson(text);
    if (!isJsonObject(value)) return FieldSet.empty;
    const lastApplied = asObject({ metadata: {}, ...value });
    const { removed, set } = compareFields(lastApplied, live, schema);
    return fieldsOf(lastApplied, schema).difference(set).difference(removed);
  } catch {
    return FieldSet.empty;
  }
}

function withoutServerFields(configuration: ApiObject): ApiObject {
  const { creationTimestamp: _c, generation: _g, managedFields: _m, ...metadata } = configuration.metadata;
  return { ...configuration, metadata };
}

function conflictError(
  conflicts: readonly { readonly entry: ManagerEntry; readonly fields: FieldSet }[],
): Error {
  const count = conflicts.reduce((sum, { fields }) => sum + fields.size, 0);
  let lengthLeft = conflictsLengthMax;
  const all = conflicts
    .map(({ entry, fields }) => ({ manager: managerText(entry), fields }))
    .sort((a, b) => (a.manager < b.manager ? -1 : 1))
    .flatMap(({ manager, fields }) => {
      const paths: string[] = [];
      for (const path of fields.paths()) {
        if (lengthLeft < 0) break;
        paths.push(pathText(path));
        lengthLeft -= paths.at(-1)!.length;
      }
      return paths.length > 0 ? { manager, paths } : [];
    });
  const causes: readonly StatusCause[] = all.flatMap(({ manager, paths }) =>
    paths.map((field) => ({ reason: "FieldManagerConflict", message: `conflict with ${manager}`, field })),
  );
  const text =
    count === 1
      ? `conflict with ${all[0]?.manager ?? ""}: ${causes[0]?.field ?? ""}`
      : all
          .flatMap(({ manager, paths }) => [
            `conflicts with ${manager}:`,
            ...paths.map((path) => `- ${path}`),
          ])
          .join("\n");
  return applyConflict(
    causes,
    `Apply failed with ${count} ${count === 1 ? "conflict" : "conflicts"}: ${text}`,
  );
}

function managerText({ apiVersion, manager, operation, subresource }: ManagerEntry): string {
  const via = subresource === "" ? "" : ` with subresource "${subresource}"`;
  if (operation === "Apply") return `"${manager}"${via}`;
  return `"${manager}"${via} using ${apiVersion}`;
}
