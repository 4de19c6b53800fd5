import assert from "node:assert/strict";
import { test } from "node:test";
import type { Ingress, OwnerReference } from "@meridian/kube";
import { annotatedIngress } from "./annotated-ingress.ts";

const strategy = "k8gb.io/strategy";
const primary = "k8gb.io/primary-geotag";
const ttl = "k8gb.io/dns-ttl-seconds";
const exposed = "k8gb.io/exposed-ip-addresses";

function ingress(
  annotations: Readonly<Record<string, string>>,
  ownerReferences: readonly OwnerReference[] = [],
): Ingress {
  const metadata = { name: "app", namespace: "demo", uid: "i1", annotations, ownerReferences };
  return { apiVersion: "networking.k8s.io/v1", kind: "Ingress", metadata, spec: {} };
}

const ownedBy = (kind: string, apiVersion: string): readonly OwnerReference[] => [
  { apiVersion, kind, name: "app", uid: "g1", controller: true },
];

test("Annotated Ingress: the Gslb has the Ingress's name, refers to it and is owned by it", () => {
  const parsed = annotatedIngress(
    ingress({ [strategy]: "roundRobin", app: "x", "k8gb.io/exposed-hostnames": "lb.x" }),
  );
  assert.ok(parsed.result === "gslb");
  assert.deepEqual(parsed.gslb, {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: {
      name: "app",
      namespace: "demo",
      ownerReferences: [
        {
          apiVersion: "networking.k8s.io/v1",
          kind: "Ingress",
          name: "app",
          uid: "i1",
          controller: true,
          blockOwnerDeletion: true,
        },
      ],
    },
    spec: {
      resourceRef: { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "app" },
      strategy: { type: "roundRobin", dnsTtlSeconds: 30 },
    },
  });
});

test("Annotated Ingress: the primary, TTL and exposed addresses are copied", () => {
  const annotations = { [strategy]: "failover", [primary]: "eu", [ttl]: "5", [exposed]: "10.0.0.1,10.0.0.2" };
  const parsed = annotatedIngress(ingress(annotations));
  assert.ok(parsed.result === "gslb");
  assert.deepEqual(parsed.gslb.spec?.strategy, { type: "failover", dnsTtlSeconds: 5, primaryGeoTag: "eu" });
  assert.deepEqual(parsed.gslb.metadata.annotations, { [exposed]: "10.0.0.1,10.0.0.2" });
});

const others: readonly (readonly [name: string, ingress: Ingress, result: string])[] = [
  ["no Gslb is generated without the strategy annotation", ingress({ team: "shop" }), "nothing"],
  ["other annotations without it are reported", ingress({ [primary]: "eu" }), "ignored"],
  [
    "an Ingress owned by a Gslb is ignored",
    ingress({ [strategy]: "roundRobin" }, ownedBy("Gslb", "k8gb.io/v1beta1")),
    "nothing",
  ],
  [
    "an Ingress owned by a legacy Gslb is ignored",
    ingress({ [strategy]: "roundRobin" }, ownedBy("Gslb", "k8gb.absa.oss/v1beta1")),
    "nothing",
  ],
  [
    "an Ingress with another owner generates a Gslb",
    ingress({ [strategy]: "roundRobin" }, ownedBy("App", "example.org/v1")),
    "gslb",
  ],
  ["failover without primary is refused", ingress({ [strategy]: "failover" }), "refused"],
  [
    "failover with an empty primary is refused",
    ingress({ [strategy]: "failover", [primary]: "" }),
    "refused",
  ],
  ["a non-numeric TTL is refused", ingress({ [strategy]: "roundRobin", [ttl]: "5s" }), "refused"],
  ["a negative TTL is refused", ingress({ [strategy]: "roundRobin", [ttl]: "-1" }), "refused"],
  ["a fractional TTL is refused", ingress({ [strategy]: "roundRobin", [ttl]: "1.5" }), "refused"],
];

for (const [name, given, result] of others)
  test(`Annotated Ingress: ${name}`, () => {
    const parsed = annotatedIngress(given);
    assert.equal(parsed.result, result);
    if (parsed.result === "refused") assert.match(parsed.problem, /^annotation k8gb\.io\/.*for example/);
  });

test("all annotation errors are reported together", () => {
  const parsed = annotatedIngress(ingress({ [strategy]: "failover", [ttl]: "5s" }));
  assert.equal(parsed.result, "refused");
  if (parsed.result === "refused")
    assert.match(parsed.problem, /primary-geotag.*; .*dns-ttl-seconds is "5s"/);
});
