import assert from "node:assert/strict";
import { test } from "node:test";
import { validateCustomResourceDefinition } from "../custom-resource-definition-validation.ts";
import type { CustomResourceDefinition } from "../kinds/custom-resource-definition.ts";
import { compileSchema } from "./compile-schema.ts";
import type { StructuralSchema } from "./structural-schema.ts";

const object = (count: number, field: (index: number) => StructuralSchema): StructuralSchema => ({
  type: "object",
  properties: Object.fromEntries(Array.from({ length: count }, (_, index) => [`a${index}`, field(index)])),
});
const text: StructuralSchema = { type: "string", maxLength: 1 };
const ruled = (schema: StructuralSchema, rule: string): StructuralSchema => ({
  ...schema,
  "x-kubernetes-validations": [{ rule }],
});
const large = (index: number): string => `${index}${"[a-z]{1000}".repeat(9)}`;

function crd(...schemas: StructuralSchema[]): CustomResourceDefinition {
  const versions = schemas.map((openAPIV3Schema, index) => ({
    name: `v${index + 1}`,
    served: true,
    storage: index === 0,
    schema: { openAPIV3Schema },
  }));
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: "xs.example.com" },
    spec: {
      group: "example.com",
      scope: "Cluster",
      names: { plural: "xs", singular: "x", kind: "X", listKind: "XList" },
      versions,
    },
  };
}

const errors = (definition: CustomResourceDefinition, old?: CustomResourceDefinition): string =>
  validateCustomResourceDefinition(definition, old)
    .map(({ field, message }) => `${field}: ${message}`)
    .join("\n");

test("the distinct patterns of a CRD have a total size, including those in branches and rules", () => {
  assert.equal(errors(crd(object(50, () => ({ ...text, pattern: large(0) })))), "");
  for (const field of [
    (index: number) => ({ ...text, pattern: large(index) }),
    (index: number) => ({ ...text, not: { pattern: large(index) } }),
    (index: number) => ruled(text, `self.matches('${large(index).replaceAll("{", "\\x7b")}')`),
  ]) {
    assert.match(
      errors(crd(object(12, field))),
      /^\S+\[a10\]\S+: Forbidden: .* over 100000 instructions; use/,
    );
  }
});

test("the rules of all versions have a total length", () => {
  const schema = object(2, () => ruled(text, `self != '${"x".repeat(60_000)}'`));
  assert.equal(errors(crd(schema)), "");
  assert.match(
    errors(crd(schema, schema), crd(schema)),
    /^spec.versions\[1\]\S+\.rule: .* over 200000 characters/,
  );
});

test("the types that rules declare have a total size", () => {
  const small = object(1, () => text);
  assert.match(errors(crd(object(500, () => ruled(small, "true")))), /too many type declarations/);
  assert.match(
    errors(
      crd(
        ruled(
          object(7_000, () => small),
          "true",
        ),
      ),
    ),
    /too many type declarations/,
  );
});

test("the defaults of a schema share one cost budget", () => {
  const field = {
    ...ruled({ type: "string", maxLength: 150_000 }, "!self.matches('0{1000}')"),
    default: "a".repeat(150_000),
  };
  assert.equal(errors(crd(object(1, () => field))), "");
  assert.match(errors(crd(object(5, () => field))), /running out of cost budget/);
});

test("a stored schema over the totals stays valid and usable", () => {
  const schema = object(25, (index) => ({ type: "string", pattern: `^b$|${large(index)}` }));
  assert.equal(errors(crd(schema), crd(schema)), "");
  const { validate } = compileSchema(schema);
  assert.deepEqual(
    validate({ a0: "b", a24: "c" }).map(({ field }) => field),
    ["a24"],
  );
});
