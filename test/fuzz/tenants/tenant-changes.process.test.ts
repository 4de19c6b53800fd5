import assert from "node:assert/strict";
import { test } from "node:test";
import { namespaceType } from "@meridian/kube";
import { createDnsService } from "@meridian/meridian/internal/testdata/demo-objects";
import { SimulatedFleet } from "@meridian/meridian/internal/testdata/simulated-fleet";
import { fuzzRuns, pick, seededIntegers } from "../fuzz-seed.ts";
import { applyObject } from "./apply-object.ts";
import {
  addressesOf,
  changed,
  hostsMax,
  namesOf,
  namespaces,
  recordsMax,
  smallObjects,
  type App,
  type TenantObject,
} from "./tenant-model.ts";

// Tenants change their objects at random under a small budget. After each burst of changes, the rules of docs/budget.md must hold.

const rounds = 15;
const replicas = ["eu", "eu2"];
/** Ignored objects are fetched again at intervals of up to three minutes. */
const settleMsMax = 240_000;

class TenantFleet extends SimulatedFleet {
  readonly objects = [...smallObjects];
  /** The hosts that have been answered since they were last declared. */
  readonly #served = new Set<string>();

  static async open(seed: number, budget: Record<string, string>): Promise<TenantFleet> {
    const fleet = new TenantFleet({ seed });
    const settings = { EDGE_DNS_SERVERS: "10.0.0.9", MERIDIAN_LEADER_ELECTION: "true", ...budget };
    fleet.add("eu", "10.0.0.1", { settings });
    fleet.addReplica("eu2", "10.0.0.2", "eu");
    const { client } = await fleet.start("eu");
    await fleet.complete(createDnsService(client, ["10.0.0.1", "10.0.0.2"]));
    await fleet.start("eu2");
    for (const name of namespaces)
      await fleet.complete(
        client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name } }),
      );
    await fleet.shrink();
    return fleet;
  }

  get isRefusing(): boolean {
    return [...this.clusters.get("eu")!.operator.readings.budgets!.values()].some(
      ({ refused }) => refused.length > 0,
    );
  }

  async set(at: number, object: TenantObject): Promise<void> {
    this.objects[at] = object;
    if (object.kind === "app")
      for (const host of namesOf(object, hostsMax).slice(object.hasGslb ? object.hosts : 0))
        this.#served.delete(host);
    await this.complete(applyObject(this.clusters.get("eu")!.client, object));
  }

  async shrink(): Promise<void> {
    for (const [at, object] of smallObjects.entries()) await this.set(at, object);
  }

  /** Waits until the rules hold, and the answers have not changed for a while. @returns the answers */
  async settle(): Promise<Map<string, string[]>> {
    let before: unknown;
    for (let waitedMs = 0; ; waitedMs += 15_000) {
      await this.pass(15_000);
      const answers = this.#answers("eu");
      try {
        assert.deepEqual(before, answers, "the answers keep changing");
        assert.deepEqual(this.#answers("eu2"), answers, "the replicas differ");
        this.#check(answers);
        for (const host of this.objects.flatMap(declaredNames)) if (answers.has(host)) this.#served.add(host);
        return answers;
      } catch (error) {
        if (waitedMs >= settleMsMax) throw error;
      }
      before = answers;
    }
  }

  #check(answers: Map<string, string[]>): void {
    for (const object of this.objects) {
      const isUp = object.kind !== "app" || (object.hasGslb && object.isBackendReady && object.isProxyReady);
      const expected = isUp ? declaredNames(object) : [];
      const answered = possibleNames(object).filter((name) => answers.has(name));
      const context = JSON.stringify(object);
      if (!isUp || !this.isRefusing) assert.deepEqual(answered, expected, context);
      if (object.kind !== "app") assert.deepEqual(answered, expected.slice(0, answered.length), context);
      else if (isUp) this.#checkApp(object, answers);
    }
  }

  #checkApp(app: App, answers: Map<string, string[]>): void {
    for (const host of declaredNames(app)) {
      if (this.#served.has(host)) assert.ok(answers.has(host), `${host} was served: ${JSON.stringify(app)}`);
      if (!this.isRefusing) assert.deepEqual(answers.get(host), addressesOf(app).toSorted(), host);
    }
  }

  #answers(replica: string): Map<string, string[]> {
    const zone = this.clusters.get(replica)!.authority.zone("cloud.example.com")!;
    const entries = this.objects.flatMap(possibleNames).map(
      (name) =>
        [
          name,
          zone
            .recordSetsOf(name)
            .flatMap(({ data }) => data)
            .sort(),
        ] as const,
    );
    return new Map(entries.filter(([, addresses]) => addresses.length > 0));
  }
}

function declaredNames(object: TenantObject): readonly string[] {
  if (object.kind === "unused") return [];
  return namesOf(object, object.kind === "app" ? object.hosts : object.size);
}

function possibleNames(object: TenantObject): readonly string[] {
  return namesOf(object, { app: hostsMax, records: recordsMax, unused: 0 }[object.kind]);
}

for (let run = 1; run <= 3 * fuzzRuns; run++)
  test(`replicas keep served hosts, follow their health and refuse the same objects, run ${run}`, async () => {
    const integer = seededIntegers(`tenant changes ${run}`);
    const fleet = await TenantFleet.open(run, {
      MERIDIAN_BUDGET_MIB: pick(["2", "3"], integer),
      MERIDIAN_BUDGET_CACHE_MIB: "1",
      ...(run % 2 === 0 && { MERIDIAN_BUDGET_NAMESPACE_MIB: "1" }),
    });
    let refusingRounds = 0;
    for (let round = 0; round < rounds; round++) {
      for (let left = integer(12); left >= 0; left--) {
        const at = integer(fleet.objects.length);
        await fleet.set(at, changed(fleet.objects[at]!, integer));
        await fleet.pass(pick([0, 0, 50, 2_000], integer));
      }
      const answers = await fleet.settle();
      if (fleet.isRefusing) refusingRounds++;
      if (integer(5) > 0) continue;
      await fleet.complete((await fleet.restart(pick(replicas, integer))).ready);
      assert.deepEqual(await fleet.settle(), answers, "a restart changes the answers");
    }
    assert.ok(refusingRounds > 0, "the objects never exceed the budget");
    await fleet.shrink();
    await fleet.settle();
    assert.equal(fleet.isRefusing, false);
  });
