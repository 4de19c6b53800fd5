import assert from "node:assert/strict";
import { test } from "node:test";
import { nameServerName } from "../names/zone-names.ts";
import { withStoredSpelling } from "./dns-zones.ts";
import { parseOperatorConfig } from "./operator-config.ts";

const base = { CLUSTER_GEO_TAG: "us", EXT_GSLB_CLUSTERS_GEO_TAGS: "eu", EDGE_DNS_SERVERS: "192.0.2.53" };

interface Case {
  readonly name: string;
  readonly zones: string;
  readonly prefix?: string;
  /** The zone, its parent, the negative TTL and this cluster's name server name. */
  readonly expect: readonly string[] | RegExp;
}

const cases: readonly Case[] = [
  {
    name: "a non-numeric TTL",
    zones: "example.com:cloud.example.com:30x",
    expect: /parent:zone:negativeTTL/,
  },
  { name: "too few parts", zones: "example.com:cloud.example.com", expect: /parent:zone:negativeTTL/ },
  { name: "too many parts", zones: "example.com:cloud.example.com:30:1", expect: /parent:zone:negativeTTL/ },
  {
    name: "two zones with two parents",
    zones: "example.com:cloud.example.com:30;example.org:cloud.example.org:50",
    expect: [
      "cloud.example.com example.com 30 gslb-ns-us-cloud.example.com",
      "cloud.example.org example.org 50 gslb-ns-us-cloud.example.org",
    ],
  },
  {
    name: "two zones with one parent",
    zones: "example.com:a.example.com:30;example.com:b.example.com:50",
    expect: [
      "a.example.com example.com 30 gslb-ns-us-a.example.com",
      "b.example.com example.com 50 gslb-ns-us-b.example.com",
    ],
  },
  {
    name: "a custom prefix",
    zones: "example.com:cloud.example.com:30",
    prefix: "pr-",
    expect: ["cloud.example.com example.com 30 pr-us-cloud.example.com"],
  },
  {
    name: "a semicolon at the end",
    zones: "example.com:cloud.example.com:30;",
    expect: ["cloud.example.com example.com 30 gslb-ns-us-cloud.example.com"],
  },
  {
    name: "spaces around parts and before the last semicolon",
    zones: " example.com : cloud.example.com : 30 ; example.org:cloud.example.org: 50 ; ",
    expect: [
      "cloud.example.com example.com 30 gslb-ns-us-cloud.example.com",
      "cloud.example.org example.org 50 gslb-ns-us-cloud.example.org",
    ],
  },
  {
    name: "a zone of several labels",
    zones: "cloud.example.com: k8gb-test.gslb.cloud.example.com :60;",
    expect: [
      "k8gb-test.gslb.cloud.example.com cloud.example.com 60 gslb-ns-us-k8gb-test-gslb.cloud.example.com",
    ],
  },
  {
    name: "a name server name that is too long",
    zones: `${"a.".repeat(118)}example.com:c.${"a.".repeat(118)}example.com:30`,
    expect: /has \d+ characters \(the limit is 253\)/,
  },
  {
    name: "a name server label that is too long",
    zones: `example.com:${"a".repeat(60)}.example.com:30`,
    expect: /has \d+ characters \(the limit is 63\)/,
  },
  {
    name: "a zone outside of its parent",
    zones: "example.com:mycloud-example.com:30",
    expect: /must be below parentZone example.com/,
  },
  {
    name: "a zone that is named twice",
    zones: "example.com:cloud.example.com:30;example.com:Cloud.example.com:50",
    expect: /Cloud.example.com is listed twice/,
  },
  { name: "nothing", zones: "", expect: [] },
];

for (const { name, zones, prefix = "gslb-ns-", expect } of cases)
  test(`DNS_ZONES: ${name}`, () => {
    const { config, problems } = parseOperatorConfig({ ...base, DNS_ZONES: zones, GLUEA_PREFIX: prefix });
    if (expect instanceof RegExp) {
      assert.deepEqual(
        problems?.map(({ variable }) => variable),
        ["DNS_ZONES"],
      );
      assert.match(problems?.[0]?.message ?? "", expect);
      return;
    }
    const found = config?.zones.map(
      (zone) =>
        `${zone.loadBalancedZone} ${zone.parentZone} ${zone.negativeTtlSeconds} ${nameServerName(zone, "us", prefix)}`,
    );
    assert.deepEqual(found, expect);
  });

test("a configured zone takes the spelling of its stored ZoneDelegation", () => {
  const zone = { loadBalancedZone: "cloud.example.com", parentZone: "example.com", negativeTtlSeconds: 30 };
  assert.deepEqual(withStoredSpelling([zone], ["other.example.com."]), [zone]);
  assert.deepEqual(withStoredSpelling([zone], ["Cloud.Example.com."]), [
    { loadBalancedZone: "Cloud.Example.com.", parentZone: "Example.com.", negativeTtlSeconds: 30 },
  ]);
});

const infoblox = {
  INFOBLOX_GRID_HOST: "grid.example.net",
  INFOBLOX_WAPI_USERNAME: "u",
  INFOBLOX_WAPI_PASSWORD: "p",
};
const modes: readonly (readonly [string, Readonly<Record<string, string>>, boolean])[] = [
  ["Infoblox with a list is static", { ...infoblox, EXT_GSLB_CLUSTERS_GEO_TAGS: "eu,us" }, false],
  ["Infoblox without a list is dynamic", { ...infoblox, EXT_GSLB_CLUSTERS_GEO_TAGS: "" }, true],
  ["Infoblox with only the own tag is dynamic", { ...infoblox, EXT_GSLB_CLUSTERS_GEO_TAGS: "us" }, true],
  [
    "external-dns with an empty list is alone",
    { EXTDNS_ENABLED: "true", EXT_GSLB_CLUSTERS_GEO_TAGS: "" },
    false,
  ],
  ["an empty list means no peers", { EXT_GSLB_CLUSTERS_GEO_TAGS: "" }, false],
  [
    "dynamic mode can be requested with any provider, and keeps the listed peers",
    { EXTDNS_ENABLED: "true", MERIDIAN_GEO_TAGS: "dynamic" },
    true,
  ],
  [
    "Infoblox without a list can be told not to be",
    { ...infoblox, EXT_GSLB_CLUSTERS_GEO_TAGS: "", MERIDIAN_GEO_TAGS: "static" },
    false,
  ],
];

for (const [name, environment, areGeoTagsDynamic] of modes)
  test(`Geo tag mode: ${name}`, () => {
    const { config } = parseOperatorConfig({ ...base, ...environment });
    assert.equal(config?.areGeoTagsDynamic, areGeoTagsDynamic);
  });

test("geo tags must be lower case in dynamic mode, because DNS names are case-insensitive", () => {
  const problemsOf = (environment: Readonly<Record<string, string>>): readonly string[] =>
    (parseOperatorConfig({ ...base, ...environment }).problems ?? []).map(({ message }) => message);
  const tags = { CLUSTER_GEO_TAG: "US", EXT_GSLB_CLUSTERS_GEO_TAGS: "EU,za" };
  const [own = "", listed = "", ...more] = problemsOf({ ...tags, MERIDIAN_GEO_TAGS: "dynamic" });
  assert.match(
    own,
    /^CLUSTER_GEO_TAG is "US"; it must be lower case \(us\), .*; or set MERIDIAN_GEO_TAGS=static/,
  );
  assert.match(listed, /^EXT_GSLB_CLUSTERS_GEO_TAGS is "EU"; it must be lower case \(eu\), /);
  assert.deepEqual(more, []);
  assert.deepEqual(problemsOf(tags), []);
});

function messagesOf(environment: Readonly<Record<string, string>>): readonly string[] {
  const required = { CLUSTER_GEO_TAG: "eu", EDGE_DNS_SERVERS: "192.0.2.53" };
  return (parseOperatorConfig({ ...required, ...environment }).problems ?? []).map(({ message }) => message);
}

test("zones on separate lines get an error that names the separator", () => {
  const messages = messagesOf({ DNS_ZONES: "a.test:cloud.a.test:30\nb.test:cloud.b.test:30\n" });
  assert.equal(messages.length, 1);
  assert.match(messages[0]!, /^DNS_ZONES is .* separated by ";"/);
});

test("a quoted geo tag is reported once, and not as an error in DNS_ZONES", () => {
  assert.deepEqual(messagesOf({ CLUSTER_GEO_TAG: '"eu"', DNS_ZONES: "a.test:cloud.a.test:30" }), [
    String.raw`CLUSTER_GEO_TAG is "\"eu\""; it must be this cluster's geo tag (letters, digits and hyphens, without quotes), for example eu`,
  ]);
});

test("a geo tag in full-width letters is reported at its own setting", () => {
  assert.deepEqual(messagesOf({ CLUSTER_GEO_TAG: "ｅｕ", DNS_ZONES: "a.test:cloud.a.test:30" }), [
    `CLUSTER_GEO_TAG is "ｅｕ"; it must be this cluster's geo tag (ASCII letters, digits and hyphens), for example eu`,
  ]);
});
