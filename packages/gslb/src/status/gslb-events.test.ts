import assert from "node:assert/strict";
import { test } from "node:test";
import type { Condition } from "@meridian/kube";
import type { GslbStatus } from "../resources/gslb.ts";
import { host, plan, server, type Given, planChanges } from "../testdata/gslb-plans.ts";
import { conditionEvents, clusterChangeEvents } from "./gslb-events.ts";

function status(
  ...conditions: readonly (readonly [string, Condition["status"], string, string])[]
): GslbStatus {
  return {
    geoTag: "eu",
    healthyRecords: {},
    serviceHealth: {},
    conditions: conditions.map(([type, state, reason, message]) => ({
      type,
      status: state,
      reason,
      message,
      lastTransitionTime: "2026-01-01T00:00:00Z",
    })),
  };
}

const fine = ["Accepted", "True", "Accepted", "fine"] as const;
const bad = ["Accepted", "False", "InvalidSpec", "spec.strategy.type is wrong"] as const;
const notesOf = (before: GslbStatus | undefined, after: GslbStatus): readonly string[] =>
  conditionEvents(before, after).map(({ type, reason, message }) => `${type} ${reason} ${message}`);

test("a new healthy Gslb gets no event", () => {
  assert.deepEqual(notesOf(undefined, status(fine)), []);
});

test("a condition that becomes bad gets one warning", () => {
  assert.deepEqual(notesOf(status(fine), status(bad)), ["Warning InvalidSpec spec.strategy.type is wrong"]);
  assert.deepEqual(notesOf(status(bad), status(bad)), []);
});

test("a condition that recovers gets an event", () => {
  assert.deepEqual(notesOf(status(bad), status(fine)), ["Normal Accepted Accepted is True again: fine"]);
});

test("reference problems keep the reasons that k8gb's users look for", () => {
  assert.deepEqual(
    notesOf(
      undefined,
      status(
        ["ResolvedRefs", "False", "NotFound", "gone"],
        ["ResolvedRefs", "False", "ExposedAddressesUnresolved", "blank"],
      ),
    ),
    [
      "Warning ReconcileError error resolving references (gone)",
      "Warning ExposedIPResolutionError getting load balancer exposed IPs (blank)",
    ],
  );
});

const failoverMessage = (given: Given): string =>
  clusterChangeEvents(planChanges(plan(), plan(given)))[0]?.message ?? "";

test("a failover event names the actual cause", () => {
  const { services } = server(host);
  assert.match(failoverMessage({ health: "unhealthy" }), /: eu \(this cluster\) has no healthy backend;/);
  assert.match(
    failoverMessage({ servers: [{ host, services, outage: "Gateway demo/edge is not programmed" }] }),
    /: eu \(this cluster\) is unhealthy because its Gateway, proxy or load balancer is unavailable;/,
  );
  assert.match(
    failoverMessage({ servers: [{ host, services: [], unverifiable: ["a bucket"] }] }),
    /is unhealthy because no backend is known to be healthy/,
  );
  assert.match(
    failoverMessage({
      reference: { kind: "failed", reason: "NotFound", message: "not found", gone: true },
      status: plan().status,
    }),
    /is unhealthy because the referenced object does not exist;/,
  );
});

test("a failover event does not claim that hidden records are answered", () => {
  const health = "unhealthy";
  assert.match(failoverMessage({ health }), / is answered from us instead of eu: /);
  const hidden = / would be answered from us instead of eu, but its records are not served /;
  assert.match(failoverMessage({ health, recordRefusals: [{ name: host, message: "hidden" }] }), hidden);
  const endpointProblem = { reason: "DNSEndpointNotOwned", message: "not owned" } as const;
  assert.match(failoverMessage({ health, endpointProblem }), hidden);
});
