import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError, type RequestSubject } from "@meridian/controller";
import type { Status } from "@meridian/kube";
import { MissingPermissions } from "./missing-permissions.ts";

function tracker() {
  const time = { ms: 0 };
  const logged: unknown[] = [];
  const permissions = new MissingPermissions({
    clock: { monotonicMs: () => time.ms },
    log: { error: (_message, fields) => void logged.push(fields?.["permission"]) },
  });
  const fail = (subject: RequestSubject, message = "", code = 403) =>
    permissions.observe(
      subject,
      new ApiError({ subject, reason: "", message, status: { code, message } as Status }),
    );
  return { time, logged, permissions, fail };
}

test("a permission is logged once, and listed until the request is authorized or no longer made", () => {
  const { time, logged, permissions, fail } = tracker();
  const get = { verb: "get", resource: "configmaps", namespace: "k8gb", name: "a" };
  fail(get);
  fail(get);
  fail({ verb: "list", resource: "nodes" });
  permissions.observe({ ...get, name: "b" });
  fail(get, "", 503);
  assert.deepEqual(logged, ["get configmaps", "list nodes"]);
  assert.deepEqual(permissions.list(), logged);
  fail(get, "", 404);
  assert.deepEqual(permissions.list(), ["list nodes"]);
  time.ms += 91_000;
  assert.deepEqual(permissions.list(), []);
});

for (const [verb, message, expected] of [
  ["apply", 'User "u" cannot patch resource "gslbs" in API group "k8gb.io"', ["patch gslbs.k8gb.io"]],
  ["apply", "cannot set blockOwnerDeletion if an ownerReference refers to", ["update ingresses/finalizers"]],
  ["update", "cannot set an ownerRef on a resource you can't delete", ["delete gslbs.k8gb.io"]],
  ["create", "exceeded quota: objects", []],
] as const)
  test(`a 403 is attributed by its message: ${message}`, () => {
    const { permissions, fail } = tracker();
    fail({ verb, resource: "gslbs.k8gb.io" }, message);
    assert.deepEqual(permissions.list(), expected);
  });
