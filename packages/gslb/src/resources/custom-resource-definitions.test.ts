import assert from "node:assert/strict";
import { test } from "node:test";
import {
  compileSchema,
  validateCustomResourceDefinition,
  type Json,
  type StructuralSchema,
} from "@meridian/kube";
import { customResourceDefinitions } from "./custom-resource-definitions.ts";

const schemaOf = (name: string): ReturnType<typeof compileSchema> => {
  const definition = customResourceDefinitions.find(({ metadata }) => metadata.name === name);
  return compileSchema(definition!.spec.versions[0]!.schema!.openAPIV3Schema!);
};

test("the CRDs are valid", () => {
  for (const definition of customResourceDefinitions)
    assert.deepEqual(validateCustomResourceDefinition(definition), [], definition.metadata.name);
});

test("the four CRDs have k8gb's names and printer columns", () => {
  const reported = customResourceDefinitions.map(({ metadata, spec }) => [
    metadata.name,
    spec.scope,
    (spec.names.shortNames ?? []).join(),
    (spec.versions[0]!.additionalPrinterColumns ?? []).map(({ name }) => name).join(),
  ]);
  assert.deepEqual(reported, [
    ["gslbs.k8gb.io", "Namespaced", "", "strategy,geoTag,hosts,Accepted,ResolvedRefs,answeredFrom,Healthy"],
    ["gslbs.k8gb.absa.oss", "Namespaced", "", "strategy,geoTag,hosts,Healthy"],
    ["zonedelegations.k8gb.io", "Cluster", "zd", "LoadBalancedZone,ParentZone,NegTTL"],
    ["dnsendpoints.externaldns.k8s.io", "Namespaced", "", ""],
  ]);
});

const strategy = { type: "roundRobin" };
const rule = {
  host: "a.x",
  http: {
    paths: [{ path: "/", pathType: "Prefix", backend: { service: { name: "s", port: { number: 80 } } } }],
  },
};
const zone = (loadBalancedZone: string): Json => ({
  spec: { loadBalancedZone, parentZone: "example.com", dnsZoneNegTTL: 30 },
});

const cases: readonly {
  readonly name: string;
  readonly kind: string;
  readonly object: Json;
  readonly valid: boolean;
}[] = [
  { name: "an object without spec", kind: "gslbs.k8gb.io", object: {}, valid: true },
  {
    name: "any strategy name, leaving validation to the operator",
    kind: "gslbs.k8gb.io",
    object: { spec: { strategy: { type: "Other", dnsTtlSeconds: -1 } } },
    valid: true,
  },
  { name: "a spec without strategy", kind: "gslbs.k8gb.io", object: { spec: {} }, valid: false },
  {
    name: "a strategy without type",
    kind: "gslbs.k8gb.io",
    object: { spec: { strategy: {} } },
    valid: false,
  },
  {
    name: "an invalid health policy",
    kind: "gslbs.k8gb.io",
    object: { spec: { strategy, serviceHealthPolicy: "Most" } },
    valid: false,
  },
  {
    name: "a non-numeric weight",
    kind: "gslbs.k8gb.io",
    object: { spec: { strategy: { type: "roundRobin", weight: { eu: "1" } } } },
    valid: false,
  },
  {
    name: "an embedded Ingress",
    kind: "gslbs.k8gb.io",
    object: { spec: { strategy, ingress: { rules: [rule] } } },
    valid: true,
  },
  {
    name: "a rule without http",
    kind: "gslbs.k8gb.io",
    object: { spec: { strategy, ingress: { rules: [{ host: "a.x" }] } } },
    valid: false,
  },
  {
    name: "a status without the required fields",
    kind: "gslbs.k8gb.io",
    object: { status: { geoTag: "eu" } },
    valid: false,
  },
  {
    name: "a zone in its parent",
    kind: "zonedelegations.k8gb.io",
    object: zone("cloud.example.com"),
    valid: true,
  },
  {
    name: "a zone that is its parent",
    kind: "zonedelegations.k8gb.io",
    object: zone("example.com"),
    valid: false,
  },
  {
    name: "a zone outside its parent",
    kind: "zonedelegations.k8gb.io",
    object: zone("mycloudexample.com"),
    valid: false,
  },
  {
    name: "a zone without negative TTL",
    kind: "zonedelegations.k8gb.io",
    object: { spec: { loadBalancedZone: "a.b", parentZone: "b" } },
    valid: false,
  },
];

for (const { name, kind, object, valid } of cases) {
  test(`${kind} ${valid ? "admits" : "refuses"} ${name}`, () => {
    assert.equal(schemaOf(kind).validate(object).length === 0, valid);
  });
}

test("serviceHealthPolicy defaults to Any, except in the legacy group, which lacks the field", () => {
  const defaulted = (kind: string): unknown => schemaOf(kind).applyDefaults({ spec: { strategy } });
  assert.deepEqual(defaulted("gslbs.k8gb.io"), { spec: { strategy, serviceHealthPolicy: "Any" } });
  assert.deepEqual(defaulted("gslbs.k8gb.absa.oss"), { spec: { strategy } });
});

test("every kind and field has a description for kubectl explain", () => {
  const undescribed = (schema: StructuralSchema, path: string): string[] =>
    Object.entries((schema.items ?? schema).properties ?? {}).flatMap(([name, field]) => [
      ...(field.description === undefined ? [path + name] : []),
      ...undescribed(field, `${path}${name}.`),
    ]);
  for (const { metadata, spec } of customResourceDefinitions) {
    const schema = spec.versions[0]!.schema!.openAPIV3Schema!;
    assert.ok(schema.description, metadata.name);
    assert.deepEqual(undescribed(schema, ""), ["metadata"], metadata.name);
  }
});
