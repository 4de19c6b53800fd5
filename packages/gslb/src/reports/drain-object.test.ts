import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap } from "@meridian/kube";
import { localDrains, refusedDrains } from "../fleet/local-drains.ts";
import { parseReport, reportRecords } from "../protocol/cluster-report.ts";
import { drainAnnotations } from "./drain-move.ts";
import { drainConfigMap, drainLabel, isDrainConfigMap, parseDrain } from "./drain-object.ts";
import { localFailbacks } from "./failback-object.ts";
import { trimRequest } from "./request-fields.ts";

const until = Date.parse("2030-01-31T18:00:00Z");

test("a built drain is read back, and its name depends only on its scope", () => {
  const spec = { cluster: "eu", until, hosts: ["*.x.com", "a.x.com"], reason: "upgrade" };
  const object = drainConfigMap(spec, "k8gb");
  assert.deepEqual(parseDrain(object), { spec });
  assert.equal(
    drainConfigMap({ cluster: "EU", hosts: ["A.x.com.", "*.x.com"] }, "k8gb").metadata.name,
    object.metadata.name,
  );
  assert.ok(isDrainConfigMap(object));
  assert.ok(!isDrainConfigMap({ ...object, metadata: { labels: { [drainLabel]: "False" } } }));
});

test("hand-written times and host lists are read tolerantly", () => {
  for (const text of [
    " 2030-01-31t18:00:00z\n",
    "2030-01-31 18:00 UTC",
    "2030-01-31T20:00:00.5+02:00",
    "2030-01-31 13:00:00 -0500",
    "2030-01-31 19:00+01",
  ])
    assert.deepEqual(
      parseDrain({ data: { Cluster: " eu\n", until: text } }),
      { spec: { cluster: "eu", until } },
      text,
    );
  for (const hosts of [
    "B.x.com., a.x.com,",
    "a.x.com\r\nb.x.com\n",
    "- a.x.com\n- b.x.com",
    '["a.x.com", "b.x.com"]',
  ])
    assert.deepEqual(
      parseDrain({ data: { cluster: "eu", hosts } }).spec?.hosts,
      ["a.x.com", "b.x.com"],
      hosts,
    );
});

test("an invalid field is named, and never widens the drain", () => {
  const many = Array.from({ length: 101 }, (_, index) => `h${index}.x.com`).join();
  const cases = [
    ["cluster", ""],
    ["cluster", "eu,us"],
    ["until", "30m"],
    ["until", "2030-01-31T18:00:00"],
    ["until", "2030-02-30T18:00:00Z"],
    ["hosts", " "],
    ["hosts", "https://a.x.com"],
    ["hosts", many],
    ["host", "a.x.com"],
    ["for", "30m"],
  ] as const;
  for (const [field, value] of cases)
    assert.match(
      parseDrain({ data: { cluster: "eu", [field]: value } }).problems?.join() ?? "",
      new RegExp(`^data.${field} .*; `),
    );
});

test("the newest drains are refused when a report would not fit one DNS message", () => {
  const objects = [3, 2, 1].map((day) => {
    const hosts = Array.from(
      { length: 100 },
      (_, index) => `h${index}.${"a".repeat(60)}.day${day}.cloud.example.com`,
    );
    const object = drainConfigMap({ cluster: "eu", hosts }, "k8gb");
    return { ...object, metadata: { ...object.metadata, creationTimestamp: `2030-01-0${day}T00:00:00Z` } };
  });
  const drains = localDrains(objects, { geoTag: "eu", geoTags: ["eu"], hasPeerKey: false, now: 0 });
  assert.deepEqual(
    drains.map(({ state }) => state),
    ["active", "active", "refused"],
  );
  assert.equal(drains[2]!.object, objects[0]);
});

const context = { geoTag: "eu", geoTags: ["eu", "us"], hasPeerKey: true, now: 0 };
const hostList = (count: number): string =>
  Array.from({ length: count }, (_, index) => `h${index}.x.com`).join();
const stored = (name: string, data: Record<string, string>, label = drainLabel): ConfigMap => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { namespace: "k8gb", name, labels: { [label]: "true" } },
  data,
});

test("drains of all hosts use a reserve, displace no other drain, and each cluster's first one always fits", () => {
  const many = (prefix: string, data: Record<string, string>): ConfigMap[] =>
    Array.from({ length: 1000 }, (_, index) => stored(`${prefix}${1000 + index}`, data));
  const objects = [
    ...many("a", { cluster: "eu", hosts: "h.x.com" }),
    ...many("b", { cluster: "eu" }),
    stored("c", { cluster: "us" }),
  ];
  const drains = localDrains(objects, context);
  const active = (prefix: string): number =>
    drains.filter(({ state, object }) => state === "active" && object.metadata.name!.startsWith(prefix))
      .length;
  // They take 37 and 22 bytes each, and one of the latter fits the rest of the 24,000.
  assert.deepEqual([active("a"), active("b"), active("c")], [648, 1 + 90, 1]);
  assert.deepEqual(refusedDrains(drains), [
    {
      problem:
        "the active drains would exceed 24000 bytes; remove some, or drain the whole cluster instead of listing hosts",
      configMaps: ["k8gb/a1648", "k8gb/a1649", "k8gb/a1650"],
      count: 352,
    },
    {
      problem:
        "the active drains would exceed 24000 bytes; remove some of the other drains of all hosts of eu",
      configMaps: ["k8gb/b1091", "k8gb/b1092", "k8gb/b1093"],
      count: 909,
    },
  ]);
});

test("fields that kubectl stored as binary data are read, also from the cache", () => {
  const binaryData = {
    hosts: Buffer.from("\ufeffa.x.com\r\nb.x.com\r\n", "utf16le").toString("base64"),
    reason: Buffer.from("Büro", "latin1").toString("base64"),
    attachment: "/w==",
  };
  const object = { ...stored("a", { cluster: "eu" }), binaryData };
  const spec = { cluster: "eu", hosts: ["a.x.com", "b.x.com"], reason: "B\ufffdro" };
  assert.deepEqual(parseDrain(object), { spec });
  assert.deepEqual(parseDrain(trimRequest(object, drainLabel, [])), { spec });
  assert.deepEqual(parseDrain({ ...object, binaryData: { "hosts.txt": binaryData.hosts } }).problems, [
    "data.hosts.txt is unknown; use only cluster, until, hosts, reason",
  ]);
});

test("a cached drain or failback request is small, and has the effect of the whole object", () => {
  const long = "x".repeat(1e6);
  const cases: Record<string, string>[] = [
    { Reason: ` ${long}` },
    { hosts: "A.x.com., a.x.com ".repeat(50_000) },
    { hosts: hostList(100) },
    { hosts: hostList(50_000) },
    { hosts: `a.x.com ${long}` },
    { hosts: "a.x.com ." },
    { hosts: " " },
    { cluster: long },
    { until: long },
    { until: `2030-01-31 ${" ".repeat(1e6)}18:00:00.${"0".repeat(1e6)} UTC` },
    { note: long },
  ];
  const effect = (object: ConfigMap): unknown =>
    [...localDrains([object], context), ...localFailbacks([object], 0)].map((each) => ({
      ...each,
      object: undefined,
    }));
  for (const data of cases)
    for (const [label, base] of [
      [drainLabel, { cluster: "eu" }],
      ["meridian/failback", {}],
    ] as const) {
      const plain = stored("a", { ...base, ...data }, label);
      const annotations = {
        "meridian/drain-over": "10m",
        "meridian/drained-by": long,
        "meridian/note": long,
        "kubectl.kubernetes.io/last-applied-configuration": long,
      };
      const object = { ...plain, metadata: { ...plain.metadata, annotations }, binaryData: { a: long } };
      const trimmed = trimRequest(object, label, drainAnnotations);
      assert.deepEqual(effect(trimmed), effect(object));
      assert.ok(JSON.stringify(trimmed).length < 2000);
    }
});

test("a report is read back without its malformed and unknown records", () => {
  const report = {
    drains: [{ geoTag: "eu", hosts: ["a.x.com"], until, from: "us" }, { geoTag: "za" }],
    legacyOutages: [{ geoTag: "eu" }, { geoTag: "za", end: until }],
  };
  const bad = [
    '"drain=eu" "until=soon"',
    '"drain=e u"',
    '"drain=eu" "host="',
    '"outage=eu" "end=-1"',
    '"future=1"',
  ];
  assert.deepEqual(parseReport([...reportRecords(report), ...bad]), report);
  assert.equal(parseReport(['"drain=eu"']), undefined);
});
