import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError, withDesired, type KubeClient } from "@meridian/controller";
import { Simulation } from "@meridian/runtime/sim";
import { recordDecisions } from "../decide/record-decisions.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import { now, plan, type Given } from "../testdata/gslb-plans.ts";
import { parseDecisions, withoutDecisions } from "./decision-annotation.ts";
import { EndpointClient } from "./endpoint-client.ts";

function reject(object: DnsEndpoint): DnsEndpoint {
  if (withoutDecisions(object) === object) return object;
  const status = {
    apiVersion: "v1",
    kind: "Status",
    metadata: {},
    status: "Failure",
    code: 422,
    reason: "Invalid",
  } as const;
  throw new ApiError({
    subject: { verb: "update", resource: "dnsendpoints" },
    reason: "Invalid",
    message: "too long",
    status,
  });
}

for (const [name, refuse] of Object.entries({ rejected: reject, stripped: withoutDecisions }))
  test(`a ${name} annotation does not block the records, and is retried only when they change`, async () => {
    let admit = refuse;
    let current: DnsEndpoint | undefined;
    let requests = 0;
    const store = async (_type: unknown, object: DnsEndpoint): Promise<DnsEndpoint> => {
      requests += 1;
      return (current = admit(object));
    };
    const client = new EndpointClient(
      { create: store, update: store } as unknown as KubeClient,
      new Simulation({ seed: 1 }).node({ name: "operator", addresses: [] }).runtime,
    );
    const write = async (given: Given): Promise<void> => {
      const planned = plan(given);
      const spec = { endpoints: planned.records! };
      const desired = {
        apiVersion: "externaldns.k8s.io/v1alpha1",
        kind: "DNSEndpoint",
        metadata: { name: "app" },
        spec,
      };
      const decisions = recordDecisions({ plan: planned, exposed: { source: "test" }, at: now + requests });
      const mutate = (stored: DnsEndpoint): DnsEndpoint => withDesired(stored, desired);
      await client.write({ desired, mutate, current, decisions, signal: new AbortController().signal });
      assert.deepEqual(current?.spec, spec);
    };

    await write({});
    const before = requests;
    await write({});
    assert.equal(requests, before);
    admit = (object) => object;
    await write({ health: "unhealthy" });
    assert.equal(parseDecisions(current!).length, 1);
  });
