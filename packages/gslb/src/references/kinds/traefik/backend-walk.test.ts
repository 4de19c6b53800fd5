import assert from "node:assert/strict";
import { test } from "node:test";
import type { Service } from "@meridian/kube";
import { fakeSource } from "../../../testdata/fake-source.ts";
import { object, referTo, serversText } from "../../../testdata/routing-objects.ts";
import { resolveReference } from "../../resolve-reference.ts";

test("a missing Service with weight 0 breaks its rule, and one that the cache budget omits does not", () => {
  const services = [{ name: "live" }, { name: "standby", weight: 0 }];
  const spec = { routes: [{ match: "Host(`a.x`)", services }] };
  const route = object("traefik.io/v1alpha1", "IngressRoute", { name: "app", spec });
  const source = fakeSource([route, object("v1", "Service", { name: "live" })]);
  const backendsWith = (omitted: Service | undefined) =>
    serversText(resolveReference(referTo(route), { ...source, omittedService: () => omitted }).outcome);
  assert.equal(backendsWith(undefined), "a.x=demo/standby");
  assert.equal(
    backendsWith({ apiVersion: "v1", kind: "Service", metadata: { name: "standby" } }),
    "a.x=demo/live",
  );
});
