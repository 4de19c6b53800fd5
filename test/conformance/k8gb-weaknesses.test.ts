import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gslbType, zoneDelegationType } from "@meridian/gslb";
import { ingressType, serviceType } from "@meridian/kube";
import { assertServed, ingressRules, ClusterFixture, zone } from "./cluster-fixture.ts";

// Covers the k8gb bugs that no other file here does. The cluster is configured with a GeoIP database and without
// periodic reconciliation.

const address = "192.0.2.1";
const databasePath = "/geoip.mmdb";
const toIngress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };
const hostOf = (name: string): string => `${name}.${zone}`;

let fixture: ClusterFixture;
/** The contents of the database file, or `undefined` if the file is missing. */
let database: string | undefined;
let reads = 0;

before(async () => {
  const openFile = (path: string) => ({
    path,
    stamp: async () => (path === databasePath ? database : undefined),
    read: async () => {
      reads += 1;
      return new TextEncoder().encode(database);
    },
  });
  const settings = { MERIDIAN_GEOIP_DATABASE: databasePath, RECONCILE_REQUEUE_SECONDS: "0" };
  fixture = await ClusterFixture.open(settings, { openFile });
});
after(() => fixture.close());

/** Creates a ready Service, an Ingress with the same name and one host, and a Gslb that refers to it. */
async function app(
  name: string,
  strategy: object = { type: "roundRobin" },
  host: string = hostOf(name),
): Promise<void> {
  await fixture.serve(name);
  await fixture.ingress(name, { [host]: name });
  await fixture.gslb(name, { ...toIngress, name }, { spec: { strategy } });
  await fixture.settle();
}

test("a missing or corrupt GeoIP database is reported, and hosts are still served", async () => {
  await app("near", { type: "geoip" });
  await app("other");
  assert.equal(await fixture.condition("near", "GeoReady"), "False DatabaseMissing");
  const bothServed = async (): Promise<void> => {
    for (const name of ["near", "other"]) await assertServed(fixture, name, address);
  };
  await bothServed();
  database = "this is no database";
  await fixture.settle(60_000);
  assert.equal(await fixture.condition("near", "GeoReady"), "False DatabaseUnusable");
  await bothServed();
});

test("no query reads a file or writes a log line", async () => {
  await app("asked", { type: "geoip" });
  await fixture.settle(60_000);
  const before = [reads, fixture.logged.length];
  for (const host of ["asked", "localtargets-asked", "nobody"].map(hostOf))
    for (const type of ["A", "AAAA", "TXT", "ANY"])
      for (let count = 0; count < 20; count += 1) await fixture.dig(host, type);
  assert.deepEqual([reads, fixture.logged.length], before);
});

test("a host that only resembles the zone's name is reported, and a host in a nested zone belongs to that zone", async () => {
  await fixture.create(zoneDelegationType, "inner", {
    spec: { loadBalancedZone: `inner.${zone}`, parentZone: zone, dnsZoneNegTTL: 77 },
  });
  await fixture.settle(10_000);
  for (const [name, host] of [
    ["evil", `app.${zone}.evil.org`],
    ["lookalike", `my${zone}`],
  ] as const) {
    await app(name, undefined, host);
    assert.equal(await fixture.condition(name, "Accepted"), "False HostOutsideZones");
    assert.equal(await fixture.endpoint(name), undefined);
  }
  await app("deep", undefined, `deep.inner.${zone}`);
  assert.equal(await fixture.condition("deep", "Accepted"), "True Accepted");
  assert.equal(await fixture.dig(`deep.inner.${zone}`), `data ${address}`);
  assert.match(await fixture.dig(`inner.${zone}`, "SOA"), / 77$/, "the inner zone answers");
});

test("changes to a Gslb's dependencies apply immediately, without periodic reconciliation", async () => {
  await app("followed", undefined, "followed.late.example.com");
  const becomes = async (expected: string, change: () => Promise<unknown>): Promise<void> => {
    await change();
    await fixture.settle(1000);
    assert.equal(await fixture.dig("followed.late.example.com"), expected);
  };
  const annotate = (value: string | null) => (): Promise<void> =>
    fixture.patch(gslbType, "followed", {
      metadata: { annotations: { "k8gb.io/exposed-ip-addresses": value } },
    });
  const spec = { loadBalancedZone: "late.example.com", parentZone: "example.com", dnsZoneNegTTL: 30 };
  await becomes(`data ${address}`, () => fixture.create(zoneDelegationType, "late", { spec }));
  await becomes("data 192.0.2.9", () =>
    fixture.patchStatus(ingressType, "followed", { loadBalancer: { ingress: [{ ip: "192.0.2.9" }] } }),
  );
  await becomes("data 192.0.2.10", annotate("192.0.2.10"));
  await becomes("data 192.0.2.9", annotate(null));
  await becomes("nodata", () => fixture.remove(serviceType, "followed"));
  await becomes("data 192.0.2.9", () =>
    fixture.create(serviceType, "followed", { spec: { ports: [{ name: "http", port: 80 }] } }),
  );
  await becomes("nodata", () => fixture.remove(ingressType, "followed"));
});

test("failover without a primary is served as in k8gb, and the Gslb reports it", async () => {
  await app("headless", { type: "failover" });
  await assertServed(fixture, "headless", address);
  assert.equal(await fixture.condition("headless", "Accepted"), "True AcceptedWithWarnings");
  assert.ok(
    (await fixture.events("headless")).some((event) =>
      /^Gslb AcceptedWithWarnings: .*primaryGeoTag is not set/.test(event),
    ),
  );
});

test("References: a reference takes precedence over an embedded Ingress, which is not created", async () => {
  await fixture.serve("both");
  await fixture.ingress("both-there", { [hostOf("both")]: "both" });
  const ingress = { rules: ingressRules({ [hostOf("both-embedded")]: "both" }) };
  await fixture.create(gslbType, "both", {
    spec: { strategy: { type: "roundRobin" }, resourceRef: { ...toIngress, name: "both-there" }, ingress },
  });
  await fixture.settle();
  await assertServed(fixture, "both", address);
  assert.equal(await fixture.find(ingressType, "both"), undefined);
  assert.equal(await fixture.dig(hostOf("both-embedded")), "nxdomain");
});

test("Zone filter: hosts in any zone are served, and the others are reported", async () => {
  await fixture.serve("filtered");
  const hosts = [hostOf("filtered"), `filtered.inner.${zone}`, "filtered.example.org"];
  await fixture.ingress("filtered", Object.fromEntries(hosts.map((host) => [host, "filtered"])));
  await fixture.gslb("filtered", { ...toIngress, name: "filtered" });
  await fixture.settle();
  assert.deepEqual(Object.keys((await fixture.status("filtered"))?.serviceHealth ?? {}), hosts.slice(0, 2));
  for (const host of hosts.slice(0, 2)) assert.equal(await fixture.dig(host), `data ${address}`);
  assert.equal(await fixture.condition("filtered", "Accepted"), "False HostOutsideZones");
});
