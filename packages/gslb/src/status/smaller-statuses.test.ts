import assert from "node:assert/strict";
import { test } from "node:test";
import type { GslbStatus } from "../resources/gslb.ts";
import { smallerStatuses } from "./smaller-statuses.ts";

function statusOf(hostCount: number): GslbStatus {
  const hosts = Array.from({ length: hostCount }, (_, index) => `h${index}.cloud.example.com`);
  return {
    geoTag: "eu",
    hosts: hosts.join(", "),
    servers: hosts.map((host) => ({ host })),
    gateways: [{ name: "Gateway infra/edge", hosts }],
    healthyRecords: Object.fromEntries(hosts.map((host) => [host, ["192.0.2.1"]])),
    serviceHealth: Object.fromEntries(hosts.map((host) => [host, "Healthy"])),
  };
}

test("the smallest status lists the stored hosts, and leaves room for longer conditions", () => {
  const stored = statusOf(1_000);
  const smallest = [...smallerStatuses(statusOf(2_000), stored)].at(-1)!;
  assert.deepEqual({ ...smallest, hosts: stored.hosts }, stored);
  assert.ok(JSON.stringify(smallest).length < JSON.stringify(stored).length - 20_000);
});
