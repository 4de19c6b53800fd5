import { compileSchema, type StructuralSchema } from "@meridian/kube";
import {
  allVerbs,
  type PrinterColumn,
  type ResourceDefinition,
  type ResourceRules,
  type ResourceVersion,
  type StoredForm,
} from "../definition.ts";
import { ageColumn, nameColumn } from "../table.ts";

/** The short form of a built-in kind's definition. Omitted fields take the defaults that most kinds use. */
export interface BuiltIn {
  readonly group?: string;
  readonly version?: string;
  readonly kind: string;
  readonly plural?: string;
  readonly singular?: string;
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  /** True by default. */
  readonly namespaced?: boolean;
  readonly schema: StructuralSchema;
  /** Columns shown between Name and Age. */
  readonly columns?: readonly PrinterColumn[];
  /** Replaces all columns, including Name and Age. */
  readonly allColumns?: readonly PrinterColumn[];
  /** Columns that only `-o wide` shows, after the age. */
  readonly wideColumns?: readonly PrinterColumn[];
  readonly status?: boolean;
  readonly scale?: ResourceVersion["scale"];
  /** Selectable fields, each as a dotted path, or as a label and a path if the two differ. */
  readonly selectable?: readonly (string | readonly [label: string, path: string])[];
  readonly stored?: StoredForm;
  readonly rules?: Partial<ResourceRules>;
}

/** Expands the short form into a full definition. */
export function builtIn(row: BuiltIn): ResourceDefinition {
  const { group = "", kind, version = "v1" } = row;
  const singular = row.singular ?? kind.toLowerCase();
  const plural = row.plural ?? `${singular}s`;
  return {
    group,
    plural,
    singular,
    kind,
    listKind: `${kind}List`,
    shortNames: row.shortNames ?? [],
    categories: row.categories ?? [],
    namespaced: row.namespaced ?? true,
    custom: false,
    versions: [versionOf(row, version)],
    stored: row.stored ?? {
      folder: `${group === "" ? "core" : group}/${plural}`,
      apiVersion: group === "" ? version : `${group}/${version}`,
    },
    rules: {
      nameRule: "subdomain",
      tracksGeneration: false,
      allowsUnconditionalUpdate: true,
      allowsCreateOnUpdate: false,
      returnsDeleted: false,
      statusTakesMetadata: true,
      microTimes: [],
      verbs: allVerbs,
      ...row.rules,
    },
  };
}

function versionOf(row: BuiltIn, name: string): ResourceVersion {
  const selectable = (row.selectable ?? []).map((entry): readonly [string, readonly string[]] =>
    typeof entry === "string" ? [entry, entry.split(".")] : [entry[0], entry[1].split(".")],
  );
  return {
    name,
    served: true,
    schema: compileSchema(row.schema),
    hasStatus: row.status ?? false,
    columns: row.allColumns ?? [nameColumn, ...(row.columns ?? []), ageColumn, ...(row.wideColumns ?? [])],
    selectableFields: new Map(selectable),
    scale: row.scale,
  };
}

/** The usual scale paths: `spec.replicas`, `status.replicas` and the label selector. */
export const replicaScale: NonNullable<ResourceVersion["scale"]> = {
  specReplicas: ["spec", "replicas"],
  statusReplicas: ["status", "replicas"],
  labelSelector: ["spec", "selector"],
};
