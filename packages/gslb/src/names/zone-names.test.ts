import assert from "node:assert/strict";
import { test } from "node:test";
import { balancedHostProblem, isLocalTargetsName, localTargetsName } from "../protocol/local-targets-name.ts";
import { hostNameProblem, isInZone, zoneOf } from "./dns-name.ts";
import {
  geoTagOfNameServer,
  geoTagsOfNameServers,
  localTargetsZone,
  nameServerName,
  nameServerProblem,
  zoneObjectName,
  zoneOfLocalTargetsZone,
  zonePairProblem,
} from "./zone-names.ts";

const cloud = { loadBalancedZone: "cloud.example.com", parentZone: "example.com" };
const deep = { loadBalancedZone: "podinfo.foo.blah.gslb.a.b.c.d", parentZone: "a.b.c.d" };

const nameServers: readonly {
  readonly zone: typeof cloud;
  readonly tag: string;
  readonly prefix: string;
  readonly name: string;
}[] = [
  { zone: cloud, tag: "eu", prefix: "gslb-ns-", name: "gslb-ns-eu-cloud.example.com" },
  { zone: cloud, tag: "us-test-1", prefix: "gslb-ns-", name: "gslb-ns-us-test-1-cloud.example.com" },
  {
    zone: { loadBalancedZone: "k8gb-test.gslb.cloud.example.com", parentZone: "cloud.example.com" },
    tag: "us",
    prefix: "gslb-ns-",
    name: "gslb-ns-us-k8gb-test-gslb.cloud.example.com",
  },
  { zone: deep, tag: "1-test", prefix: "gslb-ns-", name: "gslb-ns-1-test-podinfo-foo-blah-gslb.a.b.c.d" },
  { zone: deep, tag: "1-test", prefix: "my-", name: "my-1-test-podinfo-foo-blah-gslb.a.b.c.d" },
];

for (const { zone, tag, prefix, name } of nameServers) {
  test(`${name} is the name server of ${tag} and maps back to the tag`, () => {
    assert.equal(nameServerName(zone, tag, prefix), name);
    assert.equal(geoTagOfNameServer(zone, `${name}.`, prefix), tag);
    assert.equal(geoTagOfNameServer(zone, name.toUpperCase(), prefix), tag);
  });
}

test("geo tags are extracted only from the zone's cluster name servers, without duplicates", () => {
  const names = [
    "gslb-ns-us-east-1-cloud.example.com.",
    "GSLB-NS-EU-cloud.example.com",
    "gslb-ns-eu-cloud.example.com",
    "gslb-ns-za-cloud2.example.com",
    "gslb-ns-a.b-cloud.example.com",
    "gslb-ns--cloud.example.com",
    "ns1.dns.cloud.example.com",
    "ns.example.net",
  ];
  assert.deepEqual(geoTagsOfNameServers(cloud, names, "gslb-ns-"), ["eu", "us-east-1"]);
  assert.deepEqual(geoTagsOfNameServers(cloud, ["pr-eu-cloud.example.com"], "pr-"), ["eu"]);
});

test("the longest zone wins, comparing whole labels and ignoring case", () => {
  const zones = ["example.com", "cloud.example.com", "Deep.Cloud.example.com"];
  const cases = [
    ["app.cloud.example.com", "cloud.example.com"],
    ["cloud.example.com", "cloud.example.com"],
    ["APP.Cloud.Example.com.", "cloud.example.com"],
    ["a.deep.cloud.example.com", "Deep.Cloud.example.com"],
    ["mycloud.example.com", "example.com"],
    ["app.cloud.example.com.evil.org", undefined],
    ["example.org", undefined],
  ] as const;
  for (const [host, zone] of cases) assert.equal(zoneOf(host, zones), zone, host);
  assert.ok(!isInZone("mycloud.example.com", "cloud.example.com"));
  assert.equal(zoneOf("app.cloud.example.com", []), undefined);
});

test("a host's localtargets name must fit the DNS length limits", () => {
  const label = (length: number): string => "a".repeat(length);
  assert.equal(balancedHostProblem(`${label(50)}.cloud.example.com`), undefined);
  assert.match(
    balancedHostProblem(`${label(51)}.cloud.example.com`)!,
    /localtargets-a{51}.* 64 characters.*63\); shorten the host's first label to 50/,
  );
  const long = `${label(50)}.${label(63)}.${label(63)}.${label(59)}`;
  assert.match(balancedHostProblem(`${long}.abc`)!, /255 characters/);
  assert.equal(balancedHostProblem("*.cloud.example.com"), undefined);
  assert.match(balancedHostProblem("localtargets-app.cloud.example.com")!, /reserved for the peer protocol/);
});

test("invalid host names are rejected", () => {
  for (const host of ["app.cloud.example.com", "a.b.", "_x.y", "*.x", "xn--bcher-kva.example"])
    assert.equal(hostNameProblem(host), undefined, host);
  for (const host of [
    "",
    ".",
    "a..b",
    "-a.b",
    "a-.b",
    "a b.c",
    "x.*.y",
    `${"a".repeat(64)}.b`,
    Array(90).fill("abc").join("."),
  ])
    assert.notEqual(hostNameProblem(host), undefined, host);
  assert.match(hostNameProblem("münchen.x") ?? "", /; write internationalized names in Punycode \(xn--/);
});

test("localtargets names keep wildcards literally and are recognized in any case", () => {
  assert.equal(localTargetsName("*.x.example.com"), "localtargets-*.x.example.com");
  assert.ok(isLocalTargetsName("LocalTargets-app.example.com"));
  assert.ok(!isLocalTargetsName("app.localtargets-x.example.com"));
});

test("a zone maps to an object name and to a _localtargets zone", () => {
  assert.equal(zoneObjectName("Cloud.Example.com."), "cloud-example-com");
  assert.equal(localTargetsZone("Cloud.example.com"), "_localtargets.cloud.example.com");
  assert.equal(zoneOfLocalTargetsZone("_LOCALTARGETS.cloud.example.com."), "cloud.example.com");
  assert.equal(zoneOfLocalTargetsZone("cloud.example.com"), undefined);
});

test("a name server name that exceeds a DNS limit is reported", () => {
  assert.equal(nameServerProblem(cloud, "eu", "gslb-ns-"), undefined);
  assert.match(nameServerProblem(cloud, "e".repeat(60), "gslb-ns-")!, /name server name \S+ is invalid/);
});

test("a zone must be below its parent and must not use names reserved for the peer protocol", () => {
  const problem = (loadBalancedZone: string, parentZone = "example.com"): string | undefined =>
    zonePairProblem({ loadBalancedZone, parentZone }, { geoTags: ["eu"], prefix: "gslb-ns-" });
  assert.equal(problem("cloud.example.com"), undefined);
  assert.equal(problem("my-localtargets.example.com"), undefined);
  for (const zone of [
    "_localtargets.cloud.example.com",
    "a._LocalTargets.cloud.example.com",
    "localtargets-app.cloud.example.com",
    "LOCALTARGETS-app.cloud.example.com.",
  ])
    assert.match(problem(zone) ?? "", /is reserved for the peer protocol/, zone);
  for (const zone of ["example.com", "Example.com.", "example.org"])
    assert.match(problem(zone) ?? "", /must be below parentZone/, zone);
});

test("a zone must leave room for the name of its _localtargets zone", () => {
  const parentZone = `${"a.".repeat(117)}com`;
  const problem = (label: string) =>
    zonePairProblem({ loadBalancedZone: `${label}.${parentZone}`, parentZone }, { geoTags: [], prefix: "" });
  assert.equal(problem("b"), undefined);
  assert.match(problem("bb")!, /shorten it to 239 characters$/);
});
