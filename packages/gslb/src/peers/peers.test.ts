import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { TaskScope } from "../tasks/task-scope.ts";
import { Peers } from "./peers.ts";
import { PeerViews } from "./peer-views.ts";

const zone = "cloud.example.com";

test("declaredHostsChange is emitted when a peer leaves, but not when one joins", () => {
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "eu", addresses: ["10.0.0.1"] });
  const views = new PeerViews(runtime.clock, { get: () => undefined, set() {} });
  const reported: string[] = [];
  const peers: Peers = new Peers(runtime, {
    views,
    geoTag: "eu",
    peerGeoTags: ["us", "za"],
    nameServerPrefix: "gslb-ns-",
    deadlineMs: 2_000,
    periodMs: 30_000,
    tasks: new TaskScope(silentLogger),
    dnsClient: { query: () => Promise.resolve({ state: "unreachable", reason: "nobody" }) },
  });
  peers.on("declaredHostsChange", (of) =>
    reported.push(
      `${of} ${peers
        .sessions(of)
        .map(({ geoTag }) => geoTag)
        .join()}`,
    ),
  );
  peers.addZone({ loadBalancedZone: zone, parentZone: "example.com" });
  peers.setPeers(zone, ["us", "za", "au"]);
  assert.deepEqual(reported, []);
  peers.setPeers("Cloud.Example.com", ["au", "za"]);
  assert.deepEqual(reported, [`${zone} za,au`]);
});

test("at most 5,000 removed hosts wait for a restarting peer", async (t) => {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const views = new PeerViews(runtime.clock, { get: () => undefined, set() {} });
  const peers = new Peers(runtime, {
    views,
    geoTag: "eu",
    peerGeoTags: [],
    nameServerPrefix: "gslb-ns-",
    deadlineMs: 2_000,
    periodMs: 30_000,
    restartWindowSeconds: 30,
    tasks: new TaskScope(silentLogger),
    dnsClient: { query: () => assert.fail() },
  });
  t.mock.method(peers, "sessions", () => [
    { heartbeat: { status: "restarting" }, contact: { mode: "questions" } },
  ]);
  const { mock } = t.mock.method(views, "remove");
  for (let index = 0; index < 5_003; index++) peers.removeHost(`h${index}.${zone}`);
  assert.equal(mock.callCount(), 3);
  await simulation.run({ untilMs: 31_000 });
  peers.removeHost(`later.${zone}`);
  assert.equal(mock.callCount(), 5_003);
});
