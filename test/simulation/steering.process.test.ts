import assert from "node:assert/strict";
import { dnsEndpointType, type DnsEndpoint } from "@meridian/gslb";
import { nsSet } from "@meridian/meridian/internal/testdata/simulated-parent";
import { runThenReport } from "./run-then-report.ts";
import {
  clients,
  host,
  privateAddress,
  publicAddress,
  SteeredFleet,
  type Layout,
} from "./steering/steered-fleet.ts";
import {
  assertShares,
  fallbackName,
  publicData,
  runSteeringSeed,
  watch,
} from "./steering/steering-scenario.ts";

const tags = ["eu", "us", "za"];
const [eu, us, za] = tags.map(publicAddress) as [string, string, string];
const pair: Layout = {
  tags: ["eu", "us"],
  strategy: { type: "failover", primaryGeoTag: "eu" },
  annotations: {},
  addressesOf: (tag) => [publicAddress(tag)],
};
const roundRobin = { type: "roundRobin" };
const internal = { from: clients.internal };
const drawn = new Set<string>();

function assertAnswer(fleet: SteeredFleet, expected: string, options?: { readonly from: string }): void {
  for (const replica of fleet.clusters.keys())
    assert.equal(fleet.answer(replica, options), expected, replica);
}

async function crash(fleet: SteeredFleet, tag: string, downMs = 0): Promise<void> {
  fleet.kill(tag);
  await fleet.pass(downMs);
  await fleet.start(tag);
}

await runThenReport([
  {
    name: "an invalid only-clusters keeps the last valid set through a restart and an invalid spec",
    async run() {
      const annotations = { "only-clusters": "us", "when-all-down": "all" };
      const fleet = await SteeredFleet.open(1, { ...pair, tags, absent: ["za"], annotations });
      await fleet.annotate({ "only-clusters": "us;eu" }, pair.tags);
      await crash(fleet, "eu");
      await watch(fleet, 5_000);
      assertAnswer(fleet, us);
      assert.match(
        await fleet.condition("eu", "Accepted"),
        /^False InvalidAnnotation: .* the last valid value us stays/,
      );
      await fleet.setReady("us", false);
      await fleet.drain("us");
      await watch(fleet, 3_000);
      assertAnswer(fleet, us);
      await fleet.patch({ spec: { strategy: { type: "nearest" } } }, ["eu"]);
      await fleet.pass(3_000);
      assert.doesNotMatch(publicData(fleet, "eu"), /198\.18\.0\.1/);
    },
  },
  {
    name: "an only-clusters that was never valid permits no cluster",
    async run() {
      const fleet = await SteeredFleet.open(1, { ...pair, annotations: { "when-all-down": "last-healthy" } });
      await fleet.annotate({ "only-clusters": " " });
      await fleet.pass(2_000);
      assertAnswer(fleet, "");
      assert.match(await fleet.condition("eu", "Accepted"), /so no cluster is answered/);
    },
  },
  {
    name: "a condition names an excluded cluster that still publishes its addresses",
    async run() {
      const fleet = await SteeredFleet.open(1, { ...pair, keyless: ["eu"] });
      await fleet.annotate({ "only-clusters": "us" }, ["us"]);
      await fleet.pass(3_000);
      assert.equal(fleet.answer("us"), us);
      assert.match(
        await fleet.condition("us", "PeersEnforcePolicy"),
        /^False ExcludedClusterPublishes: .* excludes eu,/,
      );
      await fleet.annotate({ "only-clusters": "us" }, ["eu"]);
      await fleet.pass(3_000);
      assert.match(await fleet.condition("us", "PeersEnforcePolicy"), /^True/);
    },
  },
  {
    name: "the operator's address filter is the default, and a cluster that it leaves no address says so",
    async run() {
      const addressesOf = (tag: string) => [privateAddress(tag), ...(tag === "us" ? [us] : [])];
      const fleet = await SteeredFleet.open(1, {
        ...pair,
        addressesOf,
        settings: { MERIDIAN_ADDRESS_FILTER: "public" },
      });
      assertAnswer(fleet, us);
      assert.match(
        await fleet.condition("eu", "Healthy"),
        /^False NoAddress: .* passes the address filter public \(it has 10\.100\.0\.1\)$/,
      );
      await fleet.annotate({ "address-filter": "!10.100.1.0/24" });
      await fleet.pass(2_000);
      assertAnswer(fleet, privateAddress("eu"));
    },
  },
  {
    name: "a cluster with only private addresses serves internal clients, also through a peer without the Gslb",
    async run() {
      const addressesOf = (tag: string) => [privateAddress(tag), ...(tag === "us" ? [us] : [])];
      const annotations = { "internal-answers": "true", "when-all-down": "all" };
      const fleet = await SteeredFleet.open(1, { ...pair, tags, absent: ["za"], addressesOf, annotations });
      assertAnswer(fleet, us);
      assertAnswer(fleet, privateAddress("eu"), internal);
      assert.match(publicData(fleet, "eu"), /"sealed=/);
      await fleet.setReady("us", false);
      await watch(fleet, 2_000);
      assertAnswer(fleet, "");
      assertAnswer(fleet, privateAddress("eu"), internal);
      assert.match(
        await fleet.condition("us", "Diverted"),
        /^True AllClustersDown: .* only internal clients are served/,
      );
      await fleet.setReady("eu", false);
      await crash(fleet, "us");
      await watch(fleet, 5_000);
      assertAnswer(fleet, privateAddress("eu"), internal);
    },
  },
  {
    name: "with an invalid spec, private addresses follow health, and a peer without the Gslb keeps the safeguards",
    async run() {
      const addressesOf = (tag: string) => [privateAddress(tag)];
      const fleet = await SteeredFleet.open(1, { ...pair, tags, absent: ["za"], addressesOf });
      await fleet.annotate({ "internal-answers": "true" }, pair.tags);
      await fleet.annotate({ "only-clusters": "eu" }, ["eu"]);
      await fleet.patch({ spec: { strategy: { type: "nearest" } } }, ["eu"]);
      await fleet.pass(3_000);
      assertAnswer(fleet, "");
      assertAnswer(fleet, privateAddress("eu"), internal);
      await fleet.setReady("eu", false);
      await fleet.pass(2_000);
      assert.deepEqual(
        tags.map((tag) => fleet.answer(tag, internal)),
        ["", privateAddress("us"), ""],
      );
    },
  },
  {
    name: "a lost peer's private addresses survive a restart under a split-brain threshold",
    async run() {
      const addressesOf = (tag: string) => [privateAddress(tag)];
      const annotations = { "internal-answers": "true", "fallback-addresses": "192.0.2.99" };
      const fleet = await SteeredFleet.open(1, { ...pair, addressesOf, annotations });
      await fleet.patch({ spec: { strategy: { splitBrainThresholdSeconds: 60 } } });
      await fleet.pass(5_000);
      fleet.kill("eu");
      await fleet.pass(8_000);
      await crash(fleet, "us");
      await fleet.pass(10_000);
      assertAnswer(fleet, privateAddress("eu"), internal);
      assertAnswer(fleet, "192.0.2.99");
      await fleet.pass(50_000);
      assertAnswer(fleet, privateAddress("us"), internal);
    },
  },
  {
    name: "without the peer key, private addresses stay hidden, and conditions say why nobody gets them",
    async run() {
      const { addressesOf: _, ...layout } = pair;
      const fleet = await SteeredFleet.open(1, {
        ...layout,
        keyless: ["eu"],
        annotations: { "internal-answers": "yes" },
      });
      assertAnswer(fleet, eu);
      assertAnswer(fleet, eu, internal);
      for (const tag of pair.tags) assert.doesNotMatch(publicData(fleet, tag), /10\.100\./);
      assert.match(await fleet.condition("eu", "StrategyEffective"), /^False NoPeerKey/);
      assert.match(await fleet.condition("us", "PeersEnforcePolicy"), /^False PrivateAddressesUnknown/);
    },
  },
  {
    name: "a fallback name is a CNAME until another record shares the host",
    async run() {
      const fleet = await SteeredFleet.open(1, {
        ...pair,
        tags,
        absent: ["za"],
        annotations: { "fallback-name": fallbackName },
      });
      for (const tag of pair.tags) await fleet.setReady(tag, false);
      await crash(fleet, "us");
      await watch(fleet, 5_000);
      assertAnswer(fleet, `${fallbackName}.`);
      const metadata = { namespace: "demo", name: "spf", labels: { "k8gb.absa.oss/dnstype": "local" } };
      const spec = { endpoints: [{ dnsName: host, recordType: "TXT", targets: ["v=spf1 -all"] }] };
      const apiVersion = `${dnsEndpointType.group}/${dnsEndpointType.version}`;
      await fleet.complete(
        fleet.clusters
          .get("eu")!
          .client.create<DnsEndpoint>(dnsEndpointType, { apiVersion, kind: "DNSEndpoint", metadata, spec }),
      );
      await fleet.pass(2_000);
      assert.equal(fleet.answer("eu", { type: "ANY" }), '"v=spf1 -all"');
      await fleet.setReady("us", true);
      await fleet.pass(2_000);
      assertAnswer(fleet, us);
      assert.match(
        await fleet.condition("eu", "Accepted"),
        /^False InvalidAnnotation: .* cannot coexist with the TXT record in DNSEndpoint demo\/spf/,
      );
    },
  },
  ...[[], pair.tags].map((keyless) => ({
    name: `a slow start raises the share step by step, and ends when the other cluster fails (${keyless.length} without the key)`,
    async run() {
      const fleet = await SteeredFleet.open(1, {
        ...pair,
        keyless,
        replicated: ["us"],
        annotations: { "slow-start": "90s" },
      });
      const assertShare = (share: number): void => {
        for (const replica of fleet.clusters.keys())
          assertShares(
            fleet.count(replica),
            new Map([
              [eu, share],
              [us, 1 - share],
            ]),
            replica,
          );
      };
      assertAnswer(fleet, eu);
      await crash(fleet, "eu", 6_000);
      await watch(fleet, 6_000);
      assertShare(0.1);
      await watch(fleet, 30_000);
      assertShare(0.4);
      await fleet.stop("eu");
      await fleet.start("eu");
      await watch(fleet, 10_000);
      assertShare(0.5);
      await fleet.setReady("eu", false);
      await fleet.pass(1_500);
      assertAnswer(fleet, us);
      await fleet.setReady("eu", true);
      await watch(fleet, 5_000);
      assertShare(0.1);
      await fleet.setReady("us", false);
      await fleet.pass(2_000);
      await fleet.setReady("us", true);
      await watch(fleet, 3_000);
      assertShares(fleet.count("us"), new Map([[eu, 1]]), "us");
    },
  })),
  {
    name: "under round robin, a slow start leaves the cluster out of most answers",
    async run() {
      const fleet = await SteeredFleet.open(1, {
        ...pair,
        tags,
        strategy: roundRobin,
        annotations: { "slow-start": "90s" },
      });
      await fleet.setReady("za", false);
      await fleet.pass(1_000);
      await fleet.setReady("za", true);
      await watch(fleet, 25_000);
      assertShares(
        fleet.count("eu"),
        new Map([
          [`${eu},${us},${za}`, 0.3],
          [`${eu},${us}`, 0.7],
        ]),
        "eu",
      );
      assert.match(
        await fleet.condition("eu", "Diverted"),
        /^True SlowStart: .* gets 30% of its usual traffic/,
      );
    },
  },
  {
    name: "the clusters agree on each step of a drain with the name server, also across a cut link",
    async run() {
      const fleet = await SteeredFleet.open(1, {
        ...pair,
        tags,
        strategy: roundRobin,
        replicated: ["us"],
        hasParent: true,
      });
      const undrain = await fleet.drain("eu", { "drain-over": "63s", "drain-name-server": "true" });
      await watch(fleet, 10_000);
      fleet.simulation.partition("eu", "za");
      await watch(fleet, 22_000);
      assertShares(
        fleet.count("za"),
        new Map([
          [`${eu},${us},${za}`, 0.5],
          [`${us},${za}`, 0.5],
        ]),
        "za",
      );
      await watch(fleet, 35_000);
      assertShares(fleet.count("za"), new Map([[`${us},${za}`, 1]]), "za");
      assert.equal(nsSet(fleet.parent!), "us+za");
      await undrain();
      await watch(fleet, 5_000);
      assertAnswer(fleet, `${eu},${us},${za}`);
      assert.equal(nsSet(fleet.parent!), "eu+us+za");
    },
  },
  ...Array.from({ length: 10 }, (_, index) => ({
    name: `seed ${index + 1}: the clusters agree, and their shares follow the selection`,
    async run() {
      for (const name of await runSteeringSeed(index + 1)) drawn.add(name);
    },
  })),
  {
    name: "the seeds cover every annotation",
    run: async () => assert.equal(drawn.size, 8),
  },
]);
