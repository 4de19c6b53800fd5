import assert from "node:assert/strict";
import { chance, pick } from "../../support/draws.ts";
import { host, ObservedFleet, witness, type Layout } from "./observed-fleet.ts";

/** The faults of one round. */
interface Faults {
  /** `<site> <address>` for each path on which probes are lost. */
  readonly blocked: ReadonlySet<string>;
  readonly cut: readonly [string, string] | undefined;
  readonly isWitnessDown: boolean;
  readonly unhealthy: string | undefined;
}

const agreementMs = 5_000;
/** A lost observer's report counts for 10 s, after which the clusters must agree within their limit. */
const settleMs = 18_000;
/** How long a change of health takes to reach a peer, and the peer's reaction to come back. */
const spreadMs = 500;
const sampleMs = 50;
const rounds = 5;

/** The addresses that a fleet should answer with. It shares no code with the operator. */
function expectedAnswer(fleet: ObservedFleet, faults: Faults): readonly string[] {
  const { tags, hasWitness, keyless } = fleet.layout;
  const sites = [
    ...tags.filter((tag) => !keyless.includes(tag)),
    ...(hasWitness && !faults.isWitnessDown ? [witness] : []),
  ];
  const isLinked = (a: string, b: string): boolean =>
    a !== b &&
    sites.includes(a) &&
    sites.includes(b) &&
    !(faults.cut?.includes(a) === true && faults.cut.includes(b));
  const isBlocked = (site: string, address: string): boolean => faults.blocked.has(`${site} ${address}`);
  const abstains = (site: string): boolean => {
    const owners = tags.filter((tag) => isLinked(site, tag));
    return (
      owners.length > 1 &&
      owners.flatMap((tag) => fleet.addressesOf(tag)).every((address) => isBlocked(site, address))
    );
  };
  const healthy = tags.filter((tag) => tag !== faults.unhealthy);
  const remaining = healthy.flatMap((tag) => {
    const observers = sites.filter((site) => isLinked(site, tag) && !abstains(site));
    return fleet
      .addressesOf(tag)
      .filter(
        (address) => 2 * observers.filter((site) => isBlocked(site, address)).length <= observers.length,
      );
  });
  return remaining.length > 0 ? remaining : healthy.flatMap((tag) => fleet.addressesOf(tag));
}

/** Checks that no answer is empty for long, and that no two replicas differ for more than 5 s. */
export async function watch(
  fleet: ObservedFleet,
  forMs: number,
  onSample: (answers: readonly string[]) => void = () => {},
): Promise<void> {
  let differentMs = 0;
  let emptyMs = 0;
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += sampleMs) {
    await fleet.pass(sampleMs);
    const answers = [...fleet.clusters.keys()].map((replica) => fleet.records(replica).join());
    differentMs = new Set(answers).size > 1 ? differentMs + sampleMs : 0;
    emptyMs = answers.includes("") ? emptyMs + sampleMs : 0;
    assert.ok(differentMs <= agreementMs, `the answers have differed for over 5 s: ${answers.join(" and ")}`);
    assert.ok(
      emptyMs <= spreadMs,
      `an answer has been empty for over ${spreadMs} ms: ${answers.join(" and ")}`,
    );
    onSample(answers);
  }
}

/** Runs rounds of random faults on a random fleet. @returns how many rounds withdrew an address */
export async function runObserverSeed(seed: number): Promise<number> {
  const tags = ["eu", "us", "za"].slice(0, 2 + (seed % 2));
  const layout: Layout = {
    tags,
    hasWitness: seed % 4 < 3,
    replicated: seed % 3 === 0 ? [tags[seed % 2]!] : [],
    keyless: seed % 8 === 5 ? ["za"] : [],
  };
  const fleet = await ObservedFleet.open(seed, layout);
  let before: Faults | undefined;
  let withdrawals = 0;
  for (let round = 0; round < rounds; round++) {
    const faults = drawFaults(fleet, round);
    await apply(fleet, faults, before);
    before = faults;
    await watch(fleet, settleMs);
    const expected = expectedAnswer(fleet, faults);
    const text = `seed ${seed}, round ${round}: ${JSON.stringify({ ...layout, ...faults, blocked: [...faults.blocked] })}`;
    for (const tag of tags)
      for (const replica of fleet.nodesOf(tag)) {
        assert.deepEqual(fleet.records(replica), expected, `the answer of ${replica}; ${text}`);
        const own = expected.filter((address) => fleet.addressesOf(tag).includes(address));
        assert.deepEqual(
          fleet.records(replica, `localtargets-${host}`),
          own,
          `the local targets of ${replica}; ${text}`,
        );
      }
    if (expected.length < 2 * tags.filter((tag) => tag !== faults.unhealthy).length) withdrawals++;
  }
  return withdrawals;
}

function drawFaults(fleet: ObservedFleet, round: number): Faults {
  const random = fleet.simulation.random(`round ${round}`);
  const { tags, hasWitness, keyless } = fleet.layout;
  const blocked = new Set<string>();
  for (const tag of tags) {
    const isDead = chance(random, 0.4);
    for (const address of fleet.addressesOf(tag)) {
      const loss = isDead ? 1 : pick(random, [0, 0, 0.5, 1]);
      // A cluster's own probes always pass, as if kube-proxy handled them.
      for (const site of [...tags, witness])
        if (site !== tag && chance(random, loss)) blocked.add(`${site} ${address}`);
    }
  }
  const canRelay = keyless.length === 0 && (hasWitness || tags.length > 2);
  const cut = canRelay && chance(random, 0.3) ? (["eu", "us"] as const) : undefined;
  return {
    blocked,
    cut,
    isWitnessDown: hasWitness && cut === undefined && chance(random, 0.2),
    unhealthy: chance(random, 0.2) ? pick(random, tags) : undefined,
  };
}

async function apply(fleet: ObservedFleet, faults: Faults, before: Faults | undefined): Promise<void> {
  fleet.simulation.heal();
  if (before?.unhealthy !== undefined) await fleet.setReady(before.unhealthy, true);
  if (before?.isWitnessDown === true) {
    await fleet.startWitness();
    await watch(fleet, 2_000);
  }
  if (faults.isWitnessDown) fleet.killWitness();
  if (faults.unhealthy !== undefined) await fleet.setReady(faults.unhealthy, false);
  if (faults.cut !== undefined) fleet.cut(...faults.cut);
  for (const [site = "", address = ""] of [...faults.blocked].map((path) => path.split(" ")))
    if (site !== witness || fleet.layout.hasWitness) fleet.block(site, address);
}
