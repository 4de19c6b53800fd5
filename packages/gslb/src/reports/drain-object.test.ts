import assert from "node:assert/strict";
import { test } from "node:test";
import { localDrains } from "../fleet/local-drains.ts";
import { parseReport, reportRecords } from "../protocol/cluster-report.ts";
import { drainConfigMap, drainLabel, isDrainConfigMap, parseDrain } from "./drain-object.ts";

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
