import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import { allocateCache, isBeforeCutoff } from "./allocate-cache.ts";
import { cacheDemandOf } from "./cache-cost.ts";

/** The names that are cached if there is room for four of eight objects, created in this order. */
function cached(gslbStatus: object | undefined) {
  const demands = ["g1", "g2", "g3", "g4", "i1", "i2", "i3", "g5"].map((name, second) => {
    const metadata = { namespace: "demo", name, creationTimestamp: `2026-01-01T00:00:0${second}Z` };
    const object = { apiVersion: "v1", kind: "", metadata, status: gslbStatus } as KubeObject;
    const kind = name.startsWith("g") ? "Gslb" : "Ingress";
    return { ...cacheDemandOf(object, new Uint8Array(), kind), bytes: 10 };
  });
  const namespaces = new Map([["demo", { demands, bytes: 80, creditBytes: 0 }]]);
  const cutoff = allocateCache(namespaces, { limitBytes: 40, used: new Set() }).get("demo")!;
  return demands.filter((demand) => isBeforeCutoff(demand, cutoff)).map(({ key }) => key.slice(5));
}

test("Gslbs whose status lists no hosts leave half of the room to newer objects", () => {
  assert.deepEqual(cached({ servers: [] }), ["g1", "g2", "i1", "i2"]);
});

test("newer objects do not displace Gslbs without a status, which may be answered already", () => {
  assert.deepEqual(cached(undefined), ["g1", "g2", "g3", "g4"]);
});
