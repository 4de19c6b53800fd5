import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { nsSet } from "@meridian/meridian/internal/testdata/simulated-parent";
import { Simulation } from "@meridian/runtime/sim";
import { chance, pick } from "../../support/draws.ts";
import { zoneName } from "../fleet/fleet-map.ts";
import {
  clients,
  host,
  nearClusters,
  privateAddress,
  publicAddress,
  SteeredFleet,
  type Layout,
} from "./steered-fleet.ts";

/** What one round does to the fleet. */
interface Faults {
  readonly unhealthy: readonly string[];
  readonly crashed: string | undefined;
  readonly isCut: boolean;
  /** The percentage that each drained cluster keeps. */
  readonly shares: Readonly<Record<string, number>>;
}

export const fallbackName = "sorry.example.net";
const agreementMs = 5_000;
const sampleMs = 100;
/** Long enough for a lost cluster to be noticed, and for a recovered one to end its delay and its slow start. */
const settleMs = 15_000;
/** Over three standard deviations of a share in 1,000 answers. */
const tolerance = 0.055;
const rounds = 4;

/** The probability of each answer for a client. It shares no code with the operator. */
function expectedAnswers(
  { tags, strategy, annotations }: Layout,
  faults: Faults,
  isInternal: boolean,
): ReadonlyMap<string, number> {
  const eligible = annotations["only-clusters"]?.split(",") ?? tags;
  const healthy = tags.filter(
    (tag) => eligible.includes(tag) && !faults.unhealthy.includes(tag) && tag !== faults.crashed,
  );
  if (healthy.length === 0)
    return new Map([[annotations["fallback-name"] === undefined ? "" : `${fallbackName}.`, 1]]);
  const order = (annotations["failover-order"] ?? strategy.primaryGeoTag ?? "")
    .split(",")
    .map((group) => group.split("+"));
  const weights = Object.fromEntries(annotations["weights"]?.split(",").map((each) => each.split("=")) ?? []);
  const best = (pool: readonly string[], score: (tag: string) => number): readonly string[] =>
    pool.filter((tag) => pool.every((other) => score(tag) >= score(other)));
  const addressesOf = (tag: string): readonly string[] => {
    if (annotations["internal-answers"] === "true")
      return [isInternal ? privateAddress(tag) : publicAddress(tag)];
    return annotations["address-filter"] === "public"
      ? [publicAddress(tag)]
      : [publicAddress(tag), privateAddress(tag)];
  };
  const answers = new Map<string, number>();
  // Each moving cluster keeps an answer independently of the others.
  for (let keeping = 0; keeping < 2 ** healthy.length; keeping++) {
    const keeps = (tag: string): boolean => (keeping >> healthy.indexOf(tag)) % 2 === 1;
    const shareOf = (tag: string): number => (faults.shares[tag] ?? 100) / 100;
    const likelihood = healthy.reduce(
      (product, tag) => product * (keeps(tag) ? shareOf(tag) : 1 - shareOf(tag)),
      1,
    );
    if (likelihood === 0) continue;
    let pool = best(healthy, (tag) => (keeps(tag) ? 2 : Math.sign(shareOf(tag))));
    pool = best(pool, (tag) => -[...order, tags].findIndex((group) => group.includes(tag)));
    if (strategy.type === "geoip") pool = best(pool, (tag) => Number(nearClusters.includes(tag)));
    const total = pool.reduce((sum, tag) => sum + Number(weights[tag]), 0);
    const choices = Number.isNaN(total)
      ? [[pool, 1] as const]
      : pool.map((tag) => [[tag], weights[tag] / total] as const);
    for (const [chosen, probability] of choices) {
      const answer = chosen.flatMap(addressesOf).sort().join();
      answers.set(answer, (answers.get(answer) ?? 0) + probability * likelihood);
    }
  }
  return answers;
}

export function assertShares(
  counted: ReadonlyMap<string, number>,
  expected: ReadonlyMap<string, number>,
  text: string,
): void {
  const shown = `${text}: counted ${JSON.stringify([...counted])}, expected ${JSON.stringify([...expected])}`;
  assert.deepEqual([...counted.keys()].sort(), [...expected.keys()].sort(), shown);
  for (const [answer, share] of expected)
    assert.ok(Math.abs(counted.get(answer)! - share) < tolerance, shown);
}

/** All that an outside client can learn about the host from a replica, including the peer records. */
export function publicData(fleet: SteeredFleet, replica: string): string {
  const report = `host-${createHash("sha256").update(host).digest("hex").slice(0, 32)}`;
  const view = `_localtargets.${zoneName}`;
  const names = [
    host,
    `localtargets-${host}`,
    `app.${view}`,
    `--${report}.${view}`,
    `${report}.--cluster.${view}`,
  ];
  return names.map((name) => fleet.answer(replica, { name, type: "ANY" })).join(" ");
}

/** A replica's records for the host with their answer policies, in a form that does not depend on any order. */
function recordsOf(fleet: SteeredFleet, replica: string): string {
  const sets = fleet.clusters.get(replica)!.authority.zone(zoneName)?.recordSetsOf(host) ?? [];
  return JSON.stringify(sets, (key, value) => (key === "data" ? value.toSorted() : value));
}

/** Checks that no two replicas differ for more than 5 s, and that none ever has an address that the annotations rule out. */
export async function watch(fleet: SteeredFleet, forMs: number): Promise<void> {
  const { tags, annotations } = fleet.layout;
  const excluded = tags.filter((tag) => annotations["only-clusters"]?.split(",").includes(tag) === false);
  const hidesPrivate =
    annotations["internal-answers"] === "true" || annotations["address-filter"] === "public";
  let differentMs = 0;
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += sampleMs) {
    await fleet.pass(sampleMs);
    const replicas = [...fleet.clusters.keys()];
    const records = replicas.map((replica) => recordsOf(fleet, replica));
    differentMs = new Set(records).size > 1 ? differentMs + sampleMs : 0;
    assert.ok(differentMs <= agreementMs, `the answers have differed for over 5 s: ${records.join("\n")}`);
    if (fleet.parent !== undefined)
      assert.notEqual(nsSet(fleet.parent), "", "the parent delegates to no cluster");
    const visible = replicas.map((replica) => publicData(fleet, replica)).join(" ");
    if (hidesPrivate) assert.doesNotMatch(visible, /10\.100\./);
    for (const address of excluded.flatMap((tag) => [publicAddress(tag), privateAddress(tag)]))
      assert.ok(
        ![visible, ...records].some((text) => text.includes(address)),
        `${address} is excluded: ${visible} ${records.join()}`,
      );
  }
}

function drawLayout(seed: number): Layout {
  const random = new Simulation({ seed }).random("layout");
  const tags = ["eu", "us", "za"].slice(0, seed % 4 === 0 ? 2 : 3);
  const type = ["failover", "geoip", "roundRobin"][seed % 3]!;
  const isKeyless = seed % 5 === 4;
  const hasOrder = chance(random, 0.6);
  const optional = {
    "failover-order": hasOrder && pick(random, ["eu+us,za", "eu+za,us", "za,eu+us"]),
    "failback-delay": hasOrder && chance(random, 0.4) && "3s",
    weights: chance(random, 0.6) && "eu=3,us=1,za=2",
    "only-clusters": chance(random, 0.4) && pick(random, ["eu,za", "us,za", "eu,us"]),
    "slow-start": chance(random, 0.6) && "5s",
    "fallback-name": chance(random, 0.5) && fallbackName,
    ...pick(random, [
      {},
      { "address-filter": "public" },
      isKeyless ? {} : { "internal-answers": "true" },
      isKeyless ? {} : { "internal-answers": "true" },
    ]),
  };
  return {
    tags,
    strategy: { type, ...(type === "failover" && { primaryGeoTag: "eu" }) },
    annotations: Object.fromEntries(
      Object.entries(optional).flatMap(([name, value]) => (value ? [[name, value]] : [])),
    ),
    replicated: seed % 2 === 0 ? ["us"] : [],
    keyless: isKeyless ? tags : [],
    hasParent: seed % 3 !== 0,
  };
}

function drawFaults(fleet: SteeredFleet, round: number): Faults {
  const random = fleet.simulation.random(`round ${round}`);
  const { tags, keyless = [] } = fleet.layout;
  // One crash at most, so that no cluster counts as flapping.
  const crashed = round === 1 && chance(random, 0.7) ? "eu" : undefined;
  return {
    unhealthy: tags.filter(() => chance(random, 0.3)),
    crashed,
    isCut: round === 3 && tags.length === 3 && keyless.length === 0 && chance(random, 0.7),
    shares: Object.fromEntries(
      tags.flatMap((tag) =>
        tag !== crashed && chance(random, 0.45)
          ? [[tag, pick(random, tag === "za" ? [0] : [0, 30, 50, 70])]]
          : [],
      ),
    ),
  };
}

/** Runs rounds of random faults and drains on a host with random annotations. @returns the annotations */
export async function runSteeringSeed(seed: number): Promise<readonly string[]> {
  const layout = drawLayout(seed);
  const fleet = await SteeredFleet.open(seed, layout);
  for (let round = 0; round < rounds; round++) {
    const faults = drawFaults(fleet, round);
    const undrains = [];
    // The first step of a move takes a tenth off its starting share.
    for (const [tag, share] of Object.entries(faults.shares))
      undrains.push(
        await fleet.drain(tag, {
          ...(share > 0 && { "drain-over": "24h", "start-share": String(Math.round(share / 0.9)) }),
          ...(layout.hasParent && { "drain-name-server": "true" }),
        }),
      );
    for (const tag of layout.tags) await fleet.setReady(tag, !faults.unhealthy.includes(tag));
    if (faults.crashed !== undefined) fleet.kill(faults.crashed);
    if (faults.isCut) for (const node of fleet.nodesOf("us")) fleet.simulation.partition("eu", node);
    await watch(fleet, settleMs);
    for (const replica of fleet.clusters.keys())
      for (const [audience, from] of Object.entries(clients))
        assertShares(
          fleet.count(replica, from),
          expectedAnswers(layout, faults, audience === "internal"),
          `${audience} client of ${replica} in round ${round} of ${JSON.stringify({ ...layout, ...faults })}`,
        );
    if (faults.crashed !== undefined) await fleet.start(faults.crashed);
    for (const undrain of undrains) await undrain();
  }
  if (fleet.parent !== undefined) {
    await watch(fleet, settleMs);
    assert.equal(nsSet(fleet.parent), layout.tags.join("+"));
  }
  return Object.keys(layout.annotations);
}
