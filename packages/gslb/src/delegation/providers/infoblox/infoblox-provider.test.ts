import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Simulation } from "@meridian/runtime/sim";
import { parseOperatorConfig } from "../../../config/operator-config.ts";
import { FakeGrid, type GridZone } from "../../../testdata/fake-grid.ts";
import { answersFrom } from "../../../testdata/zone-answers.ts";
import { peersKnown, serversOf, withPeers, zoneDelegation } from "../../../testdata/zone-samples.ts";
import { openZoneHarness } from "../../../testdata/zone-harness.ts";
import type { DelegatedZone } from "../delegation-provider.ts";
import { InfobloxProvider } from "./infoblox-provider.ts";
import { WapiClient } from "./wapi-client.ts";

const signal = new AbortController().signal;
const zone: DelegatedZone = {
  loadBalancedZone: "cloud.example.com",
  parentZone: "example.com",
  ttlSeconds: 45,
  ownNameServer: "gslb-ns-eu-cloud.example.com",
  ownAddresses: { A: ["192.0.2.1", "192.0.2.2"], AAAA: [] },
  nameServers: ["gslb-ns-eu-cloud.example.com"],
  isLast: true,
};
const entry = (tag: string, address: string): { readonly name: string; readonly address: string } => ({
  name: `gslb-ns-${tag}-cloud.example.com`,
  address,
});
const stored = (...delegateTo: GridZone["delegate_to"]): GridZone => ({
  fqdn: "cloud.example.com",
  view: "default",
  delegate_to: delegateTo,
});

/** A provider and its grid. */
function provided(settings: Readonly<Record<string, string>> = {}): {
  readonly grid: FakeGrid;
  readonly provider: InfobloxProvider;
  readonly warnings: readonly unknown[];
  readonly entries: () => readonly string[] | undefined;
} {
  const { config, problems } = parseOperatorConfig({
    CLUSTER_GEO_TAG: "eu",
    EDGE_DNS_SERVERS: "192.0.2.53",
    INFOBLOX_GRID_HOST: "grid.example.net",
    INFOBLOX_WAPI_USERNAME: "admin",
    INFOBLOX_WAPI_PASSWORD: "secret",
    INFOBLOX_WAPI_VERSION: "2.3.1",
    ...settings,
  });
  assert.ok(config?.provider.kind === "infoblox", problems?.map(({ message }) => message).join());
  const { infoblox } = config.provider;
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "eu", addresses: ["10.0.0.1"] });
  const grid = new FakeGrid();
  const client = new WapiClient({
    clock: runtime.clock,
    network: { httpClient: () => grid.client },
    config: infoblox,
    readCa: async () => undefined,
  });
  const warnings: unknown[] = [];
  const log = { warn: (_: string, fields?: object) => void warnings.push(fields) };
  return {
    grid,
    warnings,
    provider: new InfobloxProvider({ ...infoblox, client, log }),
    entries: () =>
      [...grid.zones.values()][0]?.delegate_to.map(({ name, address }) => `${name.slice(8, 10)} ${address}`),
  };
}

test("Infoblox: an absent zone is created", async () => {
  const { grid, provider } = provided();
  await provider.ensure(zone, signal);
  assert.deepEqual(
    [...grid.zones.values()],
    [
      {
        fqdn: "cloud.example.com",
        delegate_to: [entry("eu", "192.0.2.1"), entry("eu", "192.0.2.2")],
        comment: "created by k8gb",
        disable: false,
        locked: false,
        delegated_ttl: 45,
        use_delegated_ttl: true,
        view: "default",
        zone_format: "FORWARD",
      },
    ],
  );
  assert.equal(grid.openSessions, 0, "the session was closed");
  assert.equal(grid.logins, 1);
});

test("Infoblox: this cluster's entries are replaced, and those of others are kept", async () => {
  const { grid, provider, entries } = provided();
  grid.add(stored(entry("eu", "192.0.2.1"), entry("us", "192.0.2.2")));
  await provider.ensure(zone, signal);
  assert.deepEqual(entries(), ["eu 192.0.2.1", "eu 192.0.2.2", "us 192.0.2.2"]);
  assert.equal([...grid.zones.values()][0]?.comment, "updated by k8gb");
  await provider.ensure({ ...zone, ownAddresses: { A: ["192.0.2.9"], AAAA: ["2001:db8::9"] } }, signal);
  assert.deepEqual(entries(), ["us 192.0.2.2", "eu 192.0.2.9", "eu 2001:db8::9"]);
});

test("Infoblox: entries are kept for a family whose lookup failed", async () => {
  const { grid, provider, entries } = provided();
  grid.add(stored(entry("eu", "192.0.2.9"), entry("eu", "2001:db8::9"), entry("us", "192.0.2.2")));
  await provider.ensure({ ...zone, unknownFamily: "AAAA" }, signal);
  const wanted = ["eu 192.0.2.1", "eu 192.0.2.2", "us 192.0.2.2", "eu 2001:db8::9"];
  assert.deepEqual(entries(), wanted);
  const AAAA = ["2001:db8::9"];
  await provider.ensure(
    { ...zone, ownAddresses: { ...zone.ownAddresses, AAAA }, unknownFamily: "AAAA" },
    signal,
  );
  assert.deepEqual(entries(), wanted);
});

test("nothing is written if the grid is up to date", async () => {
  const { grid, provider } = provided();
  await provider.ensure(zone, signal);
  grid.requests.length = 0;
  await provider.ensure(zone, signal);
  assert.deepEqual(grid.requests, ["GET zone_delegated", "POST logout"]);
});

test("Infoblox: a concurrent write by another cluster loses neither cluster's entries", async () => {
  const { grid, provider, entries } = provided();
  grid.add(stored());
  let writes = 0;
  grid.onWrite = () => {
    writes += 1;
    // The other cluster read before this write and wrote after it.
    if (writes === 1)
      for (const [ref, each] of grid.zones)
        grid.zones.set(ref, { ...each, ...stored(entry("us", "198.51.100.1")) });
  };
  await provider.ensure(zone, signal);
  assert.deepEqual(entries(), ["eu 192.0.2.1", "eu 192.0.2.2", "us 198.51.100.1"]);
});

test("Infoblox: a withdrawal removes only this cluster's entries, and the last cluster deletes the zone", async () => {
  const { grid, provider, entries } = provided();
  grid.add(stored(entry("eu", "192.0.2.1"), entry("us", "198.51.100.1")));
  // The grid's entries decide whether this is the last cluster.
  assert.equal(await provider.withdraw(zone, signal), "withdrawn");
  assert.deepEqual(entries(), ["us 198.51.100.1"]);
  const us = { ...zone, ownNameServer: "gslb-ns-us-cloud.example.com" };
  assert.equal(await provider.withdraw(us, signal), "withdrawn");
  assert.equal(grid.zones.size, 0);
});

test("withdrawing a zone that is missing or deleted concurrently succeeds", async () => {
  const { grid, provider } = provided();
  assert.equal(await provider.withdraw(zone, signal), "withdrawn");
  grid.add(stored(entry("eu", "192.0.2.1")));
  grid.override = ({ method }) => {
    if (method === "DELETE") grid.zones.clear();
    return undefined;
  };
  assert.equal(await provider.withdraw(zone, signal), "withdrawn");
});

test("a delegation is created in an explicitly chosen view, with a warning about the other view's", async () => {
  const { grid, provider, warnings } = provided({ INFOBLOX_DNS_VIEW: "internal" });
  grid.views.add("internal");
  grid.add(stored(entry("us", "198.51.100.1")));
  await provider.ensure(zone, signal);
  assert.deepEqual(
    [...grid.zones.values()].map(({ view, delegate_to }) => `${view} ${delegate_to.length}`),
    ["default 1", "internal 2"],
  );
  assert.deepEqual(warnings, [{ zone: "cloud.example.com", view: "internal", otherViews: ["default"] }]);
});

const external = (...delegateTo: GridZone["delegate_to"]): GridZone => ({
  ...stored(...delegateTo),
  view: "external",
});
const wrongView = /delegated in view "external", but only view "\w+" is updated; correct INFOBLOX_DNS_VIEW/;

for (const [name, view, other, isCreated] of [
  ["lists this cluster", "default", external(entry("EU", "192.0.2.9")), false],
  ["lists this cluster", "internal", external(entry("eu", "192.0.2.9")), false],
  ["lists only a peer", "default", external(entry("us", "198.51.100.1")), false],
  ["lists unrelated servers", "default", external({ name: "ns.example.net", address: "192.0.2.9" }), true],
  ["is disabled", "default", { ...external(entry("eu", "192.0.2.9")), disable: true }, true],
] as const)
  test(`Infoblox: ${isCreated ? "a" : "no"} delegation is created in view ${view} if another view's ${name}`, async () => {
    const { grid, provider } = provided({ INFOBLOX_DNS_VIEW: view });
    grid.views.add(view);
    const ref = grid.add(structuredClone(other));
    if (isCreated) await provider.ensure(zone, signal);
    else await assert.rejects(provider.ensure(zone, signal), wrongView);
    assert.deepEqual([grid.zones.size, grid.zones.get(ref)], [isCreated ? 2 : 1, other]);
  });

test("Infoblox: this cluster's entries in another view are reported once they are stale", async () => {
  const { grid, provider, entries } = provided();
  grid.add(stored());
  grid.add(external(entry("eu", "192.0.2.1"), entry("eu", "192.0.2.2")));
  await provider.ensure(zone, signal);
  const moved = { ...zone, ownAddresses: { A: ["192.0.2.9"], AAAA: [] } };
  await assert.rejects(provider.ensure(moved, signal), wrongView);
  assert.deepEqual(entries(), ["eu 192.0.2.9"]);
  await assert.rejects(provider.withdraw(moved, signal), wrongView);
  assert.deepEqual([...grid.zones.values()], [external(entry("eu", "192.0.2.1"), entry("eu", "192.0.2.2"))]);
});

test("Infoblox: MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS allows split-horizon delegations", async () => {
  const { grid, provider, warnings } = provided({ MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS: "true" });
  grid.add(external(entry("eu", "192.0.2.9")));
  await provider.ensure(zone, signal);
  assert.equal(grid.zones.size, 2);
  await provider.withdraw(zone, signal);
  assert.deepEqual([[...grid.zones.values()], warnings], [[external(entry("eu", "192.0.2.9"))], []]);
});

test("Infoblox: a disabled delegation is updated and reported, and stays disabled", async () => {
  const { grid, provider, entries } = provided();
  const ref = grid.add({ ...stored(entry("us", "198.51.100.1")), disable: true });
  for (let reconciles = 0; reconciles < 2; reconciles += 1)
    await assert.rejects(provider.ensure(zone, signal), /in view "default" is disabled; enable it/);
  assert.deepEqual(entries(), ["eu 192.0.2.1", "eu 192.0.2.2", "us 198.51.100.1"]);
  assert.equal(await provider.withdraw(zone, signal), "withdrawn");
  assert.deepEqual([entries(), grid.zones.get(ref)?.["disable"]], [["us 198.51.100.1"], true]);
  grid.zones.set(ref, { ...stored(), disable: false });
  await provider.ensure(zone, signal);
});

const text = (status: number, body: string): ReturnType<NonNullable<FakeGrid["override"]>> => ({
  status,
  headers: {},
  body: new TextEncoder().encode(body),
});

const outages: readonly {
  readonly name: string;
  readonly answer: ReturnType<typeof text>;
  readonly says: RegExp;
}[] = [
  { name: "a grid that is down", answer: text(503, "<html>sorry</html>"), says: /failed with HTTP 503/ },
  {
    name: "a refusal",
    answer: text(400, '{"Error":"AdmConProtoError: no","code":"x","text":"no such field"}'),
    says: /GET zone_delegated at grid.example.net failed with HTTP 400 \(no such field\)/,
  },
  {
    name: "a truncated response",
    answer: text(200, '[{"_ref":"zone_dele'),
    says: /returned invalid JSON/,
  },
  ...Object.entries({
    "nested arrays": "[".repeat(50_001) + "]".repeat(50_001),
    "empty objects": JSON.stringify(Array(25_001).fill({})),
    numbers: JSON.stringify(Array(50_001).fill(0)),
  }).map(([values, body]) => ({
    name: `a response with too many ${values}`,
    answer: text(200, body),
    says: /GET zone_delegated at grid.example.net returned more than 50000 JSON values$/,
  })),
  {
    name: "a refusal with too many values",
    answer: text(500, JSON.stringify({ text: "not parsed", trace: Array(50_000).fill(0) })),
    says: /failed with HTTP 500$/,
  },
  {
    name: "a response above 4 MiB",
    answer: text(200, " ".repeat(4 * 2 ** 20 + 1)),
    says: /returned more than 4194304 bytes$/,
  },
  {
    name: "a response that is not a list",
    answer: text(200, '{"result":[]}'),
    says: /expected a list of delegated zones/,
  },
  ...["[null]", "[[]]", '["x"]'].map((body) => ({
    name: `the response ${body}`,
    answer: text(200, body),
    says: /invalid WAPI response for cloud.example.com: a delegated zone is not an object$/,
  })),
  {
    name: "a name server that is null",
    answer: text(200, '[{"_ref":"zone_delegated/x","delegate_to":[null]}]'),
    says: /no valid _ref or delegate_to/,
  },
  {
    name: "an object without its reference",
    answer: text(200, '[{"delegate_to":[]}]'),
    says: /no valid _ref/,
  },
  {
    name: "an object without its servers",
    answer: text(200, '[{"_ref":"zone_delegated/x"}]'),
    says: /no valid _ref or delegate_to/,
  },
];

for (const { name, answer, says } of outages)
  test(`${name} is not an absent zone, and nothing is written`, async () => {
    const { grid, provider, entries } = provided();
    grid.add(stored(entry("us", "198.51.100.1")));
    grid.override = ({ method }) => (method === "GET" ? answer : undefined);
    for (const attempt of [provider.ensure(zone, signal), provider.withdraw(zone, signal)])
      await assert.rejects(attempt, says);
    assert.deepEqual(entries(), ["us 198.51.100.1"]);
    assert.ok(
      grid.requests.every((request) => request === "GET zone_delegated" || request === "POST logout"),
    );
  });

test("a response in chunks of one byte is read whole, and takes no array per chunk", async () => {
  const { grid, provider } = provided();
  const found = [{ _ref: "zone_delegated/x", delegate_to: [entry("us", "198.51.100.1")] }];
  const bytes = Buffer.from(JSON.stringify(found).padStart(100_000));
  setFlagsFromString("--expose-gc");
  const liveBytes = (): number => runInNewContext("gc()") ?? process.memoryUsage().heapUsed;
  let grownBytes = 0;
  async function* body(): AsyncIterable<Uint8Array> {
    const before = liveBytes();
    for (let at = 0; at < bytes.length; at++) yield bytes.subarray(at, at + 1);
    grownBytes = liveBytes() - before;
  }
  grid.override = () => ({ status: 200, headers: {}, body: body() });
  assert.deepEqual(await provider.members(zone, signal), ["gslb-ns-us-cloud.example.com"]);
  assert.ok(grownBytes < 40 * bytes.length, `the heap grew by ${grownBytes} bytes`);
});

test("the error for a wrong password omits it, and a failed logout does not hide the result", async () => {
  const wrong = provided({ INFOBLOX_WAPI_PASSWORD: "guess" });
  await assert.rejects(wrong.provider.ensure(zone, signal), (error: Error) => {
    assert.match(
      error.message,
      /failed with HTTP 401; check INFOBLOX_WAPI_USERNAME and INFOBLOX_WAPI_PASSWORD/,
    );
    assert.ok(!error.message.includes("guess"));
    return true;
  });
  const { grid, provider, entries } = provided();
  grid.override = ({ target }) => (target.endsWith("/logout") ? text(500, "") : undefined);
  await provider.ensure(zone, signal);
  assert.equal(entries()?.length, 2);
});

test("Infoblox: members are read from the grid", async () => {
  const { grid, provider } = provided();
  assert.deepEqual(await provider.members(zone, signal), []);
  grid.add(stored(entry("US", "198.51.100.1"), entry("eu", "192.0.2.1"), entry("eu", "192.0.2.2")));
  assert.deepEqual(await provider.members(zone, signal), [
    "gslb-ns-eu-cloud.example.com",
    "gslb-ns-us-cloud.example.com",
  ]);
});

test("Infoblox: the version may be written with or without its v", async () => {
  for (const version of ["v2", "2.3.1", ""]) {
    const { provider, entries } = provided({ INFOBLOX_WAPI_VERSION: version });
    await provider.ensure(zone, signal);
    assert.equal(entries()?.length, 2);
  }
});

for (const raced of ["POST", "PUT"])
  test(`Infoblox: a ${raced} that fails because another cluster recreated the zone is retried`, async () => {
    const { grid, provider, entries } = provided();
    if (raced === "PUT") grid.add(stored());
    grid.override = ({ method }) => {
      if (method !== raced) return undefined;
      grid.override = undefined;
      grid.zones.clear();
      grid.add(stored(entry("us", "198.51.100.1")));
      return undefined;
    };
    await provider.ensure(zone, signal);
    assert.deepEqual(entries(), ["eu 192.0.2.1", "eu 192.0.2.2", "us 198.51.100.1"]);
  });

test("Infoblox: an error that no other cluster caused is reported unchanged", async () => {
  await assert.rejects(
    provided({ INFOBLOX_DNS_VIEW: "none" }).provider.ensure(zone, signal),
    /View none not found/,
  );
});

test("Infoblox: the last write attempt succeeds only if the read-back confirms it", async () => {
  const { grid, provider } = provided();
  const ref = grid.add(stored());
  let losses = 7;
  grid.onWrite = () => {
    if (losses-- > 0) grid.zones.set(ref, stored());
  };
  await assert.rejects(provider.ensure(zone, signal), /concurrent updates keep overwriting/);
  await provider.ensure(zone, signal);
});

test("Infoblox: entries overwritten after the read-back are restored within seconds, and then writes stop", async () => {
  const { grid, provider, entries } = provided();
  const { controller, settle } = openZoneHarness({ zones: [zoneDelegation("a-x", "a.x")], provider });
  await settle();
  controller.enqueueAll();
  await settle();
  for (const each of grid.zones.values()) each.delegate_to = [entry("us", "198.51.100.1")];
  await settle(20_000);
  assert.deepEqual(entries(), ["eu 192.0.2.1", "us 198.51.100.1"]);
  const { logins } = grid;
  await settle(200_000);
  assert.equal(grid.logins, logins);
});

test("Infoblox: a changed TTL is applied to an existing zone once, so that clusters do not fight", async () => {
  const { grid, provider } = provided();
  const ref = grid.add(stored());
  for (const expected of [45, 30]) {
    grid.zones.set(ref, { ...stored(), delegated_ttl: 30, use_delegated_ttl: true });
    await provider.ensure(zone, signal);
    assert.equal(grid.zones.get(ref)?.["delegated_ttl"], expected);
  }
});

test("Infoblox: a drained cluster removes its entries, unless they are the last", async () => {
  const { grid, provider, entries } = provided();
  const ref = grid.add(stored(entry("eu", "192.0.2.1"), entry("us", "198.51.100.1")));
  await provider.ensure({ ...zone, isDrained: true }, signal);
  assert.deepEqual(entries(), ["us 198.51.100.1"]);
  grid.zones.set(ref, stored(entry("eu", "192.0.2.1")));
  await provider.ensure({ ...zone, isDrained: true }, signal);
  assert.deepEqual(entries(), ["eu 192.0.2.1", "eu 192.0.2.2"]);
});

test("Infoblox: a drained peer keeps its addresses without glue, until ten minutes after the drain", async () => {
  const answers = new Map(peersKnown);
  const drains = [{ geoTag: "us", nameServer: true, source: "" }];
  const login = { INFOBLOX_WAPI_USERNAME: "admin", INFOBLOX_WAPI_PASSWORD: "secret" };
  const { objects, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { ...withPeers, ...login, INFOBLOX_GRID_HOST: "grid.example.net" },
    answer: answersFrom(answers),
    drains,
  });
  const peers = (): readonly string[] =>
    serversOf(objects.get("a-x")).filter((each) => !each.includes("-eu-"));
  await settle();
  for (const tag of ["us", "za"]) answers.delete(`gslb-ns-${tag}-a.x A`);
  const us = ["gslb-ns-us-a.x 198.51.100.1", "gslb-ns-us-a.x 198.51.100.2"];
  await settle(900_000);
  assert.deepEqual(peers(), us);
  drains.length = 0;
  await settle(500_000);
  assert.deepEqual(peers(), us);
  await settle(200_000);
  assert.deepEqual(peers(), []);
});
