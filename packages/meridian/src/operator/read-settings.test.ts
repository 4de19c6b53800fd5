import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOperatorConfig, settingDefinitions, settingKey } from "@meridian/gslb";
import { operatorSettings } from "./operator-settings.ts";
import { readSettings, type GivenSettings, type ReadSettings } from "./read-settings.ts";

function read(given: Partial<Omit<GivenSettings, "file">> & { readonly file?: string }): ReadSettings {
  const { flags = new Map(), environment = {}, file } = given;
  return readSettings({
    flags,
    environment,
    ...(file === undefined ? {} : { file: { path: "settings.yaml", text: file } }),
  });
}

test("flags override the environment, which overrides the file", () => {
  const { values, origins } = read({
    flags: new Map([["ns-record-ttl", "1"]]),
    environment: { NS_RECORD_TTL: "2", RECONCILE_REQUEUE_SECONDS: "2", LOG_LEVEL: "" },
    file: "nsRecordTtl: 3\nreconcileRequeueSeconds: 3\nlogLevel: warn\n",
  });
  assert.deepEqual(values, { NS_RECORD_TTL: "1", RECONCILE_REQUEUE_SECONDS: "2", LOG_LEVEL: "warn" });
  assert.deepEqual(Object.fromEntries(origins), {
    NS_RECORD_TTL: "--ns-record-ttl",
    LOG_LEVEL: "settings.yaml:3 logLevel",
  });
});

test("a file accepts YAML lists, and zones in the format of k8gb's chart or of the variable", () => {
  const { values, problems } = read({
    file: `
clusterGeoTag: eu
extGslbClustersGeoTags: [us, za]
edgeDNSServers:
  - 10.0.0.2
  - ns.test:5353
dnsZones:
  - parentZone: example.com
    loadBalancedZone: cloud.example.com
    dnsZoneNegTTL: 30
  - example.org:cloud.example.org:60
tracingEnabled: true
`,
  });
  assert.deepEqual(problems, []);
  assert.deepEqual(values, {
    CLUSTER_GEO_TAG: "eu",
    EXT_GSLB_CLUSTERS_GEO_TAGS: "us,za",
    EDGE_DNS_SERVERS: "10.0.0.2,ns.test:5353",
    DNS_ZONES: "example.com:cloud.example.com:30;example.org:cloud.example.org:60",
    TRACING_ENABLED: "true",
  });
});

test("a file accepts DNS server limits in the format of `meridian dns`", () => {
  const { values } = read({
    file: "rateLimit: { perSecond: 20, logOnly: true }\ntcp: { idleMs: 500 }\nproxies: [10.0.0.0/24]\n",
  });
  assert.deepEqual(values, {
    MERIDIAN_RATE_LIMIT: "perSecond=20,logOnly=true",
    MERIDIAN_TCP: "idleMs=500",
    MERIDIAN_PROXIES: "10.0.0.0/24",
  });
});

test("values are read as written, also through aliases", () => {
  const { values, problems } = read({
    file: "infobloxWapiPassword: 007123\ninfobloxWapiVersion: 2.10\ndnsAddresses: &own [192.0.2.1]\nclusterExposedIps: *own\n---\n",
  });
  assert.deepEqual(problems, []);
  assert.deepEqual(values, {
    INFOBLOX_WAPI_PASSWORD: "007123",
    INFOBLOX_WAPI_VERSION: "2.10",
    MERIDIAN_DNS_ADDRESSES: "192.0.2.1",
    CLUSTER_EXPOSED_IPS: "192.0.2.1",
  });
});

test("a blank variable does not override the file", () => {
  assert.deepEqual(read({ environment: { LOG_LEVEL: "\n" }, file: "logLevel: warn" }).values, {
    LOG_LEVEL: "warn",
  });
});

test("a setting under two spellings is a warning", () => {
  const { values, warnings } = read({ file: "edgeDnsServers: a.test\nedgeDNSServers: b.test\n" });
  assert.deepEqual(values, { EDGE_DNS_SERVERS: "b.test" });
  assert.deepEqual(warnings, [
    "settings.yaml:2 edgeDNSServers overrides settings.yaml:1 edgeDnsServers; keep one",
  ]);
});

const broken: readonly (readonly [string, string, RegExp])[] = [
  [
    "an unknown key",
    "clusterGeoTag: eu\nnsRecordTTl2: 3\n",
    /^settings\.yaml:2 nsRecordTTl2: unknown setting/,
  ],
  ["a variable as a key", "MERIDIAN_NOTIFY: true\n", /: unknown setting; use the key notify$/],
  ["a flag as a key", "cluster-geo-tag: eu\n", /: unknown setting; use the key clusterGeoTag$/],
  ["invalid YAML", "clusterGeoTag: [eu\n", /^settings\.yaml:\d+: /],
  ["a scalar", "clusterGeoTag\n", /^settings\.yaml:1: the configuration file must be a mapping of settings/],
  [
    "a mapping instead of a value",
    "clusterGeoTag: { a: b }\n",
    /^settings\.yaml:1 clusterGeoTag: must be a single value/,
  ],
  [
    "a password in brackets",
    "infobloxWapiPassword: [abc]\n",
    /^settings\.yaml:1 \w+: must be a string; put it in quotes$/,
  ],
  ["a duplicate key", "logLevel: info\nlogLevel: warn\n", /^settings\.yaml:2: /],
];

for (const [name, file, says] of broken)
  test(`a file with ${name} is refused, with its line`, () => {
    const { problems } = read({ file });
    assert.equal(problems.length, 1);
    assert.match(problems[0]!, says);
  });

test("invalid YAML is the only error reported; the file's settings are not reported as missing", () => {
  const given = { flags: new Map(), environment: {}, file: { path: "settings.yaml", text: "logLevel: [\n" } };
  const { problems = [] } = operatorSettings(given);
  assert.ok(problems.length > 0);
  for (const problem of problems) assert.match(problem, /^settings\.yaml:\d+: /);
});

test("an empty file sets nothing", () => {
  for (const file of ["", "# nothing yet\n", "---\n"])
    assert.deepEqual(read({ file }), {
      values: {},
      origins: new Map(),
      problems: [],
      warnings: [],
      isUnreadable: false,
    });
});

test("all errors are reported at once, each with its flag, variable or location in the file", () => {
  const { values, origins } = read({
    flags: new Map([["metrics-address", "10.0.0.:8080"]]),
    environment: { NS_RECORD_TTL: "0", EDGE_DNS_SERVERS: "10.0.0.2" },
    file: "clusterGeoTag: e_u\n",
  });
  const { problems = [] } = parseOperatorConfig(values, origins);
  assert.deepEqual(
    problems.map(({ message }) => message.replace(/; .*/, "")),
    ['settings.yaml:1 clusterGeoTag is "e_u"', 'NS_RECORD_TTL is "0"', '--metrics-address is "10.0.0.:8080"'],
  );
});

test("an error about a secret does not reveal it", () => {
  const environment = {
    CLUSTER_GEO_TAG: "eu",
    EDGE_DNS_SERVERS: "10.0.0.2",
    INFOBLOX_WAPI_PASSWORD: "hunter2",
  };
  const { values, origins } = read({ environment: { ...environment, INFOBLOX_GRID_HOST: "h" } });
  const { problems = [] } = parseOperatorConfig(values, origins);
  assert.deepEqual(
    problems.map(({ variable }) => variable),
    ["INFOBLOX_WAPI_USERNAME"],
  );
  assert.ok(!JSON.stringify(problems).includes("hunter2"));
});

test("every operator variable also has a flag and a file key, and all names are unique", () => {
  const read = new Set<string>();
  for (const provider of ["INFOBLOX_GRID_HOST", "MERIDIAN_RFC2136_SERVERS"]) {
    const given: Record<string, string> = { CLUSTER_GEO_TAG: "eu", [provider]: "10.0.0.1" };
    const environment = new Proxy(given, {
      get(target, name) {
        read.add(String(name));
        return target[String(name)];
      },
    });
    parseOperatorConfig(environment);
  }
  const known = settingDefinitions.map(({ variable }) => variable);
  assert.deepEqual(
    [...read].filter((name) => !known.includes(name)),
    [],
  );
  const unread = settingDefinitions.filter(({ variable, isIgnored }) => !read.has(variable) && !isIgnored);
  assert.deepEqual(unread, []);
  for (const names of [known, settingDefinitions.map(({ flag }) => flag), settingDefinitions.map(settingKey)])
    assert.equal(new Set(names).size, settingDefinitions.length);
});

test("a value in the file is limited in length", () => {
  assert.deepEqual(read({ file: `extGslbClustersGeoTags: ${"a,".repeat(500_000)}a` }).problems, [
    "settings.yaml:1 extGslbClustersGeoTags: exceeds the limit of 1000000 characters; shorten it",
  ]);
});
