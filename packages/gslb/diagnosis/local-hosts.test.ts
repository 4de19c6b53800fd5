import assert from "node:assert/strict";
import { test } from "node:test";
import type { Gslb } from "../src/resources/gslb.ts";
import { desiredEndpoint } from "../src/status/desired-dns-endpoint.ts";
import { plan } from "../src/testdata/gslb-plans.ts";
import { localHosts } from "./local-hosts.ts";

for (const [health, verdict] of [
  ["healthy", "Healthy"],
  ["unhealthy", "Unhealthy"],
] as const)
  test(`${health}: a host that an incomplete status omits still belongs to its Gslb`, () => {
    const { status, records = [] } = plan({ health, writes: { isStatusTooLarge: true } });
    const gslb: Gslb = {
      apiVersion: "k8gb.io/v1beta1",
      kind: "Gslb",
      metadata: { namespace: "demo", name: "app", uid: "1" },
      status: { ...status, servers: [], serviceHealth: {}, healthyRecords: {} },
    };
    const { hosts } = localHosts(gslb, desiredEndpoint(gslb, records), true);
    assert.deepEqual(
      hosts.map((host) => [host.gslb?.name, host.health]),
      [["app", verdict]],
    );
  });
