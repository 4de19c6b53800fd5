import assert from "node:assert/strict";
import { test } from "node:test";
import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import { balancedHostProblem } from "./local-targets-name.ts";
import { parsePublishedPolicy, publishedPolicyText } from "./policy-text.ts";
import { isPublishable, publishedHost, publishedName, publishedText } from "./published-host.ts";

const zone = "cloud.example.com";

test("a host's published name maps back to the host, including for wildcards", () => {
  for (const [host, name] of [
    ["App.cloud.example.com", "app._localtargets.cloud.example.com"],
    ["a.b.cloud.example.com.", "a.b._localtargets.cloud.example.com"],
    ["*.apps.cloud.example.com", "*.apps._localtargets.cloud.example.com"],
  ] as const) {
    assert.equal(publishedName(host, zone), name);
    assert.equal(publishedHost(name, zone), host.toLowerCase().replace(/\.$/, ""));
  }
  assert.equal(publishedHost("_localtargets.cloud.example.com", zone), undefined);
  assert.equal(publishedHost("app.cloud.example.com", zone), undefined);
});

test("a host of 240 characters, k8gb's limit, is published under a hashed name with the host in its TXT record", () => {
  const label = "x".repeat(50);
  const stem = `.${label}.${label}.${label}.${zone}`;
  const host = (length: number): string => {
    const rest = length - stem.length;
    return `${"y".repeat(30)}.${"z".repeat(rest - 31)}${stem}`;
  };
  const text = '"v=1" "strategy=roundRobin"';
  assert.equal(publishedText(host(239), zone, text), text);
  assert.equal(publishedName(host(239), zone).length, 253);
  const wildcard = `*.${host(238)}`;
  for (const each of [host(240), wildcard]) {
    assert.equal(balancedHostProblem(each, zone), undefined);
    const name = publishedName(each, zone);
    assert.match(name, /^-[0-9a-f]{32}\._localtargets\.cloud\.example\.com$/);
    assert.equal(publishedHost(name, zone), undefined);
    const spelled = publishedText(each, zone, text);
    assert.equal(publishedHost(name, zone, spelled), each);
    assert.equal(parsePublishedPolicy(spelled, 5)?.strategyName, "roundRobin");
    // A host that does not match the hashed name is ignored.
    assert.equal(publishedHost(name, zone, spelled.replace("yyy", "yyx")), undefined);
    assert.equal(publishedHost(name, zone, '"v=1" "host=app.example.net"'), undefined);
  }
  assert.match(
    balancedHostProblem(host(241), zone)!,
    /has 254 characters \(the limit is 253\); shorten the host to 240 /,
  );
});

test("hosts of a very long zone cannot be published", () => {
  const long = Array.from({ length: 4 }, () => "z".repeat(58)).join(".");
  assert.equal(isPublishable(`a.${long}`, long), true);
  assert.equal(isPublishable(`abcd.${long}`, long), false);
  assert.match(balancedHostProblem(`abcd.${long}`, long)!, /use a shorter zone name/);
});

const specs: readonly { readonly strategy: object; readonly text: string }[] = [
  { strategy: { type: "roundRobin" }, text: '"v=1" "strategy=roundRobin"' },
  { strategy: { type: "geoip" }, text: '"v=1" "strategy=geoip"' },
  {
    strategy: { type: "failover", primaryGeoTag: "us-east-1", splitBrainThresholdSeconds: 60 },
    text: '"v=1" "strategy=failover" "primary=us-east-1" "threshold=60"',
  },
  { strategy: { type: "failover" }, text: '"v=1" "strategy=failover" "primary="' },
  {
    strategy: { type: "failover", primaryGeoTag: 'zürich"' },
    text: '"v=1" "strategy=failover" "primary=z%C3%BCrich%22"',
  },
  {
    strategy: { type: "roundRobin", weight: { "us-east-1": 0, eu: 35 } },
    text: '"v=1" "strategy=roundRobin" "weight=eu:35" "weight=us-east-1:0"',
  },
];

for (const { strategy, text } of specs)
  test(`a policy is encoded as ${text} and parsed back`, () => {
    const gslb = { metadata: {}, spec: { strategy } } as never;
    const { policy } = parseGslbPolicy(gslb);
    assert.equal(publishedPolicyText(policy), text);
    const { healthPolicy: _, ...published } = policy!;
    assert.deepEqual(parsePublishedPolicy(text, published.ttlSeconds), published);
  });

for (const text of [
  "",
  '"v=2" "strategy=geoip"',
  '"v=1"',
  '"v=1" "strategy=other"',
  "v=1",
  '"strategy=geoip"',
])
  test(`${text || "empty text"} is not parsed as a policy`, () => {
    assert.equal(parsePublishedPolicy(text, 5), undefined);
  });

test("unknown parts of a published policy are ignored", () => {
  const text = '"v=1" "strategy=roundRobin" "weight=eu:x" "weight=us:7" "threshold=-1" "later=1"';
  assert.deepEqual(parsePublishedPolicy(text, 5), {
    strategy: { type: "roundRobin", weight: { us: 7 } },
    strategyName: "roundRobin",
    ttlSeconds: 5,
    splitBrainThresholdSeconds: 0,
  });
  assert.deepEqual(parsePublishedPolicy('"v=1" "strategy=failover" "primary=%zz"', 5)?.strategy, {
    type: "failover",
    primaryGeoTag: "",
  });
  const long = {
    metadata: {},
    spec: { strategy: { type: "failover", primaryGeoTag: "x".repeat(300) } },
  } as never;
  assert.equal(publishedPolicyText(parseGslbPolicy(long).policy), '"v=1" "strategy=failover" "primary="');
});
