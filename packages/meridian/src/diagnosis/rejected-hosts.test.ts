import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType, readFleet, type DnsEndpoint, type Gslb } from "@meridian/gslb";
import { ingressType } from "@meridian/kube";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";

for (const [reason, host] of [
  ["HostConflict", `app.${zone}`],
  ["HostOutsideZones", "app.example.org"],
  ["HostInvalid", `localtargets-app.${zone}`],
])
  test(`${reason} is reported for the rejected host, and not for the Gslb's other one`, async () => {
    const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
    const { client } = fleet.clusters.get("eu")!;
    const defaultBackend = { service: { name: "main", port: { number: 80 } } };
    const body = { spec: { defaultBackend, rules: [{ host: `main.${zone}` }, { host }] } };
    await fleet.complete(
      client.patch(ingressType, { namespace: "demo", name: "main" }, { type: "merge", body }),
    );
    await fleet.pass(20_000);
    const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client }]));
    assert.deepEqual(view.fleet().problems.find((problem) => problem.reason === reason)?.hosts, [host]);
    const { problems, clusters } = await fleet.complete(view.host(`app.${zone}`));
    assert.equal(
      problems.some((problem) => problem.reason === reason),
      reason === "HostConflict",
    );
    const { warnings } = clusters.find(({ cluster }) => cluster === "eu")!.explanation!;
    assert.equal(
      warnings.filter((text) => text.includes(`${reason}: in Gslb demo/`)).length,
      reason === "HostConflict" ? 1 : 0,
    );
  });

test("the explanation of a host that an older DNSEndpoint hides claims no address of its Gslb", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
  const { client } = fleet.clusters.get("eu")!;
  const ref = { namespace: "demo", name: "app" };
  const { apiVersion, kind, spec } = await fleet.complete(client.get<Gslb>(gslbType, ref));
  await fleet.complete(client.delete(gslbType, ref));
  await fleet.complete(
    client.create<DnsEndpoint>(dnsEndpointType, {
      apiVersion: "externaldns.k8s.io/v1alpha1",
      kind: "DNSEndpoint",
      metadata: { ...ref, name: "static", labels: { "k8gb.io/dnstype": "local" } },
      spec: { endpoints: [{ dnsName: `app.${zone}`, recordType: "A", targets: ["192.0.2.99"] }] },
    }),
  );
  await fleet.pass(5_000);
  await fleet.complete(client.create<Gslb>(gslbType, { apiVersion, kind, metadata: ref, spec: spec! }));
  await fleet.pass(20_000);
  const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client }]));
  const { answer, reason } = await fleet.complete(view.host(`app.${zone}`));
  assert.equal(answer, `app.${zone} is not answered from its Gslb`);
  assert.match(reason, /older DNSEndpoint demo\/static/);
});

const openAlone = () => DrainTestFleet.open({ eu: "keyless" }, {}, { eu: { EDGE_DNS_SERVERS: "10.0.0.9" } });

async function explain(fleet: DrainTestFleet, host: string) {
  const sources = [...fleet.clusters].map(([name, { client }]) => ({ name, client }));
  const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, sources));
  return fleet.complete(view.host(`${host}.${zone}`));
}

test("a rejected host is explained by its Gslb's condition, even if that has no room to name it", async () => {
  const fleet = await openAlone();
  const { client } = fleet.clusters.get("eu")!;
  const defaultBackend = { service: { name: "main", port: { number: 80 } } };
  const labels = ["main", ...Array.from({ length: 20 }, (_, index) => `localtargets-${10 + index}`)];
  const body = { spec: { defaultBackend, rules: labels.map((label) => ({ host: `${label}.${zone}` })) } };
  await fleet.complete(
    client.patch(ingressType, { namespace: "demo", name: "main" }, { type: "merge", body }),
  );
  await fleet.pass(20_000);
  assert.match(
    (await explain(fleet, "localtargets-11")).reason,
    /^in Gslb demo\/main, host localtargets-11\S+ is invalid: (?!.*localtargets-12)/,
  );
  assert.equal(
    (await explain(fleet, "localtargets-29")).reason,
    "this host may be one of those that a Gslb rejects: demo/main (HostInvalid)",
  );
});

test("the DNSEndpoint of a deleted Gslb does not count as an answer", async () => {
  const fleet = await openAlone();
  const { client } = fleet.clusters.get("eu")!;
  const ref = { namespace: "demo", name: "app" };
  const body = { metadata: { finalizers: ["example.com/keep"] } };
  await fleet.complete(client.patch(dnsEndpointType, ref, { type: "merge", body }));
  await fleet.complete(client.delete(gslbType, ref));
  await fleet.pass(20_000);
  await fleet.complete(client.get(dnsEndpointType, ref));
  assert.deepEqual(
    [fleet.answer("eu", "app"), (await explain(fleet, "app")).answer],
    ["", `app.${zone} is no longer served`],
  );
});
