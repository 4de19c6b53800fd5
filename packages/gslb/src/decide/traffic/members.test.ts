import assert from "node:assert/strict";
import { test } from "node:test";
import { host, now } from "../../testdata/gslb-plans.ts";
import { decideHost } from "../decide-host.ts";
import { unknownView, type PeerView } from "../peer-view.ts";
import { steadyTraffic } from "./traffic-state.ts";

type Family = Partial<PeerView>;
const empty: Family = { state: "empty", asOf: now };
const neverAnswered: Family = { state: "expired" };
const lostWith = (target: string): Family => ({ state: "expired", targets: [target], asOf: now - 9_000 });

const cases: readonly (readonly [string, A: Family, AAAA: Family, phase: string])[] = [
  ["only the first AAAA answer has arrived", neverAnswered, empty, "waiting"],
  ["an IPv4 standby has returned, with AAAA first", lostWith("192.0.2.2"), empty, "waiting"],
  ["an IPv6 standby has returned, with A first", empty, lostWith("2001:db8::2"), "waiting"],
  ["the standby is unhealthy", empty, empty, "steady"],
  ["the standby is unhealthy, and never answers AAAA", empty, neverAnswered, "steady"],
];

for (const [name, A, AAAA, phase] of cases)
  test(`a waiting primary is ${phase} if ${name}`, () => {
    const { standing } = decideHost({
      host,
      now,
      self: "eu",
      policy: {
        strategy: { type: "failover", primaryGeoTag: "eu" },
        strategyName: "failover",
        ttlSeconds: 5,
        splitBrainThresholdSeconds: 0,
        failbackDelaySeconds: 600,
      },
      local: { healthy: true, targets: { A: ["192.0.2.1"], AAAA: [] } },
      views: [
        { ...unknownView("us", "A"), ...A },
        { ...unknownView("us", "AAAA"), ...AAAA },
      ],
      fleet: steadyTraffic,
      state: { own: { phase: "waiting", since: now - 60_000 }, event: 0 },
      stored: [],
    });
    assert.equal(standing.state?.own.phase, phase);
  });
