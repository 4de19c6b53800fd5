import type { Random } from "@meridian/runtime";
import { namespaceName, type Application } from "../fleet/application.ts";
import { between, chance, pick, shuffled } from "../../support/draws.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import { issuedChallenge, issuedDrain, type TransientObject } from "../fleet/operator-objects.ts";
import { cut, restart } from "./events.ts";
import type { Step } from "./step.ts";

interface Setting {
  readonly random: Random;
  readonly applications: readonly Application[];
  readonly tags: readonly Tag[];
  readonly meridianTags: readonly Tag[];
  readonly hasHealthChecks: boolean;
}

/** Generates the steps of one operation. `id` is unique in the scenario. */
type Operation = (setting: Setting, at: { readonly atMs: number; readonly id: number }) => readonly Step[];

/** Generates drains, planned restarts, challenges and the faults that the heartbeat and health checks must notice. */
export function drawOperations(
  setting: Setting,
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): readonly Step[] {
  const { random, meridianTags } = setting;
  const all = [drain, challenge, plannedRestart, flap, cutLink];
  const enabled = all.filter(() => chance(random, 0.4));
  if (setting.hasHealthChecks) enabled.push(failIngress);
  if (enabled.length === 0 || meridianTags.length === 0) return [];
  const steps: Step[] = [];
  const pauseMsMax = 60_000 / enabled.length;
  for (let atMs = fromMs, id = 0; (atMs += between(random, 100, pauseMsMax)) < untilMs; id++)
    steps.push(...pick(random, enabled)(setting, { atMs, id }));
  return steps;
}

export const drain: Operation = ({ random, applications, tags, meridianTags }, { atMs, id }) => {
  const issuer = pick(random, meridianTags);
  const cluster = chance(random, 0.5) ? issuer : pick(random, tags);
  const host = chance(random, 0.3) ? pick(random, applications).host : undefined;
  const durationMs = between(random, 1_000, 60_000);
  const expires = chance(random, 0.4);
  let issued: TransientObject;
  const create = (fleet: Fleet): void => {
    const until = expires ? Math.round(fleet.wallClock(issuer) + durationMs) : undefined;
    const drained = issuedDrain(`drain-${id}`, { issuer, cluster, host, until });
    fleet.drains.push(drained);
    fleet.cluster(issuer).user.create((issued = drained));
  };
  const end = expires ? `for ${durationMs.toFixed(0)} ms` : "until it is deleted";
  const steps = [
    {
      atMs,
      text: `drain-${id} in ${issuer} drains ${cluster} for ${host ?? "all hosts"} ${end}`,
      act: create,
    },
  ];
  if (expires || chance(random, 0.15)) return steps;
  const remove = (fleet: Fleet): void => fleet.cluster(issuer).user.delete(issued);
  return [...steps, { atMs: atMs + durationMs, text: `delete drain-${id} in ${issuer}`, act: remove }];
};

/** Uses the first application, which always has a Gslb in every cluster. */
const challenge: Operation = ({ random, applications, meridianTags }, { atMs, id }) => {
  const issuer = pick(random, meridianTags);
  const namespace = chance(random, 0.75) ? namespaceName : "other-tenant";
  const issued = issuedChallenge({
    issuer,
    application: applications[0]!,
    namespace,
    value: `challenge-${id}`,
  });
  const create = (fleet: Fleet): void => {
    fleet.challenges.push(issued);
    fleet.cluster(issuer).user.create(issued);
  };
  return [
    { atMs, text: `create ${namespace}/${issued.value} in ${issuer}`, act: create },
    {
      atMs: atMs + between(random, 1_000, 50_000),
      text: `delete ${issued.value} in ${issuer}`,
      act: (fleet) => fleet.cluster(issuer).user.delete(issued),
    },
  ];
};

/** The cluster usually returns within the restart window. */
export const plannedRestart: Operation = ({ random, meridianTags }, { atMs }) => {
  const tag = pick(random, meridianTags);
  const downMs = chance(random, 0.7) ? between(random, 3_000, 9_000) : between(random, 9_000, 45_000);
  return restart({ atMs, forMs: downMs }, tag);
};

/** Several outages, each just long enough to be noticed. */
const flap: Operation = ({ random, tags }, { atMs }) => {
  const tag = pick(random, tags);
  const set = (fault: "drop" | undefined) => (fleet: Fleet) => {
    fleet.member(tag).dnsFault = fault;
  };
  return Array.from({ length: pick(random, [1, 3, 3]) }, (_, index) => atMs + 8_000 * index).flatMap(
    (startMs) => [
      { atMs: startMs, text: `the DNS server of ${tag} fails (drop)`, act: set("drop") },
      { atMs: startMs + 4_000, text: `the DNS server of ${tag} recovers`, act: set(undefined) },
    ],
  );
};

const cutLink: Operation = ({ random, tags }, { atMs }) => {
  const [a, b] = shuffled(random, tags) as [Tag, Tag];
  return cut({ atMs, forMs: between(random, 5_000, 40_000) }, { from: [a], to: [b] });
};

/** Fails the servers at some or all addresses of one cluster. */
const failIngress: Operation = ({ random, applications, meridianTags }, { atMs }) => {
  const tag = pick(random, meridianTags);
  const share = pick(random, [0.5, 1]);
  const addresses = applications.flatMap(({ targets }) => targets[tag]).filter(() => chance(random, share));
  const fault = pick(random, ["reset", "hang", "error"] as const);
  const set = (value: typeof fault | undefined) => (fleet: Fleet) => {
    for (const address of addresses) fleet.ingress.fail(address, value);
  };
  if (addresses.length === 0) return [];
  const servers = `the servers at ${addresses.join(" ")}`;
  return [
    { atMs, text: `${servers} fail (${fault})`, act: set(fault) },
    { atMs: atMs + between(random, 500, 50_000), text: `${servers} recover`, act: set(undefined) },
  ];
};
