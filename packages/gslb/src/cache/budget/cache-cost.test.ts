import assert from "node:assert/strict";
import { test } from "node:test";
import { deletedGslb } from "../grace-record.ts";
import { cacheDemandOf, deletedDemandOf } from "./cache-cost.ts";

const bytesOf = (kind: string, fields: object) =>
  cacheDemandOf({ apiVersion: "v1", kind, metadata: {}, ...fields }, new Uint8Array(), kind).bytes;
const names = (length: number) => Array.from({ length }, (_, at) => `lb${at}.example.net`);

test("load balancer names count from the fifth to the last one that is resolved", () => {
  const ofIngress = (count: number) =>
    bytesOf("Ingress", {
      status: { loadBalancer: { ingress: names(count).map((hostname) => ({ hostname })) } },
    });
  assert.deepEqual([4, 5, 100, 101].map(ofIngress), [600, 2_600, 192_600, 192_600]);
  const ofGslb = (count: number) =>
    bytesOf("Gslb", { metadata: { annotations: { "k8gb.io/exposed-hostnames": names(count).join() } } });
  assert.deepEqual([4, 5].map(ofGslb), [13_800, 19_800]);
});

test("the ports of an EndpointSlice count from the ninth", () => {
  const ofSlice = (count: number) =>
    bytesOf("EndpointSlice", { ports: names(count).map((name) => ({ name })) });
  assert.deepEqual([8, 9].map(ofSlice), [600, 664]);
});

test("a numeric key counts as eight more values, unlike other digits", () => {
  const ofJson = (json: string) =>
    cacheDemandOf({ apiVersion: "v1", kind: "Route", metadata: {} }, Buffer.from(json), "Route").bytes;
  assert.deepEqual(['{"34":""}', '{"v4":"34"}', '{"a":"12:00"}'].map(ofJson), [744, 616, 616]);
});

test("a deleted Gslb has credit only for the hosts that it serves", () => {
  const identity = { namespace: "demo", name: "app", uid: "1", createdAt: "" };
  const gslb = deletedGslb({
    ...identity,
    annotations: {},
    spec: {},
    hosts: names(1_000),
    graceSeconds: 60,
    deletedAt: 0,
  });
  const creditOf = (hosts: number | undefined) => deletedDemandOf(gslb, hosts).served?.creditBytes ?? 0;
  assert.deepEqual([1, 0, undefined].map(creditOf), [18_000, 0, 0]);
});
