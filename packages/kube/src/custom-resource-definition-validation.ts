import { messageOf } from "@meridian/runtime";
import { isConditionTrue } from "./conditions.ts";
import { deepEqual } from "./deep-equal.ts";
import { forbiddenField, invalidValue, notSupported, required } from "./field-error.ts";
import { type Json, isJsonObject } from "./json.ts";
import { compileJsonPath } from "./json-path.ts";
import type {
  CustomResourceDefinition,
  CustomResourceNames,
  CustomResourceVersion,
} from "./kinds/custom-resource-definition.ts";
import { validateDns1035Label, validateDns1123Subdomain } from "./names.ts";
import { validateCustomResourceNames } from "./custom-resource-names-validation.ts";
import { validateSelectableFields } from "./selectable-fields-validation.ts";
import { validateSchemaTotals } from "./schema/schema-totals.ts";
import { validateStructuralSchema } from "./schema/validate-structural-schema.ts";
import type { StatusCause } from "./status.ts";

/** Returns the CRD with defaults for the singular name, the list kind and the conversion strategy (`None`). */
export function defaultCustomResourceDefinition(
  definition: CustomResourceDefinition,
): CustomResourceDefinition {
  const names: CustomResourceNames | undefined = definition.spec?.names;
  if (!isJsonObject(names)) return definition;
  const defaults = {
    singular: (names.kind ?? "").toLowerCase(),
    listKind: `${names.kind ?? ""}List`,
  };
  return {
    ...definition,
    spec: {
      conversion: { strategy: "None" },
      ...definition.spec,
      names: {
        ...names,
        singular: names.singular || defaults.singular,
        listKind: names.listKind || defaults.listKind,
      },
    },
  };
}

/**
 * Validates a defaulted CRD. If `old` is given, also checks the update rules: immutable fields must not change, and
 * stored versions must not be removed. Of the metadata, only the name and the API approval annotation are checked.
 */
export function validateCustomResourceDefinition(
  definition: CustomResourceDefinition,
  old?: CustomResourceDefinition,
): StatusCause[] {
  const { spec } = definition;
  if (!isJsonObject(spec)) return [required("spec")];
  if (!isJsonObject(spec.names)) return [required("spec.names")];
  const name = `${spec.names.plural}.${spec.group}`;
  return [
    ...(definition.metadata.name === name
      ? []
      : [
          invalidValue(
            "metadata.name",
            definition.metadata.name ?? "",
            `must be spec.names.plural+"."+spec.group`,
          ),
        ]),
    ...validateApproval(definition),
    ...validateGroup(spec.group),
    ...validateScope(spec.scope),
    ...validateVersionList(spec.versions ?? []),
    ...validateSchemas(spec.versions ?? [], old),
    ...(spec.versions ?? []).flatMap((version, index) => validateVersion(version, `spec.versions[${index}]`)),
    ...validateCustomResourceNames(spec.names, "spec.names"),
    ...validateConversion(definition),
    ...(spec.preserveUnknownFields === true
      ? [
          invalidValue(
            "spec.preserveUnknownFields",
            true,
            "must be false in order to use defaults in the schema",
          ),
        ]
      : []),
    ...(old === undefined ? [] : validateUpdate(definition, old)),
  ];
}

const approvalAnnotation = "api-approved.kubernetes.io";

/** A CRD in a protected group (`k8s.io`, `kubernetes.io`) must have the API approval annotation. */
function validateApproval({ metadata, spec }: CustomResourceDefinition): StatusCause[] {
  const isProtected = /(^|\.)(k8s|kubernetes)\.io$/.test(spec.group);
  const value = metadata.annotations?.[approvalAnnotation];
  const field = `metadata.annotations[${approvalAnnotation}]`;
  if (!isProtected) return [];
  if (value === undefined) {
    return [required(field, 'protected groups must have approval annotation "api-approved.kubernetes.io"')];
  }
  if (value.startsWith("unapproved") || /^https?:\/\/\S+$/.test(value)) return [];
  const detail =
    'protected groups must have approval annotation "api-approved.kubernetes.io" with either a URL or a reason starting with "unapproved"';
  return [invalidValue(field, value, detail)];
}

function validateGroup(group: string | undefined): StatusCause[] {
  if (group === undefined || group === "") return [required("spec.group")];
  const errors = validateDns1123Subdomain(group);
  if (errors.length > 0) return [invalidValue("spec.group", group, errors.join(","))];
  return group.includes(".")
    ? []
    : [invalidValue("spec.group", group, "should be a domain with at least one dot")];
}

function validateScope(scope: string | undefined): StatusCause[] {
  if (scope === undefined || scope === "") return [required("spec.scope")];
  return scope === "Cluster" || scope === "Namespaced"
    ? []
    : [notSupported("spec.scope", scope, ["Cluster", "Namespaced"])];
}

function validateVersionList(versions: readonly CustomResourceVersion[]): StatusCause[] {
  const shown = versions.map(({ name, served, storage }) => ({ name, served, storage })) as Json;
  const causes: StatusCause[] = [];
  if (new Set(versions.map(({ name }) => name)).size < versions.length) {
    causes.push(invalidValue("spec.versions", shown, "must contain unique version names"));
  }
  if (versions.filter(({ storage }) => storage).length !== 1) {
    const detail = "must have exactly one version marked as storage version";
    causes.push(invalidValue("spec.versions", shown, detail));
  }
  return causes;
}

function validateSchemas(
  versions: readonly CustomResourceVersion[],
  old: CustomResourceDefinition | undefined,
): StatusCause[] {
  const stored = new Map(old?.spec.versions.map(({ name, schema }) => [name, schema?.openAPIV3Schema]));
  const schemas = versions.flatMap(({ name, schema: wrapper }, index) => {
    const schema = wrapper?.openAPIV3Schema;
    const path = `spec.versions[${index}].schema.openAPIV3Schema`;
    return schema === undefined ? [] : [{ path, schema, isStored: deepEqual(schema, stored.get(name)) }];
  });
  // A stored schema stays valid, even if it was accepted under other rules.
  const changed = schemas.filter(({ isStored }) => !isStored);
  if (changed.length === 0) return [];
  const tooLarge = validateSchemaTotals(schemas.map(({ path, schema }) => [path, schema]));
  if (tooLarge.length > 0) return tooLarge;
  return changed.flatMap(({ path, schema }) =>
    validateStructuralSchema(schema, path, { limitRuleCost: true }),
  );
}

function validateVersion(version: CustomResourceVersion, path: string): StatusCause[] {
  const causes: StatusCause[] = [];
  const errors = validateDns1035Label(version.name ?? "");
  if (errors.length > 0) causes.push(invalidValue(`${path}.name`, version.name ?? "", errors.join(",")));
  if (version.deprecationWarning !== undefined && version.deprecated !== true) {
    const detail = "can only be set for deprecated versions";
    causes.push(invalidValue(`${path}.deprecationWarning`, version.deprecationWarning, detail));
  }
  if (version.schema?.openAPIV3Schema === undefined) {
    causes.push(required(`${path}.schema.openAPIV3Schema`, "schemas are required"));
  }
  return [
    ...causes,
    ...validateScale(version, `${path}.subresources.scale`),
    ...validateColumns(version, `${path}.additionalPrinterColumns`),
    ...validateSelectableFields(version, `${path}.selectableFields`),
  ];
}

function validateScale(version: CustomResourceVersion, path: string): StatusCause[] {
  const scale = version.subresources?.scale;
  if (scale === undefined) return [];
  const check = (field: string, value: string | undefined, roots: readonly string[]): StatusCause[] => {
    if (value === undefined || value === "") return [required(`${path}.${field}`)];
    if (!/^(?:\.[A-Za-z_][A-Za-z0-9_-]*)+$/.test(value)) {
      return [invalidValue(`${path}.${field}`, value, "should be a simple json path starting with .")];
    }
    if (roots.some((root) => value.startsWith(`${root}.`))) return [];
    return [invalidValue(`${path}.${field}`, value, `should be a json path under ${roots.join(" or ")}`)];
  };
  return [
    ...check("specReplicasPath", scale.specReplicasPath, [".spec"]),
    ...check("statusReplicasPath", scale.statusReplicasPath, [".status"]),
    ...(scale.labelSelectorPath === undefined
      ? []
      : check("labelSelectorPath", scale.labelSelectorPath, [".spec", ".status"])),
  ];
}

const columnTypes = ["integer", "number", "string", "boolean", "date"];

function validateColumns(version: CustomResourceVersion, path: string): StatusCause[] {
  return (version.additionalPrinterColumns ?? []).flatMap((column, index) => {
    const at = `${path}[${index}]`;
    const causes: StatusCause[] = [];
    if ((column.name ?? "") === "") causes.push(required(`${at}.name`));
    if ((column.type ?? "") === "") {
      causes.push(required(`${at}.type`, `must be one of ${columnTypes.join(",")}`));
    } else if (!columnTypes.includes(column.type)) {
      causes.push(invalidValue(`${at}.type`, column.type, `must be one of ${columnTypes.join(",")}`));
    }
    if ((column.jsonPath ?? "") === "") return [...causes, required(`${at}.jsonPath`)];
    try {
      compileJsonPath(column.jsonPath);
    } catch (error) {
      causes.push(invalidValue(`${at}.jsonPath`, column.jsonPath, messageOf(error)));
    }
    return causes;
  });
}

function validateConversion({ spec }: CustomResourceDefinition): StatusCause[] {
  const strategy = spec.conversion?.strategy;
  if (strategy === undefined || strategy === "None") {
    if (spec.conversion?.webhook === undefined) return [];
    return [
      forbiddenField("spec.conversion.webhook", "should not be set when strategy is not set to Webhook"),
    ];
  }
  if (strategy !== "Webhook")
    return [notSupported("spec.conversion.strategy", strategy, ["None", "Webhook"])];
  return spec.conversion?.webhook === undefined
    ? [required("spec.conversion.webhook", "required when strategy is set to Webhook")]
    : [];
}

function validateUpdate(definition: CustomResourceDefinition, old: CustomResourceDefinition): StatusCause[] {
  const { spec } = definition;
  const causes: StatusCause[] = [];
  const keep = (field: string, [now, before]: readonly [string, string]): void => {
    if (now !== before) causes.push(invalidValue(field, now, "field is immutable"));
  };
  if (isConditionTrue(old.status?.conditions, "Established")) {
    keep("spec.scope", [spec.scope, old.spec.scope]);
    keep("spec.names.kind", [spec.names.kind, old.spec.names.kind]);
  }
  keep("spec.group", [spec.group, old.spec.group]);
  keep("spec.names.plural", [spec.names.plural, old.spec.names.plural]);
  const names = new Set((spec.versions ?? []).map(({ name }) => name));
  (definition.status?.storedVersions ?? old.status?.storedVersions ?? []).forEach((version, index) => {
    if (names.has(version)) return;
    const detail = `missing from spec.versions; ${version} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${version} and removes ${version} from status.storedVersions`;
    causes.push(invalidValue(`status.storedVersions[${index}]`, version, detail));
  });
  return causes;
}
