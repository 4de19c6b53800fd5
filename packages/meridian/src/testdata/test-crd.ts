import type { CustomResourceDefinition, StructuralSchema } from "@meridian/kube";

/** A namespaced CRD in example.com with one version. */
export function testCrd(
  kind = "Widget",
  spec: StructuralSchema = { type: "object", properties: { size: { type: "integer" } } },
): CustomResourceDefinition {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: "object", properties: { spec } } } as const;
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.example.com` },
    spec: {
      group: "example.com",
      names: { kind, plural },
      scope: "Namespaced",
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}
