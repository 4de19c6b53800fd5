import {
  type CustomResourceDefinition,
  defaultCustomResourceDefinition,
  notSupported,
  type StatusCause,
  validateCustomResourceDefinition,
} from "@meridian/kube";
import { type ApiObject, asObject, type ResourceDefinition } from "../definition.ts";
import { builtIn } from "./built-in.ts";
import { textColumn } from "./cells.ts";
import { choice, conditions, flag, integer, kind, list, object, open, text } from "./schema-nodes.ts";

/** Blocks the deletion of a CRD until its custom resources are gone. */
export const cleanupFinalizer = "customresourcecleanup.apiextensions.k8s.io";

const names = object(
  "Resource and kind names of the custom resource.",
  {
    plural: text("Plural name of the resource, used in URLs."),
    singular: text("Singular name of the resource. Defaults to the lowercase kind."),
    shortNames: list("Short names for the resource, as used with kubectl.", text("Short name.")),
    kind: text("Kind of the resource, in CamelCase."),
    listKind: text("Kind of a list of the resource. Defaults to the kind followed by `List`."),
    categories: list("Categories that the resource belongs to, such as `all`.", text("Category.")),
  },
  ["plural", "kind"],
);

const version = object(
  "An API version of the custom resource.",
  {
    name: text("Name of the version, such as `v1beta1`."),
    served: flag("Whether the API serves this version."),
    storage: flag("Whether objects are stored in this version. Must be true for exactly one version."),
    deprecated: flag("Whether requests for this version return a deprecation warning."),
    deprecationWarning: text("Overrides the default deprecation warning.", { nullable: true }),
    schema: object("Schema used for validation, pruning and defaulting.", {
      openAPIV3Schema: open("A structural OpenAPI v3 schema."),
    }),
    subresources: object("Subresources that this version serves.", {
      status: open("Enables the status subresource. Status can then only be written through it."),
      scale: object("Enables the scale subresource.", {
        specReplicasPath: text("JSON path of the desired replica count."),
        statusReplicasPath: text("JSON path of the observed replica count."),
        labelSelectorPath: text("JSON path of the serialized label selector."),
      }),
    }),
    additionalPrinterColumns: list(
      "Additional columns in table output, such as that of `kubectl get`.",
      object(
        "A table column.",
        {
          name: text("Name of the column."),
          type: text("Type of the column: integer, number, string, boolean or date."),
          format: text("OpenAPI format of the column."),
          description: text("Human-readable description of the column."),
          priority: integer("Columns with priority 0 are always shown; others only in wide output."),
          jsonPath: text("JSON path of the column's value."),
        },
        ["name", "type", "jsonPath"],
      ),
    ),
    selectableFields: list(
      "Fields that can be used in field selectors.",
      object("A selectable field.", { jsonPath: text("JSON path of the field.") }),
    ),
  },
  ["name", "served", "storage"],
);

/** CRDs (apiextensions.k8s.io/v1). */
export const customResourceDefinitions: ResourceDefinition = builtIn({
  group: "apiextensions.k8s.io",
  kind: "CustomResourceDefinition",
  shortNames: ["crd", "crds"],
  categories: ["api-extensions"],
  namespaced: false,
  status: true,
  schema: kind(
    "CustomResourceDefinition adds a custom resource to the API.",
    {
      spec: object(
        "Specification of the custom resource.",
        {
          group: text("API group of the custom resource."),
          names,
          scope: choice("Whether the resource is cluster-scoped or namespaced.", ["Cluster", "Namespaced"]),
          versions: list("API versions of the custom resource.", version),
          conversion: object("How objects are converted between versions.", {
            strategy: text("Conversion strategy. This server supports only None."),
            webhook: open("Conversion webhook settings. Not supported by this server."),
          }),
          preserveUnknownFields: flag("Must be false."),
        },
        ["group", "names", "scope", "versions"],
      ),
      status: object("Observed state of the CustomResourceDefinition.", {
        conditions: conditions(),
        acceptedNames: names,
        storedVersions: list("Versions in which objects may have been stored.", text("Version.")),
      }),
    },
    ["spec"],
  ),
  allColumns: [
    {
      name: "Name",
      type: "string",
      format: "name",
      description: "Name of the CustomResourceDefinition.",
      cell: ".metadata.name",
    },
    textColumn(
      "Created At",
      "Time at which the object was created.",
      (of) => of.metadata.creationTimestamp ?? "",
    ),
  ],
  rules: {
    tracksGeneration: true,
    allowsUnconditionalUpdate: false,
    complete: completeDefinition,
    validate: (definition, old) => [
      ...validateCustomResourceDefinition(
        asDefinition(definition),
        old === undefined ? undefined : asDefinition(old),
      ),
      ...conversionProblems(asDefinition(definition)),
    ],
  },
});

/** This server does not call webhooks, so reject webhook conversion rather than serve unconverted objects. */
function conversionProblems(definition: CustomResourceDefinition): readonly StatusCause[] {
  const strategy = definition.spec.conversion?.strategy;
  return strategy === "Webhook" ? [notSupported("spec.conversion.strategy", strategy, ["None"])] : [];
}

/** Casts an object to a CRD. It must have been validated, or be validated before its fields are relied on. */
export function asDefinition(object: ApiObject): CustomResourceDefinition {
  return object as unknown as CustomResourceDefinition;
}

function completeDefinition(object: ApiObject, old: ApiObject | undefined): ApiObject {
  if (!isWellFormed(object)) return object;
  const defaulted = asObject(defaultCustomResourceDefinition(asDefinition(object)));
  const storage = asDefinition(defaulted).spec.versions.find((of) => of.storage)?.name;
  const status = (defaulted["status"] ?? {}) as NonNullable<CustomResourceDefinition["status"]>;
  const stored = status.storedVersions ?? [];
  const storedVersions = storage === undefined || stored.includes(storage) ? stored : [...stored, storage];
  return {
    ...defaulted,
    ...(old === undefined && {
      metadata: {
        ...defaulted.metadata,
        finalizers: [...new Set([...(defaulted.metadata.finalizers ?? []), cleanupFinalizer])],
      },
    }),
    status: { ...status, storedVersions },
  };
}

/** Whether a CRD is complete enough for defaulting. If not, schema validation reports the missing fields. */
function isWellFormed(object: ApiObject): boolean {
  const { spec } = object as { readonly spec?: { readonly names?: unknown; readonly versions?: unknown } };
  return (
    typeof spec === "object" &&
    spec !== null &&
    typeof spec.names === "object" &&
    spec.names !== null &&
    Array.isArray(spec.versions) &&
    spec.versions.every((of) => typeof of === "object" && of !== null)
  );
}
