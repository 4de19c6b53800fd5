import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { output } from "../../test/support/command.ts";
import { exportCommit, previousRelease } from "../../test/support/image.ts";
import { deployApplication, setHealthy } from "./harness/application.ts";
import { euApp, hosts, InstalledFleet, metric, usApp, zone } from "./harness/installed-fleet.ts";
import { underLoad } from "./harness/queries.ts";
import { enterSandbox } from "./harness/sandbox.ts";

// Installs the previous release's chart and image in two clusters, upgrades one, and rolls it back. The tests build on each other.

const previousImage = `localhost/meridian:${previousRelease}`;
const delayedHost = `delayed.${zone}`;
let fleet: InstalledFleet;
let flags: string;

const runsPrevious = () => fleet.eu.pods.map(({ image }) => image === previousImage);

/** Replaces the Pods of eu while it waits for a failback of `delayedHost`, which must therefore stay on us. */
async function replaceDuringDelay(action: () => Promise<unknown>): Promise<void> {
  const delayed = [fleet.eu, fleet.us].map(({ address }) => ({
    server: address,
    name: delayedHost,
    answer: usApp,
  }));
  await underLoad(delayed, () => fleet.replacePods(fleet.eu.pods, action));
}

async function failOverAndBack(): Promise<void> {
  await setHealthy(fleet.eu, false);
  await fleet.untilResolved(usApp);
  await setHealthy(fleet.eu, true);
  await fleet.untilResolved(euApp);
  await fleet.until("every replica uses transfers", async () => {
    for (const pod of [...fleet.eu.pods, ...fleet.us.pods])
      assert.equal(await metric(pod, /^meridian_peer_mode.*"copy"/), 1);
  });
}

if (await enterSandbox({ commits: [previousRelease] }))
  describe("an upgrade from the previous release", () => {
    before(async () => {
      fleet = await InstalledFleet.start([previousRelease]);
      const { eu, us, folder } = fleet;
      await writeFile(`${folder}/peers.key`, await output("tsig-keygen", ["meridian-peers"]));
      flags = `--create-namespace --set-file meridian.peerKey=${folder}/peers.key --set meridian.shutdownDelaySeconds=10`;
      const source = await exportCommit(previousRelease, `${folder}/previous`);
      const previous = `${source}/deploy/chart ${flags} --set-string meridian.image.tag=${previousRelease}`;
      await Promise.all([fleet.install("eu", previous), fleet.install("us", previous)]);
      await Promise.all([
        eu.settle(2),
        us.settle(2),
        deployApplication(eu, [...hosts, delayedHost], euApp),
        deployApplication(us, [...hosts, delayedHost], usApp),
      ]);
      for (const cluster of [eu, us])
        await cluster.sh("kubectl -n demo annotate gslb delayed meridian/failback-delay=30m");
      await fleet.untilResolved(euApp);
      await failOverAndBack();
      assert.deepEqual(runsPrevious(), [true, true]);
    });
    after(() => fleet?.[Symbol.asyncDispose]());

    test("helm upgrade loses and changes no answer, and the mixed fleet fails over", async () => {
      await replaceDuringDelay(() => fleet.install("eu", `deploy/chart ${flags}`));
      assert.deepEqual(runsPrevious(), [false, false]);
      await failOverAndBack();
    });

    test("helm rollback loses and changes no answer, and the fleet fails over", async () => {
      await replaceDuringDelay(() => fleet.eu.sh("helm rollback meridian -n k8gb --wait"));
      assert.deepEqual(runsPrevious(), [true, true]);
      await failOverAndBack();
    });
  });
