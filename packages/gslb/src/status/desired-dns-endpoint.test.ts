import assert from "node:assert/strict";
import { test } from "node:test";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { readIndexedEndpoint } from "../publish/indexed-endpoint.ts";
import { desiredEndpoint, endpointProblem, isUpToDate, withRecords } from "./desired-dns-endpoint.ts";

const gslb: Gslb = {
  apiVersion: "k8gb.io/v1beta1",
  kind: "Gslb",
  metadata: { name: "app", namespace: "demo", uid: "u1", creationTimestamp: "2026-01-01T00:00:00Z" },
};
const records = [{ dnsName: "app.x", recordType: "A", recordTTL: 30, targets: ["192.0.2.1"] }];
const marks = { "k8gb.io/dnstype": "local", "k8gb.absa.oss/dnstype": "local" };

test("a DNSEndpoint has both dnstype keys as labels and annotations, and the Gslb as its controller", () => {
  assert.deepEqual(desiredEndpoint(gslb, records).metadata, {
    name: "app",
    namespace: "demo",
    labels: marks,
    annotations: marks,
    ownerReferences: [
      {
        apiVersion: "k8gb.io/v1beta1",
        kind: "Gslb",
        name: "app",
        uid: "u1",
        controller: true,
        blockOwnerDeletion: true,
      },
    ],
  });
});

test("an up-to-date DNSEndpoint is left alone, and an update keeps labels that others added", () => {
  const desired = desiredEndpoint(gslb, records);
  const stored: DnsEndpoint = {
    ...desired,
    metadata: { ...desired.metadata, resourceVersion: "7", labels: { ...marks, team: "a" } },
  };
  assert.equal(withRecords(stored, gslb, records), stored);
  const changed = withRecords(stored, gslb, []);
  assert.deepEqual([changed.spec?.endpoints, changed.metadata.labels], [[], { ...marks, team: "a" }]);
});

test("a DNSEndpoint without a controller is adopted, and one with another controller is not", () => {
  const bare: DnsEndpoint = {
    ...desiredEndpoint(gslb, records),
    metadata: { name: "app", namespace: "demo" },
  };
  assert.equal(endpointProblem(bare, gslb), undefined);
  assert.equal(withRecords(bare, gslb, records).metadata.ownerReferences?.[0]?.uid, "u1");
  const owner = { apiVersion: "v1", kind: "Pod", name: "p", uid: "u9", controller: true };
  const foreign: DnsEndpoint = { ...bare, metadata: { ...bare.metadata, ownerReferences: [owner] } };
  assert.match(endpointProblem(foreign, gslb)!, /controlled by Pod p/);
  assert.equal(endpointProblem(undefined, gslb), undefined);
});

const source = (
  object: DnsEndpoint | undefined,
  owner: Gslb | undefined,
): ReturnType<typeof readIndexedEndpoint> => {
  const cache = {
    endpoints: { getOnce: () => object },
    gslbs: { lister: { get: () => owner } },
  };
  return readIndexedEndpoint("demo/app", cache);
};

test("a DNSEndpoint is the operator's own, with its Gslb's creation time, while that Gslb exists", () => {
  const object = desiredEndpoint(gslb, records);
  const { isOwn, since } = source(object, gslb)!.source;
  assert.deepEqual([isOwn, since], [true, "2026-01-01T00:00:00Z"]);
  assert.equal(source(object, undefined), undefined);
  assert.equal(source(object, { ...gslb, metadata: { ...gslb.metadata, uid: "u2" } }), undefined);
  assert.equal(source(undefined, gslb), undefined);
});

test("a user's DNSEndpoint is served if it has either dnstype label set to local", () => {
  const marked = (labels: Readonly<Record<string, string>>): ReturnType<typeof readIndexedEndpoint> => {
    const metadata = { name: "app", namespace: "demo", labels };
    return source({ ...desiredEndpoint(gslb, records), metadata }, gslb);
  };
  for (const label of ["k8gb.io/dnstype", "k8gb.absa.oss/dnstype"])
    assert.equal(marked({ [label]: "local" })?.source.isOwn, false, label);
  assert.equal(marked({ "k8gb.io/dnstype": "extdns" }), undefined);
  assert.equal(marked({}), undefined);
});

test("a DNSEndpoint that differs in any managed field is not up to date", () => {
  const desired = desiredEndpoint(gslb, records);
  const { metadata } = desired;
  assert.ok(isUpToDate(desired, gslb, records));
  const [owner] = metadata.ownerReferences!;
  const changed: readonly DnsEndpoint[] = [
    { ...desired, spec: { endpoints: [] } },
    { ...desired, metadata: { ...metadata, labels: { ...marks, "k8gb.io/dnstype": "extdns" } } },
    { ...desired, metadata: { ...metadata, annotations: {} } },
    { ...desired, metadata: { ...metadata, ownerReferences: [] } },
    { ...desired, metadata: { ...metadata, ownerReferences: [{ ...owner!, kind: "Tool", uid: "u9" }] } },
  ];
  for (const object of changed) assert.ok(!isUpToDate(object, gslb, records));
  assert.ok(!isUpToDate(desired, gslb, undefined));
});

test("a recreated Gslb takes over a DNSEndpoint that awaits garbage collection", () => {
  const recreated = { ...gslb, metadata: { ...gslb.metadata, uid: "u2" } };
  const leftover = desiredEndpoint(gslb, records);
  assert.equal(endpointProblem(leftover, recreated), undefined);
  assert.deepEqual(withRecords(leftover, recreated, records), desiredEndpoint(recreated, records));
});

test("a terminating Gslb does not adopt its orphaned DNSEndpoint", () => {
  const terminating = { ...gslb, metadata: { ...gslb.metadata, deletionTimestamp: "2026-01-01T00:00:00Z" } };
  const desired = desiredEndpoint(gslb, records);
  const orphan = { ...desired, metadata: { ...desired.metadata, ownerReferences: [] } };
  assert.equal(withRecords(orphan, terminating, records), orphan);
});

const predecessor: Gslb = {
  ...gslb,
  apiVersion: "k8gb.absa.oss/v1beta1",
  metadata: { ...gslb.metadata, uid: "u0" },
};
const handedOver = { apiVersion: "v1", kind: "Service", name: "app", uid: "u8" };

test("a successor takes over a legacy Gslb's DNSEndpoint in one write, keeping other owners", () => {
  const made = desiredEndpoint(predecessor, records);
  assert.equal(made.metadata.ownerReferences?.[0]?.apiVersion, "k8gb.absa.oss/v1beta1");
  const owners = [...made.metadata.ownerReferences, handedOver];
  const stored: DnsEndpoint = { ...made, metadata: { ...made.metadata, ownerReferences: owners } };
  assert.equal(endpointProblem(stored, gslb), undefined);
  assert.ok(!isUpToDate(stored, gslb, records));
  const taken = withRecords(stored, gslb, records);
  assert.deepEqual(
    taken.metadata.ownerReferences?.map(({ uid, controller }) => [uid, controller]),
    [
      ["u8", undefined],
      ["u1", true],
    ],
  );
  assert.equal(withRecords(taken, gslb, records), taken);
  // The legacy Gslb cannot take it back.
  assert.match(endpointProblem(taken, predecessor)!, /controlled by Gslb app/);
});

test("a legacy Gslb's DNSEndpoint is served while it or its successor exists, or while that is unknown", () => {
  const object = desiredEndpoint(predecessor, records);
  assert.equal(source(object, predecessor)?.source.isOwn, true);
  assert.equal(source(object, gslb)?.source.isOwn, true);
  assert.equal(source(object, undefined), undefined);
  const unknown = readIndexedEndpoint("demo/app", {
    endpoints: { getOnce: () => object },
    gslbs: { lister: { get: () => undefined }, isLegacyUnknown: true },
  });
  assert.equal(unknown?.source.isOwn, false);
});
