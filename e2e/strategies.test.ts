import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { deploy, exposedAddress, setReady } from "./harness/application.ts";
import { eventually } from "../test/support/eventually.ts";
import { Fleet } from "../test/support/fleet.ts";

// Checks every strategy with dig at all three clusters, while Services become unhealthy, are deleted and return.

const eu = exposedAddress["eu"]!;
const us = exposedAddress["us"]!;
const za = exposedAddress["za"]!;
const all = ["eu", "us", "za"];
let fleet: Fleet;

before(async () => {
  fleet = await Fleet.start({ args: ["--ephemeral", "--no-examples"] });
});
after(async () => {
  await fleet.stop();
});

test("roundRobin returns all healthy clusters as Services become unhealthy, are deleted and return", async () => {
  const app = { name: "rr", strategy: "{ type: roundRobin, dnsTtlSeconds: 5 }" };
  const host = "rr.cloud.example.com";
  await deploy(fleet, app);
  await fleet.answers(host, [eu, us, za]);

  await setReady(fleet, "eu", { ...app, ready: false });
  await fleet.answers(host, [us, za]);

  await fleet.kubectl("us", ["-n", "e2e", "delete", "service,endpointslice", "--all", "--wait=false"]);
  await fleet.answers(host, [za]);
  const status = await eventually("us reports NotFound", async () => {
    const text = await fleet.kubectl("us", ["-n", "e2e", "get", "gslb", "rr", "-o", "json"]);
    const parsed = JSON.parse(text) as { status: { serviceHealth: Record<string, string> } };
    assert.equal(parsed.status.serviceHealth[host], "NotFound");
    return parsed.status;
  });
  assert.equal(status.serviceHealth[host], "NotFound");

  await setReady(fleet, "za", { ...app, ready: false });
  await fleet.answers(host, []);
  for (const cluster of all) {
    const answer = await fleet.dig(cluster, host);
    assert.equal(answer.status, "NOERROR", "a claimed host without target is NODATA, never NXDOMAIN");
    assert.match(answer.authority.join("\n"), /\sSOA\s/);
  }

  await setReady(fleet, "eu", { ...app, ready: true });
  await fleet.answers(host, [eu]);
  await deploy(fleet, app, ["us"]);
  await setReady(fleet, "za", { ...app, ready: true });
  await fleet.answers(host, [eu, us, za]);
});

test("failover returns only the primary, or the other clusters while the primary is down", async () => {
  const app = { name: "fo", strategy: "{ type: failover, primaryGeoTag: eu, dnsTtlSeconds: 5 }" };
  const host = "fo.cloud.example.com";
  await deploy(fleet, app);
  await fleet.answers(host, [eu]);
  await setReady(fleet, "eu", { ...app, ready: false });
  await fleet.answers(host, [us, za]);
  await setReady(fleet, "us", { ...app, ready: false });
  await fleet.answers(host, [za]);
  await setReady(fleet, "eu", { ...app, ready: true });
  await fleet.answers(host, [eu]);
});

test("clusters are selected in proportion to their weights, and never with weight 0", async () => {
  const app = {
    name: "weighted",
    strategy: "{ type: roundRobin, weight: { eu: 75, us: 25, za: 0 }, dnsTtlSeconds: 5 }",
  };
  const host = "weighted.cloud.example.com";
  await deploy(fleet, app);
  for (const cluster of all) {
    const labels = await eventually(`the DNSEndpoint at ${cluster} has all three weights`, async () => {
      const text = await fleet.kubectl(cluster, [
        "-n",
        "e2e",
        "get",
        "dnsendpoint",
        "weighted",
        "-o",
        "json",
      ]);
      const { spec } = JSON.parse(text) as {
        spec: { endpoints: { dnsName: string; labels?: Record<string, string> }[] };
      };
      const found = spec.endpoints.find((endpoint) => endpoint.dnsName === host)?.labels ?? {};
      assert.equal(Object.keys(found).length, 4);
      return found;
    });
    assert.deepEqual(labels, {
      strategy: "roundRobin",
      "weight-eu-0-75": eu,
      "weight-us-0-25": us,
      "weight-za-0-0": za,
    });
  }

  const seen = new Map<string, number>();
  for (let queryCount = 0; queryCount < 200; queryCount++) {
    const { addresses } = await fleet.dig(all[queryCount % 3]!, host);
    assert.equal(addresses.length, 1, "one group per answer");
    seen.set(addresses[0]!, (seen.get(addresses[0]!) ?? 0) + 1);
  }
  assert.equal(seen.get(za), undefined);
  // The expected count is 150. Three standard deviations of the binomial distribution are 18, and five are 31.
  assert.ok(Math.abs(seen.get(eu)! - 150) < 40, `eu was answered ${seen.get(eu)} of 200 times`);
});

const geoMap = (networks: string): string => `
apiVersion: v1
kind: Namespace
metadata: { name: k8gb }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: meridian-geo-map, namespace: k8gb }
data:
  geo.yaml: |
    networks: { 192.0.2.0/24: eu, 198.51.100.0/24: us, 203.0.113.0/24: za, ${networks} }
`;

test("geoip returns all clusters without a map, and the nearest one as the map is added and changed", async () => {
  const host = "geo.cloud.example.com";
  await deploy(fleet, { name: "geo", strategy: "{ type: geoip, dnsTtlSeconds: 5 }" });
  await fleet.answers(host, [eu, us, za]);
  const reasonOf = async (): Promise<string> =>
    fleet.kubectl("eu", [
      ...["-n", "e2e", "get", "gslb", "geo", "-o"],
      'jsonpath={.status.conditions[?(@.type=="GeoReady")].reason}',
    ]);
  await eventually("the Gslb reports missing geo data", async () =>
    assert.equal(await reasonOf(), "NoGeoData"),
  );

  const near = async (subnet: string, addresses: readonly string[], scope: number): Promise<void> => {
    for (const cluster of all) {
      await eventually(`${subnet} at ${cluster}`, async () => {
        const answer = await fleet.dig(cluster, host, { options: [`+subnet=${subnet}`] });
        assert.deepEqual(answer.addresses, addresses);
        assert.match(answer.raw, new RegExp(`CLIENT-SUBNET: ${subnet.replaceAll(".", "\\.")}/${scope}\\b`));
      });
    }
  };
  await fleet.apply(geoMap("10.1.0.0/16: eu, 10.2.0.0/16: [za, us]"));
  await near("10.1.7.0/24", [eu], 16);
  await near("10.2.7.0/24", [za], 16);
  await near("10.9.0.0/24", [eu, us, za], 13);
  await eventually("the Gslb reports GeoReady", async () => assert.equal(await reasonOf(), "GeoReady"));

  await setReady(fleet, "za", { name: "geo", ready: false });
  await near("10.2.7.0/24", [us], 16);
  await fleet.apply(geoMap("10.1.0.0/16: us"));
  await near("10.1.7.0/24", [us], 16);
  await fleet.apply(geoMap("10.1.0.0/99: us"));
  await eventually("the Gslb reports the invalid map", async () =>
    assert.equal(await reasonOf(), "MapUnusable"),
  );
  await near("10.1.7.0/24", [us], 16);
});

test("a cluster without the Gslb answers as the others do", async () => {
  const app = { name: "partial", strategy: "{ type: roundRobin, dnsTtlSeconds: 5 }" };
  await deploy(fleet, app, ["eu", "us"]);
  await fleet.answers("partial.cloud.example.com", [eu, us]);
});

test("a wildcard host publishes local targets under the literal label, and answers for any name below it", async () => {
  const app = {
    name: "wild",
    host: '"*.wild.cloud.example.com"',
    strategy: "{ type: roundRobin, dnsTtlSeconds: 5 }",
  };
  await deploy(fleet, app);
  await fleet.answers("anything.wild.cloud.example.com", [eu, us, za]);
  const own = await fleet.dig("eu", "localtargets-*.wild.cloud.example.com");
  assert.deepEqual(own.addresses, [eu]);
  const invented = await fleet.dig("eu", "localtargets-x.wild.cloud.example.com");
  assert.deepEqual(invented.addresses, [], "a localtargets name is never synthesised");
});
