import assert from "node:assert/strict";
import { test } from "node:test";
import { builtInKinds } from "./index.ts";

test("every kind parses, and every resource has a kind", () => {
  for (const { message } of builtInKinds.kinds)
    assert.ok(builtInKinds.message(message).properties.has("metadata"), message);
  for (const { apiVersion, kind } of builtInKinds.resources)
    assert.deepEqual(builtInKinds.ofKind(apiVersion, kind)?.typeMeta, { apiVersion, kind });
  assert.equal(builtInKinds.ofKind("example.com/v1", "Widget"), undefined);
  assert.throws(() => builtInKinds.message("core/v1.Po"), RangeError);
});

test("a field has its number, type, and list and patch keys", () => {
  const ports = builtInKinds.message("core/v1.Container").properties.get("ports");
  assert.deepEqual(
    [ports?.number, ports?.shape, ports?.listType, ports?.listMapKeys, ports?.patchMergeKey],
    [6, "list", "map", ["containerPort", "protocol"], "containerPort"],
  );
  assert.equal(ports?.type, builtInKinds.message("core/v1.ContainerPort"));
});

test("the properties of a message include those of its inline fields", () => {
  const probe = builtInKinds.message("core/v1.Probe");
  assert.ok(probe.properties.has("httpGet"));
  assert.ok(!probe.fields.some(({ name }) => name === "httpGet"));
});

test("enum values may contain spaces", () => {
  const usages = builtInKinds
    .message("certificates/v1.CertificateSigningRequestSpec")
    .properties.get("usages");
  assert.ok(usages?.enum?.includes("client auth"));
});
