import assert from "node:assert/strict";
import { test } from "node:test";
import { formatTime, type ConfigMap } from "@meridian/kube";
import { failbackConfigMap, localFailbacks } from "./failback-object.ts";

const now = Date.parse("2030-01-31T18:00:00Z");

function stored(uid: string, data: Record<string, string>, ageMs = 0): ConfigMap {
  const object = failbackConfigMap({}, "k8gb");
  const creationTimestamp = formatTime(now - ageMs);
  return { ...object, metadata: { ...object.metadata, name: uid, uid, creationTimestamp }, data };
}

function idOf(object: ConfigMap): string {
  const [local] = localFailbacks([object], now);
  assert.equal(local?.state, "active");
  return local.request.id;
}

test("a request's id changes with its object and hosts, but not with their spelling or the reason", () => {
  const id = idOf(stored("a", { hosts: "a.x.com,b.x.com" }));
  assert.match(id, /^[0-9a-f]{16}$/);
  assert.equal(idOf(stored("a", { Hosts: "B.x.com. a.x.com", reason: "resynced" })), id);
  assert.notEqual(idOf(stored("b", { hosts: "a.x.com,b.x.com" })), id);
  assert.notEqual(idOf(stored("a", {})), id);
});

test("an invalid field is named, and never widens the request", () => {
  const long = Array.from({ length: 100 }, (_, index) => `h${index}.${"a".repeat(60)}.cloud.example.com`);
  for (const [field, value] of [
    ["host", "a.x.com"],
    ["hosts", " "],
    ["hosts", "https://a.x.com"],
    ["hosts", long.join()],
  ] as const) {
    const [local] = localFailbacks([stored("a", { [field]: value })], now);
    assert.equal(local?.state, "refused");
    assert.match(local.problem, new RegExp(`^data.${field} .*; `));
  }
});

test("the newest requests get the space in the report, and one expires after 24 hours", () => {
  const hosts = Array.from({ length: 100 }, (_, index) => `host${index}.cloud.example.com`).join();
  const objects = [86_400_000, 86_399_000, 2000, 1000].map((age) => stored(`r${age}`, { hosts }, age));
  assert.deepEqual(
    localFailbacks([...objects, { ...objects[3]!, metadata: {} }], now).map(({ object, state }) => [
      object.metadata.name,
      state,
    ]),
    [
      ["r1000", "active"],
      ["r2000", "active"],
      ["r86399000", "refused"],
      ["r86400000", "expired"],
    ],
  );
});
