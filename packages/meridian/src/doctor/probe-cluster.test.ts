import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeClient } from "@meridian/controller";
import { probeCluster } from "./probe-cluster.ts";

for (const [alive, expected] of [
  [true, "running"],
  [false, "stopped"],
] as const) {
  test(`an unexpired Lease that is not renewed, and alive=${alive} from the fleet reader: ${expected}`, async () => {
    let nowMs = 8_000;
    const clock = {
      now: () => nowMs,
      monotonicMs: () => nowMs,
      sleep: async (ms: number) => void (nowMs += ms),
    };
    const renewTime = new Date(0).toISOString();
    const spec = { holderIdentity: "a", renewTime, leaseDurationSeconds: 15 };
    const client = {
      get: async () => ({ spec }),
      list: async () => ({ items: [] }),
    } as unknown as KubeClient;
    const { liveness } = await probeCluster(
      { clock, deadlineMs: 1_000, signal: new AbortController().signal },
      {
        ...{ name: "eu", context: "eu", namespace: "k8gb", client },
        ...{ missingPermissions: [], denied: [], gslbs: [], zoneDelegations: [] },
        lease: { holder: "a", renewTime, durationSeconds: 15, alive },
      },
    );
    assert.equal(liveness.state, expected);
  });
}
