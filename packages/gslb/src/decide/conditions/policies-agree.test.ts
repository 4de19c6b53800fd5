import assert from "node:assert/strict";
import { test } from "node:test";
import { findCondition } from "@meridian/kube";
import { conditionSummary, now, plan, server, view } from "../../testdata/gslb-plans.ts";
import type { PeerView } from "../peer-view.ts";
import type { GslbPlan } from "../plan-gslb.ts";
import { steadyTraffic } from "../traffic/traffic-state.ts";

const same = '"v=1" "strategy=failover" "primary=eu"';
const peer = (policyText: string, policyTtl = 5): PeerView => ({
  ...view("us", "empty"),
  asOf: now,
  policyText,
  policyTtl,
});
const other = peer('"v=1" "strategy=geoip"');
const [differs, agrees] = ["False PolicyDiffers", "True PoliciesAgree"];

type Row = readonly [second: number, peer: PeerView, condition: string];

const timelines: Readonly<Record<string, readonly Row[]>> = {
  "a short rollout is not reported": [
    [0, other, "absent"],
    [4, peer(same), "absent"],
    [5, other, "absent"],
  ],
  "a lasting difference is": [
    [0, other, "absent"],
    [5, other, differs],
    [6, peer(same), agrees],
  ],
  "each step of a rollout restarts the grace period": [
    [0, other, "absent"],
    [4, peer('"v=1"'), "absent"],
    [8, peer('"v=1"'), "absent"],
    [9, peer('"v=1"'), differs],
  ],
  "a TTL is compared": [
    [0, peer(same, 60), "absent"],
    [5, peer(same, 60), differs],
  ],
  "unknown keys are not": [
    [0, peer(`${same} "new=1"`), "absent"],
    [5, peer(`${same} "new=1"`), "absent"],
  ],
  "an unreachable peer changes nothing, also after a restart": [
    [0, other, "absent"],
    [5, other, differs],
    [6, { ...other, state: "unreachable" }, differs],
    [7, view("us", "unknown"), differs],
    [60, view("us", "unreachable"), differs],
    [61, peer(same), agrees],
  ],
};

for (const [title, rows] of Object.entries(timelines))
  test(`PoliciesAgree: ${title}`, () => {
    let before: GslbPlan | undefined;
    for (const [second, each, expected] of rows) {
      before = plan({
        views: [each],
        now: now + second * 1000,
        ...(before && { before, status: before.status }),
      });
      assert.equal(conditionSummary(before, "PoliciesAgree"), expected, `after ${second} s`);
    }
  });

test("PoliciesAgree: the message names only the settings that differ", () => {
  const { policyDifference } = plan({ views: [peer(`${same} "failback=10"`, 60)], now });
  assert.match(
    policyDifference!.message,
    /^peer us has dnsTtlSeconds 60 \(here 5\) and meridian\/failback-delay 10s \(here unset\) for /,
  );
});

test("PoliciesAgree: the message names every peer and the fix, however many hosts differ", () => {
  const given = {
    servers: Array.from({ length: 30 }, (_, index) => server(`app-${index}.cloud.example.com`)),
    views: [other, { ...other, geoTag: "za" }],
    fleet: { ...steadyTraffic, standingPeers: ["us", "za"] },
  };
  const { status } = plan({ ...given, before: plan(given), now: now + 5000 });
  assert.match(
    findCondition(status.conditions, "PoliciesAgree")!.message,
    /^peer us has .* for app-0\S+ and 29 more; peer za has .* in every cluster$/,
  );
});

test("PoliciesAgree: a primary that follows from a failover order is not named", () => {
  const views = [peer('"v=1" "strategy=failover" "primary=za" "order=za" "order=eu"')];
  assert.match(
    plan({ views }).policyDifference!.message,
    /^peer us has meridian\/failover-order za,eu \(here unset\) for /,
  );
});

test("PoliciesAgree: an upgrade is advised for the peers that may run an earlier version", () => {
  const { policyDifference } = plan({
    annotations: { "meridian/slow-start": "5m" },
    views: [peer(same), { ...peer(same), geoTag: "za" }],
    fleet: { ...steadyTraffic, standingPeers: ["us"] },
  });
  assert.equal(
    policyDifference!.message.split("; ").at(-1),
    "use the same spec and annotations in every cluster, and upgrade za if the difference remains",
  );
});
