import assert from "node:assert/strict";
import { test } from "node:test";
import { refusals } from "@meridian/controller/testing";
import { findCondition, ingressType, type KubeObject } from "@meridian/kube";
import type { Gslb, GslbStrategy } from "../resources/gslb.ts";
import { dnsEndpointType, gslbType } from "../resources/resource-types.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import { endpointSlice, service } from "../testdata/routing-objects.ts";
import { createGslbFixture, type GslbFixture } from "../testdata/gslb-fixture.ts";

/** A Gslb with an embedded Ingress for one host. */
function gslb(name: string, strategy: GslbStrategy): Gslb {
  return {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { namespace: "demo", name },
    spec: {
      strategy,
      ingress: {
        rules: [
          {
            host: `${name}.cloud.example.com`,
            http: {
              paths: [
                { path: "/", pathType: "Prefix", backend: { service: { name, port: { number: 80 } } } },
              ],
            },
          },
        ],
      },
    },
  };
}

const accepted = ({ truth }: GslbFixture, name: string): string => {
  const stored = truth.get<Gslb>(gslbType, { namespace: "demo", name });
  const condition = findCondition(stored?.status?.conditions, "Accepted");
  return `${condition?.status} ${condition?.message ?? ""}`;
};

test("an invalid Gslb reports its own error, and no spec is modified", async () => {
  const fixture = createGslbFixture();
  fixture.truth.put(gslb("good", { type: "roundRobin" }));
  fixture.truth.put(gslb("bad", { type: "Invalid" }));
  fixture.truth.put(gslb("worse", { type: "failover", primaryGeoTag: "eu", dnsTtlSeconds: -1 }));
  await fixture.start();
  assert.match(accepted(fixture, "good"), /^True/);
  assert.match(accepted(fixture, "bad"), /^False spec\.strategy\.type is "Invalid"/);
  assert.match(accepted(fixture, "worse"), /^False spec\.strategy\.dnsTtlSeconds is -1/);
  const good = fixture.truth.get<Gslb>(gslbType, { namespace: "demo", name: "good" });
  assert.deepEqual(good?.spec?.strategy, { type: "roundRobin" }, "no default is filled in");
  await fixture.close();
});

test("a corrected Gslb is reconciled immediately, however long it was invalid", async () => {
  const fixture = createGslbFixture();
  fixture.truth.put(gslb("bad", { type: "Invalid" }));
  await fixture.start();
  await fixture.clock.advance(3_600_000);
  fixture.takeReconciled();
  await fixture.clock.advance(60_000);
  assert.deepEqual(fixture.takeReconciled(), [], "an invalid Gslb is not retried");
  const stored = fixture.truth.get<Gslb>(gslbType, { namespace: "demo", name: "bad" });
  assert.ok(stored !== undefined);
  fixture.truth.put({ ...stored, spec: gslb("bad", { type: "roundRobin" }).spec } as Gslb);
  await fixture.clock.advance(1_000);
  assert.match(accepted(fixture, "bad"), /^True/);
  await fixture.close();
});

test("a failed DNSEndpoint write is logged and retried", async () => {
  const fixture = createGslbFixture();
  fixture.truth.put(gslb("app", { type: "roundRobin" }));
  fixture.box.befallRequest(
    { do: "refuse", with: refusals.broken },
    { times: 5, only: ({ method, target }) => method === "POST" && target.includes("dnsendpoints") },
  );
  await fixture.start();
  await fixture.clock.advance(60_000);
  const reported = fixture.logged.filter(({ message }) => message === "Failed to update DNSEndpoint");
  assert.ok(reported.length > 0);
  assert.ok(reported.every(({ level, fields }) => level === "warn" && fields["gslb"] === "demo/app"));
  assert.match(String(reported[0]!.fields["error"]), /storage is unavailable/);
  assert.ok(
    fixture.truth.get<DnsEndpoint>(dnsEndpointType, { namespace: "demo", name: "app" }) !== undefined,
  );
  await fixture.close();
});

test("a rejected Ingress is retried without any change to the Gslb", async () => {
  const fixture = createGslbFixture();
  fixture.truth.put(gslb("app", { type: "roundRobin" }));
  const forbidden = { code: 403, reason: "Forbidden", message: "admission: the host is another Ingress'" };
  fixture.box.befallRequest(
    { do: "refuse", with: forbidden },
    { times: 1, only: ({ method, target }) => method === "POST" && target.includes("/ingresses") },
  );
  await fixture.start();
  const made = (): unknown => fixture.truth.get(ingressType, { namespace: "demo", name: "app" });
  assert.equal(made(), undefined);
  const stored = fixture.truth.get<Gslb>(gslbType, { namespace: "demo", name: "app" });
  assert.match(
    findCondition(stored?.status?.conditions, "ResolvedRefs")?.message ?? "",
    /rejected the Ingress/,
  );
  await fixture.clock.advance(61_000);
  assert.notEqual(made(), undefined);
  await fixture.close();
});

test("a cluster change gets one event even if the DNSEndpoint write needs three attempts", async () => {
  const fixture = createGslbFixture();
  const { metadata, ...rest } = gslb("app", { type: "roundRobin" });
  fixture.truth.put({
    ...rest,
    metadata: { ...metadata, annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.1" } },
  });
  fixture.truth.put(service("app", {}));
  fixture.truth.put(endpointSlice("app", 1, { a: true }));
  await fixture.start();
  fixture.reasons.length = 0;
  fixture.box.befallRequest(
    { do: "refuse", with: refusals.broken },
    { times: 2, only: ({ method, target }) => method === "PUT" && target.includes("dnsendpoints") },
  );
  fixture.truth.put(endpointSlice("app", 1, { a: false }));
  await fixture.clock.advance(60_000);
  assert.deepEqual(fixture.reasons, ["Unhealthy", "ClustersChanged"]);
  await fixture.close();
});

test("a DNSEndpoint with another controller is left alone and reported, without a reconcile loop", async () => {
  const fixture = createGslbFixture();
  const foreign = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: {
      namespace: "demo",
      name: "app",
      ownerReferences: [{ apiVersion: "v1", kind: "Other", name: "o", uid: "u", controller: true }],
    },
    spec: { endpoints: [] },
  } as KubeObject;
  fixture.truth.put(foreign);
  fixture.truth.put(gslb("app", { type: "roundRobin" }));
  await fixture.start();
  fixture.takeReconciled();
  await fixture.clock.advance(3_600_000);
  assert.deepEqual(fixture.takeReconciled(), []);
  const stored = fixture.truth.get<Gslb>(gslbType, { namespace: "demo", name: "app" });
  const reported = (stored?.status?.conditions ?? []).filter(
    ({ reason }) => reason === "DNSEndpointNotOwned",
  );
  assert.equal(reported.length, 1);
  const left = fixture.truth.get<DnsEndpoint>(dnsEndpointType, { namespace: "demo", name: "app" });
  assert.deepEqual(left?.spec?.endpoints, []);
  await fixture.close();
});

const entry = (label: string, recordType: string, target: string) => ({
  dnsName: `${label}.cloud.example.com`,
  recordType,
  targets: [target],
});

/** Has helpers for the Gslb `app` and a DNSEndpoint of that name, which has no owner. */
function openWithStatic() {
  const fixture = createGslbFixture();
  const ref = { namespace: "demo", name: "app" };
  const put = (records: readonly object[], annotations = {}) =>
    fixture.truth.put({
      apiVersion: "externaldns.k8s.io/v1alpha1",
      kind: "DNSEndpoint",
      metadata: { ...ref, labels: { "k8gb.io/dnstype": "local" }, annotations },
      spec: { endpoints: records },
    } as KubeObject);
  return {
    fixture,
    put,
    endpoint: () => fixture.truth.get<DnsEndpoint>(dnsEndpointType, ref)!,
    programmed: () =>
      findCondition(fixture.truth.get<Gslb>(gslbType, ref)!.status?.conditions, "Programmed")!,
  };
}

async function startBeside(endpoints: readonly object[], app = gslb("app", { type: "roundRobin" })) {
  const opened = openWithStatic();
  opened.put(endpoints);
  opened.fixture.truth.put(app);
  await opened.fixture.start();
  await opened.fixture.clock.advance(5_000);
  return opened;
}

for (const lost of [
  entry("static", "A", "192.0.2.9"),
  entry("app", "MX", "10 mail.example.net"),
  { ...entry("rotated", "A", "192.0.2.9"), labels: { strategy: "roundRobin" } },
])
  test(`a new Gslb does not overwrite the static record ${lost.dnsName} ${lost.recordType}`, async () => {
    const { fixture, put, endpoint, programmed } = await startBeside([lost]);
    assert.deepEqual([endpoint().spec?.endpoints, programmed().reason], [[lost], "DNSEndpointNotOwned"]);
    assert.match(
      programmed().message,
      new RegExp(`demo/app has the static record ${lost.dnsName} ${lost.recordType}`),
    );
    fixture.takeReconciled();
    await fixture.clock.advance(3_600_000);
    assert.deepEqual(fixture.takeReconciled(), []);
    put([]);
    await fixture.clock.advance(5_000);
    assert.deepEqual([endpoint().metadata.ownerReferences?.length, programmed().status], [1, "True"]);
    await fixture.close();
  });

test("a new Gslb adopts a DNSEndpoint with generated records and its hosts' addresses, and then keeps it", async () => {
  const { fixture, put, endpoint, programmed } = await startBeside([
    entry("App", "A", "192.0.2.9"),
    { ...entry("removed", "A", "192.0.2.9"), labels: { strategy: "failover" } },
    entry("localtargets-removed", "A", "192.0.2.9"),
  ]);
  assert.deepEqual([endpoint().metadata.ownerReferences?.length, programmed().status], [1, "True"]);
  put([entry("static", "A", "192.0.2.9")]);
  await fixture.clock.advance(5_000);
  assert.deepEqual([endpoint().metadata.ownerReferences?.length, programmed().status], [1, "True"]);
  await fixture.close();
});

test("a new Gslb adopts a DNSEndpoint that was generated while all its hosts were unhealthy", async () => {
  const { fixture, put, programmed } = openWithStatic();
  const removed = { ...entry("removed", "A", "192.0.2.9"), labels: { strategy: "failover" } };
  put([removed], { "meridian/decisions": "{}" });
  fixture.truth.put(gslb("app", { type: "roundRobin" }));
  await fixture.start();
  await fixture.clock.advance(5_000);
  assert.equal(programmed().status, "True");
  await fixture.close();
});

for (const [problem, spec] of Object.entries({
  "an invalid strategy": gslb("app", { type: "Invalid" }).spec,
  "a missing Ingress": {
    strategy: { type: "roundRobin" },
    resourceRef: { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "missing" },
  },
  "a host outside the zones": {
    strategy: { type: "roundRobin" },
    ingress: { rules: [{ host: "app.example.org" }] },
  },
}))
  test(`a new Gslb with ${problem} leaves its host's static address`, async () => {
    const dnsName = problem.includes("outside") ? "app.example.org" : "app.cloud.example.com";
    const records = [{ ...entry("app", "A", "192.0.2.9"), dnsName }];
    const { fixture, endpoint, programmed } = await startBeside(records, {
      ...gslb("app", {}),
      spec,
    } as Gslb);
    assert.deepEqual([endpoint().spec?.endpoints, programmed().reason], [records, "NothingToPublish"]);
    await fixture.close();
  });

test("static records that are created between a Gslb's plan and its first write are kept", async () => {
  const { fixture, put, endpoint, programmed } = openWithStatic();
  const records = [entry("static", "A", "192.0.2.9")];
  await fixture.start();
  fixture.truth.put(gslb("app", { type: "roundRobin" }));
  await fixture.clock.advance(100);
  put(records);
  await fixture.clock.advance(20_000);
  assert.deepEqual([endpoint().spec?.endpoints, programmed().reason], [records, "DNSEndpointNotOwned"]);
  await fixture.close();
});

test("static records that the cache lacks are kept, and the Gslb gets an event", async () => {
  const { fixture, put, endpoint } = openWithStatic();
  const records = [entry("static", "A", "192.0.2.9")];
  put(records);
  await fixture.start();
  fixture.cache.endpoints.evict("demo/app");
  fixture.truth.put(gslb("app", { type: "roundRobin" }));
  await fixture.clock.advance(20_000);
  assert.deepEqual(endpoint().spec?.endpoints, records);
  assert.ok(fixture.logged.some(({ fields }) => /has the static record/.test(String(fields["error"]))));
  assert.deepEqual([...new Set(fixture.reasons)], ["DNSEndpointNotOwned"]);
  await fixture.close();
});
