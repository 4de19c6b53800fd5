import type { CustomResourceDefinition, PrinterColumn, ResourceType, StructuralSchema } from "@meridian/kube";
import { omitUndefined } from "./omit-undefined.ts";

/** k8gb's CRDs have this annotation, and tools compare it. */
const generatorAnnotation: Readonly<Record<string, string>> = {
  "controller-gen.kubebuilder.io/version": "v0.21.0",
};

export function text(description: string): StructuralSchema {
  return { type: "string", description };
}

export function texts(description: string): StructuralSchema {
  return { type: "array", description, items: { type: "string" } };
}

export function textMap(description: string): StructuralSchema {
  return { type: "object", description, additionalProperties: { type: "string" } };
}

/** The fields that every object has. The API server does not allow a description on `metadata`. */
const objectFields: Readonly<Record<string, StructuralSchema>> = {
  apiVersion: text("The API group and version of this object."),
  kind: text("The kind of this object."),
  metadata: { type: "object" },
};

export const observedGeneration: StructuralSchema = {
  type: "integer",
  format: "int64",
  description: "The metadata.generation that this status is based on.",
};

/** `status.conditions` as the API conventions describe them. */
export const conditionsSchema: StructuralSchema = {
  type: "array",
  description: "The current state of the object, with one condition per type.",
  items: {
    type: "object",
    required: ["lastTransitionTime", "message", "reason", "status", "type"],
    properties: {
      lastTransitionTime: { ...text("When the condition's status last changed."), format: "date-time" },
      message: { ...text("A human-readable explanation."), maxLength: 32768 },
      observedGeneration: { ...observedGeneration, minimum: 0 },
      reason: {
        ...text("A machine-readable cause, in CamelCase."),
        minLength: 1,
        maxLength: 1024,
        pattern: "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$",
      },
      status: { ...text("True, False or Unknown."), enum: ["True", "False", "Unknown"] },
      type: { ...text("The condition type, such as Accepted."), maxLength: 316 },
    },
  },
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": ["type"],
};

interface DefinitionParts {
  readonly description: string;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly shortNames?: readonly string[];
  readonly columns?: readonly PrinterColumn[];
  readonly spec: StructuralSchema;
  readonly status: StructuralSchema;
}

/** A CRD with one version and a status subresource. */
export function definitionOf(type: ResourceType, parts: DefinitionParts): CustomResourceDefinition {
  const { group, version, plural, kind, namespaced } = type;
  const { description, annotations = generatorAnnotation, shortNames, columns, spec, status } = parts;
  const names = { plural, singular: kind.toLowerCase(), kind, listKind: `${kind}List` };
  const properties = { ...objectFields, spec, status };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}`, annotations },
    spec: {
      group,
      scope: namespaced ? "Namespaced" : "Cluster",
      names: { ...names, ...omitUndefined({ shortNames }) },
      versions: [
        {
          name: version,
          served: true,
          storage: true,
          ...omitUndefined({ additionalPrinterColumns: columns }),
          subresources: { status: {} },
          schema: { openAPIV3Schema: { type: "object", description, properties } },
        },
      ],
    },
  };
}
