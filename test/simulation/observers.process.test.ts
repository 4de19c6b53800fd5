import assert from "node:assert/strict";
import { eventType, ingressType } from "@meridian/kube";
import { ObservedFleet, witness, type Layout } from "./observers/observed-fleet.ts";
import { runObserverSeed, watch } from "./observers/observer-scenario.ts";
import { runThenReport } from "./run-then-report.ts";

const pair: Layout = { tags: ["eu", "us"], hasWitness: false, replicated: [], keyless: [] };
const witnessed: Layout = { ...pair, hasWitness: true };
const [eu, us] = ["198.18.0.1,198.18.0.2", "198.18.1.1,198.18.1.2"];
let withdrawals = 0;

const stays = (fleet: ObservedFleet, answer: string, forMs: number): Promise<void> =>
  watch(fleet, forMs, (answers) =>
    assert.deepEqual(
      new Set(answers),
      new Set([answer]),
      `at ${fleet.simulation.nowMs} ms: ${answers.join(" and ")}`,
    ),
  );

async function withDeadLoadBalancer(layout: Layout): Promise<ObservedFleet> {
  const fleet = await ObservedFleet.open(1, layout);
  for (const site of layout.hasWitness ? ["us", witness] : ["us"])
    for (const address of fleet.addressesOf("eu")) fleet.block(site, address);
  await watch(fleet, 5_000);
  await stays(fleet, us, 1_000);
  return fleet;
}

await runThenReport([
  {
    name: "an observer that has no memory for a peer's probes abstains, reports that, and resumes when they fit",
    async run() {
      const fleet = await ObservedFleet.open(1, {
        ...witnessed,
        replicated: ["us"],
        settings: { us: { MERIDIAN_BUDGET_CACHE_MIB: "1" } },
      });
      const { client } = fleet.clusters.get("eu")!;
      const setHosts = async (length: number) => {
        const rules = ["app", ...Array.from({ length }, (_, at) => `h${at}`)].map((label) => ({
          host: `${label}.cloud.example.com`,
        }));
        const body = { spec: { rules, defaultBackend: { service: { name: "app", port: { number: 80 } } } } };
        await fleet.complete(
          client.patch(ingressType, { namespace: "demo", name: "app" }, { type: "merge", body }),
        );
        await fleet.pass(15_000);
      };
      const refused = () =>
        ["us", "us2"].flatMap((replica) =>
          fleet.clusters
            .get(replica)!
            .operator.readings.budgets!.get("outside-probes")!
            .refused.map(({ name }) => name),
        );
      for (const address of fleet.addressesOf("eu")) fleet.block(witness, address);
      await stays(fleet, `${eu},${us}`, 5_000);
      await setHosts(200);
      assert.deepEqual(refused(), ["eu", "eu"]);
      assert.match(
        JSON.stringify(await fleet.complete(fleet.clusters.get("us")!.client.list(eventType))),
        /does not probe the addresses of eu/,
      );
      // The witness now decides alone.
      await stays(fleet, us, 1_000);
      await setHosts(0);
      assert.deepEqual(refused(), []);
      await stays(fleet, `${eu},${us}`, 1_000);
    },
  },
  {
    name: "with a witness, a cut link moves no traffic, and neither does losing the witness",
    async run() {
      const fleet = await ObservedFleet.open(1, { ...witnessed, replicated: ["us"] });
      fleet.cut("eu", "us");
      await stays(fleet, `${eu},${us}`, 40_000);
      fleet.simulation.heal();
      await stays(fleet, `${eu},${us}`, 5_000);
      fleet.killWitness();
      await stays(fleet, `${eu},${us}`, 20_000);
    },
  },
  ...[false, true].map((isCut) => ({
    name: `with a witness, a dead cluster is out of the answer within 3 s${isCut ? ", also behind a cut link" : ""}`,
    async run() {
      const fleet = await ObservedFleet.open(1, witnessed);
      if (isCut) fleet.cut("eu", "us");
      await fleet.pass(10_000);
      fleet.kill("eu");
      await fleet.pass(3_000);
      await stays(fleet, us, 5_000);
    },
  })),
  {
    name: "an observer whose egress is broken withdraws nobody, also when it is repaired",
    async run() {
      const fleet = await ObservedFleet.open(1, pair);
      const staysPublished = (forMs: number) =>
        watch(fleet, forMs, () =>
          assert.equal(fleet.records("eu", "localtargets-app.cloud.example.com").join(), eu),
        );
      for (const forMs of [1_000, 1_100, 1_300, 1_500, 2_500, 4_000]) {
        fleet.cut("eu", "us");
        await staysPublished(forMs);
        fleet.simulation.heal();
        await staysPublished(15_000);
      }
    },
  },
  {
    name: "a withdrawal outlasts restarts of the owner, the observer and the witness",
    async run() {
      const fleet = await withDeadLoadBalancer(witnessed);
      fleet.killWitness();
      await fleet.startWitness();
      await stays(fleet, us, 12_000);
      for (const tag of ["eu", "us"]) {
        await fleet.stop(tag);
        await stays(fleet, us, 12_000);
        await fleet.start(tag);
        await stays(fleet, us, 15_000);
      }
    },
  },
  {
    name: "a withdrawal outlasts an announced restart of the only observer",
    async run() {
      const fleet = await withDeadLoadBalancer(pair);
      await fleet.stop("us");
      await stays(fleet, us, 15_000);
      await fleet.start("us");
      await stays(fleet, us, 15_000);
    },
  },
  {
    name: "a withdrawn address returns when no other remains, and when it passes again",
    async run() {
      const fleet = await withDeadLoadBalancer(pair);
      await fleet.setReady("us", false);
      await watch(fleet, 1_000);
      await stays(fleet, eu, 3_000);
      await fleet.setReady("us", true);
      fleet.simulation.heal();
      await watch(fleet, 5_000);
      await stays(fleet, `${eu},${us}`, 1_000);
    },
  },
  {
    name: "a witness with wrong or swapped cluster addresses is reported as down",
    async run() {
      const fleet = await ObservedFleet.open(1, witnessed);
      const gauge = async () =>
        (await fleet.registries.get("eu")!.getSingleMetric("meridian_witness_up")!.get()).values[0]!.value;
      const cases = [
        [() => "10.7.7.7", 0],
        [undefined, 1],
        [(tag: string) => (tag === "eu" ? "10.1.0.1" : "10.0.0.1"), 0],
      ] as const;
      for (const [serverOf, expected] of cases) {
        fleet.killWitness();
        await fleet.startWitness(serverOf);
        await stays(fleet, `${eu},${us}`, 25_000);
        assert.equal(await gauge(), expected);
      }
    },
  },
  {
    name: "a cluster without the peer key observes nobody",
    async run() {
      const fleet = await ObservedFleet.open(1, { ...pair, keyless: ["us"] });
      for (const address of fleet.addressesOf("eu")) fleet.block("us", address);
      await stays(fleet, `${eu},${us}`, 15_000);
    },
  },
  {
    name: "an observer does not judge addresses outside its own allowed networks",
    async run() {
      const settings = { us: { MERIDIAN_HEALTH_CHECK_NETWORKS: "198.18.1.0/24,198.18.0.2/32" } };
      const fleet = await ObservedFleet.open(1, { ...pair, settings });
      fleet.block("us", "198.18.0.1");
      await stays(fleet, `${eu},${us}`, 15_000);
    },
  },
  {
    name: "an observer's own and outside probes share its concurrency limit",
    async run() {
      const settings = { us: { MERIDIAN_HEALTH_CHECK_CONCURRENCY: "1" } };
      const fleet = await ObservedFleet.open(1, { ...pair, settings });
      await stays(fleet, `${eu},${us}`, 60_000);
      assert.ok(fleet.connections.get("10.0.0.1")!.most > 1, "eu has the default limit");
      assert.equal(fleet.connections.get("10.1.0.1")!.most, 1);
    },
  },
  ...Array.from({ length: 12 }, (_, index) => ({
    name: `observers and a witness agree on the right answer, seed ${index + 1}`,
    run: async () => void (withdrawals += await runObserverSeed(index + 1)),
  })),
  {
    name: "these seeds withdraw addresses",
    run: async () => assert.ok(withdrawals >= 20, `only ${withdrawals} rounds did`),
  },
]);
