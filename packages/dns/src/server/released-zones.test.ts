import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { exchange, fixedRandom, question } from "../testdata/case-zone.ts";
import { GarbageCollector } from "../workers/garbage-collector.ts";
import { Zone } from "../zone/zone.ts";
import { Authority } from "./authority.ts";

function serveAndQuery(authority: Authority) {
  const soa = {
    mname: "ns.example",
    rname: "h.example",
    serial: 1,
    refresh: 1,
    retry: 1,
    expire: 1,
    minimum: 1,
    ttl: 1,
  };
  const zone = new Zone({ origin: "test", soa, nameServers: ["ns.example"], nameServerTtl: 1 });
  zone.replace(new Map([["a.test", [{ name: "a.test", type: "DNAME", ttl: 1, data: ["b.test"] }]]]));
  authority.setZone(zone);
  exchange(authority, question("x.a.test", "A"));
  return new WeakRef(zone.tree.view.memory);
}

test("the last response does not keep a removed zone in memory", async () => {
  const authority = new Authority({ random: fixedRandom });
  const memory = serveAndQuery(authority);
  authority.removeZone("test");
  await setImmediate();
  new GarbageCollector(0).collectIfDue();
  assert.deepEqual([memory.deref(), authority.zone("test")], [undefined, undefined]);
});
