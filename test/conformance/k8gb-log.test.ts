import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { dnsEndpointType, gslbType, zoneDelegationType } from "@meridian/gslb";

import { ingressType } from "@meridian/kube";
import { ingressRules, ClusterFixture, zone } from "./cluster-fixture.ts";

// Checks that a complete cluster logs the phrases that k8gb users search for.

const toIngress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };
let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open({ MERIDIAN_DNS_ADDRESSES: "", EXTDNS_ENABLED: "true" });
});
after(() => fixture.close());

/** Returns the lines logged during an action, as `level message`. */
async function logOf(action: () => Promise<unknown>): Promise<readonly string[]> {
  const before = fixture.logged.length;
  await action();
  await fixture.settle(10_000);
  return fixture.logged.slice(before).map(({ level, message }) => `${level} ${message}`);
}

const cases: readonly {
  readonly name: string;
  readonly action: () => Promise<unknown>;
  readonly expected: readonly string[];
}[] = [
  {
    name: "a labelled Ingress provides the DNS server's address",
    action: async () => {
      const labels = { "k8gb.io/ip-source": "true" };
      await fixture.ingress("dns", { "dns.example.org": "dns" }, { labels });
    },
    expected: [
      "info available IPs",
      "debug Reconciling ZoneDelegation",
      "debug Calling DNS provider",
      "debug Finished Reconciling zone delegation",
    ],
  },
  {
    name: "a new address of that Ingress, immediately",
    action: async () => {
      await fixture.settle(60_000);
      await fixture.patchStatus(ingressType, "dns", { loadBalancer: { ingress: [{ ip: "192.0.2.77" }] } });
      await fixture.settle(1_000);
      const delegation = await fixture.simulation.complete(
        fixture.cluster.client.get(dnsEndpointType, {
          namespace: "k8gb",
          name: "k8gb-ns-extdns-cloud-example-com",
        }),
      );
      assert.match(JSON.stringify(delegation), /192\.0\.2\.77/);
    },
    expected: ["info available IPs", "debug Calling DNS provider"],
  },
  {
    name: "a Gslb with an embedded Ingress",
    action: async () => {
      await fixture.serve("embedded");
      const ingress = { rules: ingressRules({ [`embedded.${zone}`]: "embedded" }) };
      await fixture.create(gslbType, "embedded", { spec: { strategy: { type: "roundRobin" }, ingress } });
    },
    expected: [
      "debug Resolved strategy",
      "info Creating a new Ingress",
      "info Creating a new DNSEndpoint",
      "info Final target list",
    ],
  },
  {
    name: "a Gslb with no host in any zone",
    action: async () => {
      await fixture.ingress("foreign", { "foreign.example.org": "embedded" });
      await fixture.gslb("foreign", { ...toIngress, name: "foreign" });
    },
    expected: ["info Skipping reconciliation: ZoneDelegation is not present or Status is empty"],
  },
  {
    name: "an unresolvable hostname, once",
    action: async () => {
      await fixture.ingress("named", { [`named.${zone}`]: "embedded" });
      const annotations = { "k8gb.io/exposed-hostnames": "lb.example.net" };
      await fixture.gslb("named", { ...toIngress, name: "named" }, { annotations });
    },
    expected: ["warn Dig error"],
  },
  {
    name: "a ZoneDelegation that is removed from its parent zone",
    action: async () => {
      const spec = { loadBalancedZone: "other.example.com", parentZone: "example.com", dnsZoneNegTTL: 30 };
      await fixture.create(zoneDelegationType, "other", { spec: { ...spec, doFinalize: true } });
      await fixture.settle(10_000);
      await fixture.remove(zoneDelegationType, "other");
    },
    expected: ["info Removing delegated zone from edge DNS"],
  },
];

test("startup logs the configured zones, and that the DNS server's address is unknown", async () => {
  await fixture.settle(10_000);
  const lines = fixture.logged.map(({ message }) => message);
  assert.ok(lines.includes("ZoneDelegation saved"));
  assert.ok(lines.includes("Waiting for IPs to be assigned"));
});

for (const { name, action, expected } of cases)
  test(name, async () => {
    const lines = await logOf(action);
    for (const line of expected) assert.ok(lines.includes(line), `${line}\n${lines.join("\n")}`);
  });

test("a lasting failure is logged once, and an idle cluster logs nothing", async () => {
  await fixture.settle(600_000);
  const lines = await logOf(() => fixture.settle(3_600_000));
  assert.deepEqual(
    lines.filter((line) => !line.startsWith("debug")),
    [],
  );
});
