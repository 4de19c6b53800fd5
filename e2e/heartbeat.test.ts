import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Explanation } from "@meridian/gslb";
import { deploy, exposedAddress, hostOf } from "./harness/application.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { Fleet } from "../test/support/fleet.ts";
import { enterNamespace } from "./harness/namespace.ts";

// The polling interval is an hour, so only the heartbeat can explain what these tests see.

const app = { name: "heartbeat", strategy: "{ type: roundRobin, dnsTtlSeconds: 5 }" };
const host = hostOf(app);
const eu = exposedAddress["eu"]!;
const us = exposedAddress["us"]!;

if (await enterNamespace()) {
  let fleet: Fleet;

  const signal = async (name: NodeJS.Signals): Promise<number> => {
    const { pid } = await fleet.cluster("eu");
    process.kill(pid, name);
    return pid;
  };
  const usAnswers = (addresses: readonly string[]): Promise<void> =>
    fleet.answers(host, addresses, { at: ["us"] });
  const usExplains = (state: string): Promise<void> =>
    eventually(`explain shows that eu is ${state}`, async () => {
      const { stdout } = await fleet.meridian(["explain", host, "--output", "json"]);
      const { clusters } = JSON.parse(stdout) as { clusters: { explanation?: Explanation }[] };
      const explained = clusters.find(({ explanation }) => explanation?.geoTag === "us")?.explanation;
      assert.equal(explained?.peers[0]?.heartbeat?.state, state);
    });

  before(async () => {
    fleet = await Fleet.start({
      args: ["--no-examples", "--no-restart", "--clusters", "2"],
      env: { RECONCILE_REQUEUE_SECONDS: "3600" },
    });
    await deploy(fleet, app);
    await fleet.answers(host, [eu, us]);
  });
  after(async () => {
    await fleet.stop();
  });

  test("a cluster that gets SIGTERM keeps its targets while it restarts", async () => {
    const pid = await signal("SIGTERM");
    await eventually("eu has exited", () => assert.throws(() => process.kill(pid, 0)));
    const isKept = async (): Promise<void> =>
      assert.deepEqual((await fleet.dig("us", host)).addresses, [eu, us].toSorted());
    await throughout("us keeps eu", isKept, { forMs: 3_000 });
    await usExplains("restarting");
    fleet.startStopped();
    await eventually("eu is back", async () => assert.notEqual((await fleet.cluster("eu")).pid, pid));
    await usExplains("alive");
    await isKept();
  });

  test("a frozen cluster is dropped, and returns when it continues", async () => {
    await signal("SIGSTOP");
    try {
      await usAnswers([us]);
    } finally {
      await signal("SIGCONT");
    }
    await usAnswers([eu, us]);
  });

  test("a killed cluster is dropped, its ZoneDelegation says so, and it returns after a restart", async () => {
    const reports = (status: string): Promise<void> =>
      eventually(`PeersReachable is ${status}`, async () => {
        const query = 'jsonpath={.items[0].status.conditions[?(@.type=="PeersReachable")].status}';
        assert.equal(await fleet.kubectl("us", ["get", "zonedelegations", "-o", query]), status);
      });
    await signal("SIGKILL");
    await usAnswers([us]);
    await usExplains("dead");
    await reports("False");
    fleet.startStopped();
    await usAnswers([eu, us]);
    await reports("True");
  });
}
