import { describe, test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { GameFleet } from "./game-day/game-fleet.ts";
import { Game } from "./game-day/game.ts";
import { failover, ordered, roundRobin, type Host } from "./game-day/hosts.ts";
import { enterNamespace } from "./harness/namespace.ts";

// Random faults on real processes, after each of which all clusters must give one answer. The seed determines the faults,
// but not their timing. For another or a longer game: MERIDIAN_SEED=7 MERIDIAN_ROUNDS=60 npm run e2e -- game-day

const seed = Number(process.env["MERIDIAN_SEED"] ?? 1);
const rounds = Number(process.env["MERIDIAN_ROUNDS"] ?? 6);
if (!Number.isInteger(seed) || !Number.isInteger(rounds) || rounds < 1)
  throw new Error("MERIDIAN_SEED must be an integer, and MERIDIAN_ROUNDS a positive integer");

const fleets = [
  { clusters: 4, hasKey: true },
  { clusters: 2, hasKey: true },
  { clusters: 3, hasKey: false },
  { clusters: 2, hasKey: false },
];

const hostsFor = (clusters: number): Host[] => [
  ordered("delayed", clusters, "30m"),
  ordered("briefly-delayed", clusters, "6s"),
  ordered("manual", clusters, "manual"),
  failover("failover"),
  roundRobin("round-robin"),
  roundRobin("last-healthy", { "meridian/when-all-down": "last-healthy" }),
  failover("all", { "meridian/when-all-down": "all" }),
  { name: "threshold", strategy: { type: "failover", primaryGeoTag: "eu", splitBrainThresholdSeconds: 300 } },
];

if (await enterNamespace()) {
  // A fleet mostly waits, so two run at a time.
  describe(`game day with seed ${seed}`, { concurrency: 2 }, () => {
    for (const { clusters, hasKey } of fleets) {
      const name = `${clusters} clusters ${hasKey ? "with" : "without"} the peer key`;
      test(`${name} agree after every fault`, async () => {
        const options = { clusters, hasKey, hosts: hostsFor(clusters) };
        await using fleet = await GameFleet.start(options);
        const game = new Game(fleet, options, new Simulation({ seed }).random(name));
        try {
          for (let round = 0; round < rounds; round++) await game.playRound();
        } catch (error) {
          const state = await fleet.describe(/([a-z-]+) is (?:split|answered)/.exec(String(error))?.[1]);
          throw new Error(`${String(error)}\nafter these steps:\n${game.steps.join("\n")}\n${state}`, {
            cause: error,
          });
        }
      });
    }
  });
}
