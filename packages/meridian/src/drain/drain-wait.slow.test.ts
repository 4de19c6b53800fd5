import assert from "node:assert/strict";
import { test } from "node:test";
import { drainLabel } from "@meridian/gslb";
import { configMapType } from "@meridian/kube";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";
import { undrain } from "./drain-actions.ts";
import { waitForMove, type StoredChange } from "./drain-wait.ts";
import { realFleet } from "./open-drain-fleet.ts";

/** Starts `--wait` with a context for each cluster. @returns the printed lines, and last the result or error */
async function wait(
  fleet: DrainTestFleet,
  change: StoredChange,
  signal: AbortSignal = new AbortController().signal,
): Promise<readonly string[]> {
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const { clock } = fleet.nodes.get("eu")!.runtime;
  const clusters = [...fleet.clusters].map(([name, { client }]) => ({ name, client, namespace: "k8gb" }));
  const session = {
    clock,
    signal,
    read: () => realFleet(clock, clusters),
    progress: print,
    printError: print,
  };
  print(await waitForMove(change, session).then(String, (error: Error) => error.message));
  return lines;
}

test("--wait follows a move to its end and the TTL, and deletes an ended drain", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
  await fleet.addHost("us", "slow", { strategy: { type: "roundRobin", dnsTtlSeconds: 45 } });
  const start = fleet.now;
  const written = await fleet.drain("eu", { cluster: "eu", overMs: 45_000 });
  const lines = await fleet.complete(wait(fleet, { action: "drain", cluster: "eu", written }));
  assert.deepEqual(
    lines.filter((line) => !line.startsWith("Waiting for")),
    [
      ...[90, 80, 70, 60, 50, 40, 30, 20, 10].map((share) => `eu gets ${share}% of its usual traffic.`),
      "The move is complete. Waiting 45 s for cached answers to expire.",
      "eu is drained, and the TTL has passed.",
      "true",
    ],
  );
  assert.ok(Math.abs(fleet.now - start - 91_000) < 3_000, String(fleet.now - start));

  await fleet.undrain("eu", { cluster: "eu" });
  const scope = { cluster: "eu", hosts: [`app.${zone}`] };
  await fleet.drain("eu", scope);
  const ending = await fleet.complete(
    undrain({ ...scope, overMs: 9_000 }, await fleet.complete(fleet.session("eu"))),
  );
  assert.deepEqual(
    (await fleet.complete(wait(fleet, { action: "undrain", ...scope, ...ending }))).slice(-3),
    [
      "The move is complete. Waiting 30 s for cached answers to expire.",
      "eu is undrained, and the TTL has passed.",
      "true",
    ],
  );
  const { client } = fleet.clusters.get("eu")!;
  const left = await fleet.complete(
    client.list(configMapType, { namespace: "k8gb", labelSelector: drainLabel }),
  );
  assert.deepEqual(left.items, []);
});

test("--wait ends when the drain is undone, a peer does not follow, or it is interrupted", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", za: "keyless" });
  const outcome = async (
    request: Parameters<DrainTestFleet["drain"]>[1],
    meanwhile: (stop: AbortController) => unknown,
  ) => {
    const stop = new AbortController();
    const written = await fleet.drain("eu", request);
    const waiting = wait(fleet, { action: "drain", cluster: request.cluster, written }, stop.signal);
    await fleet.pass(5_000);
    await meanwhile(stop);
    const lines = await fleet.complete(waiting);
    await fleet.undrain("eu", { cluster: request.cluster });
    return lines.slice(-2).join("\n");
  };
  const gradual = { cluster: "eu", overMs: 60_000 };
  assert.match(
    await outcome(gradual, () => fleet.undrain("eu", { cluster: "eu" })),
    /drain of eu was removed/,
  );
  assert.match(await outcome(gradual, () => fleet.undrain("eu", gradual)), /drain of eu was replaced/);
  assert.match(
    await outcome(gradual, () => fleet.drain("eu", { cluster: "eu" })),
    /drain of eu was replaced/,
  );
  assert.match(await outcome({ cluster: "eu", forMs: 20_000 }, () => {}), /drain of eu has expired/);
  assert.match(await outcome(gradual, (stop) => stop.abort()), /the drain of eu continues.*\nfalse$/);
  assert.match(await outcome({ cluster: "za" }, () => {}), /no progress. Waiting for za to apply the drain/);
});
