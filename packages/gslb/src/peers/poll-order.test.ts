import assert from "node:assert/strict";
import { test } from "node:test";
import { pollOrder } from "./poll-order.ts";

test("small namespaces alternate with the hosts that have waited longest", () => {
  const hosts = ["a1", "a2", "a3", "a4", "a5", "a6", "b1", "c1", "d1"];
  assert.equal(pollOrder(hosts, (host) => host[0]!).join(" "), "a1 a2 b1 a3 c1 a4 d1 a5 a6");
});
