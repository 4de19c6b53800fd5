import assert from "node:assert/strict";
import { before, test } from "node:test";
import { readFleet, type Diagnosis, type PlanRequest } from "@meridian/gslb";
import { checkManifests } from "@meridian/gslb/internal/commands";
import { ingressType } from "@meridian/kube";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";
import { openReaderFleet, type ReaderFleet } from "../testdata/reader-fleet.ts";
import { planReport, planText } from "./plan-text.ts";
import { parseManifestFile } from "./read-manifests.ts";

const parse = (text: string) => parseManifestFile(Buffer.from(text), { name: "a.yaml", namespace: "demo" });

function gslb({
  name = "main",
  strategy = "type: failover, primaryGeoTag: eu",
  annotations = "",
  ref = name,
  more = "",
}: Record<string, string> = {}): string {
  return `---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata: { name: ${name}, annotations: { ${annotations} } }
spec: { strategy: { ${strategy} }, resourceRef: { apiVersion: networking.k8s.io/v1, kind: Ingress, name: ${ref} }, ${more} }
`;
}

function ingress({
  name = "main",
  host = `main.${zone}`,
  service = "main",
  annotations = "",
}: Record<string, string> = {}): string {
  return `---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: ${name}, annotations: { ${annotations} } }
spec: { rules: [{ host: ${host}, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: ${service}, port: { number: 80 } } } }] } }] }
`;
}

function findings(text: string): string {
  const parsed = parse(text);
  return [...parsed.findings, ...checkManifests(parsed.manifests).findings]
    .map(({ severity, message }) => `${severity}: ${message}`)
    .join("\n");
}

const mistakes: readonly (readonly [string, RegExp])[] = [
  [gslb({ strategy: "type: Failover" }), /^error: spec.strategy.type is "Failover"/],
  [gslb({ strategy: "type: failover" }), /^warning: spec.strategy.primaryGeoTag is not set/],
  [gslb({ strategy: "type: geoip, dnsTtlSeconds: long" }), /^error: spec.strategy.dnsTtlSeconds: /],
  [gslb().replace("Gslb", "GSLB"), /^error: kind is GSLB; it must be Gslb/],
  [
    gslb({ annotations: "meridian.io/deletion-grace: 5m" }),
    /^error: .* rename it to meridian\/deletion-grace$/,
  ],
  [
    ingress({ annotations: "k8gb.io/deletion-grace: 5m" }),
    /^error: .* rename it to meridian\/deletion-grace$/,
  ],
  [
    gslb({ annotations: "meridian/deletion-grace: 5m" }).replace("annotations", "labels"),
    /^error: label .* is ignored/,
  ],
  [gslb({ more: "stratgy: {}" }), /^error: spec.stratgy is an unknown field/],
  [gslb({ annotations: "meridian/min-ready: 3" }), /^error: annotation meridian\/min-ready must be a string/],
  [
    gslb({ annotations: "meridian/deletion-grace: soon" }),
    /^error: annotation meridian\/deletion-grace is ignored/,
  ],
  [
    gslb({ annotations: "meridian/failbak-delay: 5m" }),
    /^error: annotation meridian\/failbak-delay is unknown/,
  ],
  [gslb({ annotations: "k8gb.io/exposed-ip-addresses: 192.0.2" }), /^error: .*exposed-ip-addresses/],
  [gslb().replace("v1beta1", "v1"), /^error: apiVersion is k8gb.io\/v1; it must be/],
  [gslb().replace("kind: Ingress", "kind: Pod"), /^error: .*Pod not supported/],
  [
    gslb() + gslb({ name: "other", ref: "main" }) + ingress(),
    /^error: host main\..* is also used by Gslb demo\/main/,
  ],
  [ingress({ annotations: "k8gb.io/strategy: failover" }), /^error: .*requires k8gb.io\/primary-geotag/],
  [
    ingress({ annotations: "meridian/min-ready: '2'" }),
    /^warning: this Ingress has no annotation k8gb.io\/strategy/,
  ],
  ["kind: Gslb\nmetadata: {}", /^error: apiVersion or metadata.name is missing/],
  ["a: [", /^error: /],
];
for (const [index, [text, expected]] of mistakes.entries())
  test(`offline mistake ${index + 1}: ${expected.source}`, () => assert.match(findings(text), expected));

test("valid manifests have no findings, however they are saved", () => {
  const text = `${gslb()}---\n# Source: empty.yaml\n---\nreplicas: 3\n${ingress()}`;
  const list = JSON.stringify({
    apiVersion: "v1",
    kind: "List",
    items: parse(text).manifests.map(({ object }) => object),
  });
  for (const saved of [
    text,
    `\uFEFF${text.replaceAll("\n", "\r\n")}`,
    list,
    text.replaceAll("annotations: {  }", "annotations: null"),
  ])
    assert.deepEqual([findings(saved), checkManifests(parse(saved).manifests).gslbs.size], ["", 1]);
});

let world: ReaderFleet;
let view: Diagnosis;
before(async () => {
  world = await openReaderFleet({ eu: "keyed", us: "keyed" });
  view = await world.read();
});

async function plan(
  text: string,
  options: Omit<PlanRequest, "manifests"> = {},
  from = view,
): Promise<readonly string[]> {
  const result = await world.fleet.complete(from.plan({ manifests: parse(text).manifests, ...options }));
  return [
    ...result.hosts.map(({ host, change, to }) =>
      `${host.split(".")[0]} ${change} ${Object.keys(to).sort().join("+")}`.trim(),
    ),
    ...result.policyDifferences.map(({ setting, values }) => `${setting} ${JSON.stringify(values)}`),
    ...result.findings.map(({ message }) => message.split(";")[0]!),
  ];
}

test("an Ingress that is too complex is reported once, with or without its Gslb", async () => {
  const paths = Array.from({ length: 1_000 }, (_, at) => `{ backend: { service: { name: s${at} } } }, `);
  const text = ingress().replace("paths: [", `paths: [${paths.join("")}`);
  const expected = [`Ingress demo/main routes host main.${zone} to over 1,000 distinct backends`];
  assert.deepEqual(await plan(text), expected);
  const unchanged = gslb({ annotations: "k8gb.io/exposed-ip-addresses: 192.0.2.1" });
  assert.deepEqual(await plan(text + unchanged, { applyTo: ["eu"] }), expected);
});

test("an Ingress that changes its host or backend changes the answers", async () => {
  assert.deepEqual(await plan(ingress()), []);
  assert.deepEqual(await plan(ingress({ host: `new.${zone}` })), ["main vanish", "new appear eu"]);
  assert.deepEqual(await plan(ingress({ service: "absent" }), { applyTo: ["eu"] }), ["main move us"]);
  assert.deepEqual(await plan(ingress({ service: "absent" })), ["main fail"]);
});

test("a policy that reaches only some clusters differs, also from a cluster without a context", async () => {
  const text = gslb({
    strategy: "type: failover, primaryGeoTag: us",
    annotations: "k8gb.io/exposed-ip-addresses: 192.0.2.1",
  });
  const difference = 'primaryGeoTag {"eu":"us","us":"eu"}';
  assert.deepEqual(await plan(text, { applyTo: ["eu"] }), ["main move eu+us", difference]);
  assert.deepEqual(await plan(text, {}, await world.read(world.all.slice(0, 1))), [
    "main move us",
    difference,
  ]);
});

test("a plan names the settings that would change, and the fallback name that would be answered", async () => {
  const detailsOf = async (text: string) => {
    const { hosts } = await world.fleet.complete(view.plan({ manifests: parse(text).manifests }));
    return hosts.map(({ change, details = [] }) => [
      change,
      ...details.filter((each) => /slow|fallback.name/.test(each)),
    ]);
  };
  const annotations = "meridian/slow-start: 5m, k8gb.io/exposed-ip-addresses: 192.0.2.1";
  assert.deepEqual(await detailsOf(gslb({ annotations })), [["change", "meridian/slow-start: unset → 300s"]]);
  const sorry = gslb({ annotations: "meridian/fallback-name: sorry.example.net" });
  assert.deepEqual(await detailsOf(sorry + ingress({ service: "absent" })), [
    [
      "fail",
      "meridian/fallback-name: unset → sorry.example.net",
      "the fallback name sorry.example.net would be answered",
    ],
  ]);
});

test("a drain ConfigMap moves the hosts that it names, and an invalid one is an error", async () => {
  const drain = (data: string): string =>
    `{ apiVersion: v1, kind: ConfigMap, metadata: { name: d, labels: { meridian/drain: "true" } }, data: { ${data} } }`;
  assert.deepEqual(await plan(drain("cluster: EU")), ["app move us", "main move us"]);
  assert.deepEqual(await plan(drain(`cluster: eu, hosts: main.${zone}`)), ["main move us"]);
  assert.match(findings(drain("cluster: eu, until: soon")), /^error: .*until/);
});

test("a plan says that a drain is gradual, and an invalid duration is an error", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const drain = (over: string): string =>
    `{ apiVersion: v1, kind: ConfigMap, data: { cluster: eu, until: "2099-01-31T18:00:00Z" }, metadata: { name: d,
      labels: { meridian/drain: "true" }, annotations: { meridian/drain-over: ${over}, meridian/undrain-over: 30m } } }`;
  const { hosts } = await fleet.complete((await read()).plan({ manifests: parse(drain("10m")).manifests }));
  assert.deepEqual(hosts[0]!.details, [
    "eu is drained by ConfigMap demo/d until 2099-01-31T18:00:00Z; its share falls gradually over 10m; it returns gradually in the last 30m",
  ]);
  assert.match(findings(drain("slowly")), /^error: the annotation meridian\/drain-over is "slowly"/);
});

test("a plan names a changed address filter, but not an operator's default that stays", async () => {
  const { fleet, read } = await openReaderFleet(
    { eu: "keyed", us: "keyed" },
    {},
    { us: { MERIDIAN_ADDRESS_FILTER: "public" } },
  );
  const from = await read();
  const detailsOf = async (annotations: string) => {
    const { hosts } = await fleet.complete(from.plan({ manifests: parse(gslb({ annotations })).manifests }));
    return hosts.flatMap(({ details = [] }) => details.filter((each) => each.startsWith("meridian/")));
  };
  assert.deepEqual(await detailsOf("meridian/address-filter: 192.0.2.0/24"), [
    "meridian/address-filter: unset → 192.0.2.0/24",
    "meridian/address-filter: public → 192.0.2.0/24",
  ]);
  assert.deepEqual(await detailsOf("meridian/slow-start: 5m"), ["meridian/slow-start: unset → 300s"]);
});

test("a prune removes a host only if no cluster keeps it", async () => {
  assert.deepEqual(await plan(ingress(), { prunedNamespaces: ["demo"] }), ["app vanish", "main vanish"]);
  assert.deepEqual(await plan(ingress(), { prunedNamespaces: ["demo"], applyTo: ["eu"] }), [
    "app move us",
    "main move us",
  ]);
});

test("a pruned host vanishes after the grace period of its annotation, or of the fleet", async () => {
  const fleet = await DrainTestFleet.open(
    { eu: "keyed", us: "static" },
    { "meridian/deletion-grace": "30m" },
    { eu: { MERIDIAN_DELETION_GRACE_SECONDS: "600" } },
  );
  const { runtime } = fleet.simulation.node({ name: "user", addresses: ["10.0.1.1"] });
  const from = await fleet.complete(
    readFleet(runtime, [{ name: "eu", client: fleet.clusters.get("eu")!.client }]),
  );
  const planned = (text: string, prunedNamespaces: readonly string[]) =>
    fleet.complete(from.plan({ manifests: parse(text).manifests, prunedNamespaces }));
  const pruned = await planned(ingress(), ["demo"]);
  assert.deepEqual(
    pruned.hosts.map(({ change, graceSeconds }) => [change, graceSeconds]),
    [
      ["vanish", 600],
      ["vanish", 1800],
    ],
  );
  const text = planText(planReport(pruned, 0)).join("\n");
  assert.match(text, /^main\S+ +vanish in 30 min +eu 100%/m);
  assert.match(text, /2 hosts would vanish after a grace period\.$/);
  // A host that leaves its Ingress has no grace period.
  const [renamed] = (await planned(ingress({ host: `new.${zone}` }), [])).hosts;
  assert.deepEqual([renamed!.change, renamed!.graceSeconds], ["vanish", undefined]);
});

test("a prune removes the host of an annotated Ingress that the manifests lack", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "static" });
  const text = ingress({ name: "shop", host: `shop.${zone}`, annotations: "k8gb.io/strategy: roundRobin" });
  await fleet.complete(
    fleet.clusters.get("eu")!.client.create(ingressType, parse(text).manifests[0]!.object),
  );
  await fleet.pass(5_000);
  const from = await read();
  const vanishing = async (kept: string) => {
    const { hosts } = await fleet.complete(
      from.plan({ manifests: parse(kept).manifests, prunedNamespaces: ["demo"] }),
    );
    return hosts.some(({ host, change }) => host === `shop.${zone}` && change === "vanish");
  };
  assert.deepEqual([await vanishing(text), await vanishing(ingress())], [false, true]);
});

test("mistakes that depend on the clusters are found", async () => {
  const other = gslb({ name: "other", strategy: "type: roundRobin, weight: { mars: 1 }" });
  const result = await plan(
    other + ingress({ name: "other", host: "a.example.net" }) + gslb({ name: "twin", ref: "app" }),
  );
  assert.deepEqual(result, [
    `host a.example.net is not in a delegated zone (${zone})`,
    "spec.strategy.weight.mars is ignored because mars is not a known cluster (eu, us)",
    `host app.${zone} is also used by Gslb demo/app`,
  ]);
});

test("drains beyond the size limit are errors, and expired or repeated ones, or another cluster's, do not count", () => {
  const wave = (index: number, more = ""): string => {
    const hosts = Array.from({ length: 100 }, (_, host) => `h${1000 + index * 100 + host}.${zone}`).join(" ");
    return `---\n{ apiVersion: v1, kind: ConfigMap, metadata: { name: w${index}, labels: { meridian/drain: "true" } }, data: { cluster: eu, hosts: ${hosts}, ${more} } }\n`;
  };
  const waves = [
    wave(0, 'until: "2020-01-01T00:00:00Z"'),
    ...[1, 1, 2, 3, 4, 5, 6, 7, 8].map((index) => wave(index)),
    wave(9).replace("cluster: eu", "cluster: us"),
  ];
  const checked = checkManifests(parse(waves.join("")).manifests, Date.parse("2021-01-01T00:00:00Z"));
  assert.deepEqual(
    checked.findings.map(
      ({ severity, object, message }) => `${severity} ${object}: ${message.split(";")[0]}`,
    ),
    ["error ConfigMap demo/w8: the active drains would exceed 24000 bytes"],
  );
});
