import { forTags, targetsOf, type Tag } from "../fleet/fleet-map.ts";
import type { HostPolicy } from "../fleet/host-policy.ts";
import { applicationOf } from "../matrix/matrix-cases.ts";
import { meridianFleet } from "./agreement-scenario.ts";
import {
  crash,
  cut,
  deploy,
  failback,
  outage,
  pause,
  readdress,
  recreation,
  repeated,
  restart,
} from "./events.ts";
import { agreementFamily, type Family } from "./families.ts";
import type { Step } from "./step.ts";

const application = applicationOf(0);
const failover: HostPolicy = { type: "failover", primaryGeoTag: "eu", dnsTtlSeconds: 5 };
const delayed = (...order: readonly Tag[]): HostPolicy => ({
  ...failover,
  traffic: { order, failbackDelaySeconds: 300 },
});
const blip = { atMs: 20_000, forMs: 3_000 };

function example(size: number, policy: HostPolicy, steps: readonly Step[]): Family {
  return {
    ...agreementFamily,
    settings: () => ({ ...meridianFleet(size), periodMs: 5_000, skewMs: forTags(() => 0) }),
    scenario: ({ tags }) => ({
      applications: [application],
      initial: tags.map((tag) => deploy({ tag, application }, policy)),
      steps,
      repairMs: Math.max(...steps.map(({ atMs }) => atMs)) + 1_000,
    }),
  };
}

/** The primary has no all-down policy, so the standby must remember its last addresses, also across a crash. */
function rememberedPeer(): Family {
  const dualStack = { ...application, targets: forTags((tag) => targetsOf(tag, 0, { v4: 3, v6: 1 })) };
  const eu = { tag: "eu", application: dualStack } as const;
  const us = { tag: "us", application: dualStack } as const;
  return {
    ...example(2, failover, []),
    scenario: () => ({
      applications: [dualStack],
      initial: [deploy(eu, failover), deploy(us, { ...failover, traffic: { whenAllDown: "last-healthy" } })],
      steps: [
        ...outage({ atMs: 10_000, forMs: 55_000 }, us),
        readdress(15_000, eu, dualStack.targets.eu.slice(1)),
        ...outage({ atMs: 30_000, forMs: 35_000 }, eu),
        ...crash({ atMs: 45_000, forMs: 3_000 }, "us", "power"),
      ],
      repairMs: 66_000,
    }),
  };
}

/** The primary is down for most of its restart window, and a step keeps `us` from learning its targets in the usual way. */
function duringRestart(isKeyed: boolean, steps: readonly Step[]): Family {
  const family = example(
    3,
    delayed("eu", "us", "za"),
    [...restart({ atMs: 40_000, forMs: 30_000 }, "eu"), ...steps].sort((a, b) => a.atMs - b.atMs),
  );
  return {
    ...family,
    settings: (seed) => ({
      ...family.settings(seed),
      restartWindowMs: 30_000,
      keyed: forTags(() => isKeyed),
    }),
  };
}

/** Each isolation begins before the reports of the previous one have ended. No cluster is isolated three times. */
function isolationsInTurn(): Family {
  const tags = ["eu", "za", "us"] as const;
  const steps = [...tags, ...tags].flatMap((tag, index) =>
    cut(
      { atMs: 20_000 + index * 4_450, forMs: 4_000 },
      { from: [tag], to: tags.filter((other) => other !== tag) },
    ),
  );
  return example(3, failover, steps);
}

const whileRestarting = {
  "new-gslb": recreation(
    { atMs: 20_000, forMs: 26_000 },
    { tag: "us", application },
    delayed("eu", "us", "za"),
  ),
  "missed-announcement": cut({ atMs: 39_500, forMs: 5_000 }, { from: ["us"], to: ["eu", "za"] }),
  "second-restart": restart({ atMs: 43_000, forMs: 4_000 }, "us"),
};

export const restartExamples: Readonly<Record<string, Family>> = Object.fromEntries(
  Object.entries(whileRestarting).flatMap(([name, steps]) => [
    [name, duringRestart(true, steps)],
    [`${name}-without-key`, duringRestart(false, steps)],
  ]),
);

/** Faults after which clusters that decide from their own observations give different or outdated answers. */
export const examples: Readonly<
  Record<
    | "isolated-primary"
    | "isolated-standby"
    | "isolations-in-turn"
    | "flapping-link"
    | "flapping-primary"
    | "recreated-gslb"
    | "remembered-peer",
    Family
  >
> = {
  "isolated-primary": example(3, delayed("eu", "za", "us"), cut(blip, { from: ["eu"], to: ["us", "za"] })),
  "isolated-standby": example(3, delayed("eu", "za", "us"), cut(blip, { from: ["za"], to: ["eu", "us"] })),
  "isolations-in-turn": isolationsInTurn(),
  "flapping-link": example(
    2,
    failover,
    repeated(blip, { times: 4, gapMs: 3_000 }, (period) => cut(period, { from: ["eu"], to: ["us"] })),
  ),
  "flapping-primary": example(
    2,
    failover,
    repeated({ ...blip, forMs: 4_000 }, { times: 3, gapMs: 6_000 }, (period) => pause(period, "eu")),
  ),
  "recreated-gslb": example(2, delayed("eu", "us"), [
    ...outage(blip, { tag: "eu", application }),
    ...recreation({ atMs: 35_000, forMs: 5_000 }, { tag: "eu", application }, delayed("eu", "us")),
    failback(55_000, "failback", { issuer: "us", host: undefined }),
  ]),
  "remembered-peer": rememberedPeer(),
};
