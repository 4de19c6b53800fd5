import assert from "node:assert/strict";
import { test } from "node:test";
import type { Lease } from "@meridian/kube";
import { nextStep, emptyLeaseView, released, viewAfter } from "./lease-record.ts";
import type { LeaseRecord, LeaseView } from "./lease-record.ts";

const candidate = { namespace: "n", name: "role", identity: "me", leaseDurationMs: 15_000 };
const wallMs = Date.UTC(2026, 0, 2, 3, 4, 5, 678);
const now = { monotonicMs: 100_000, wallMs };
const nowText = "2026-01-02T03:04:05.678000Z";
const earlier = "2026-01-02T03:00:00.000001Z";

function lease(spec: LeaseRecord, resourceVersion = "7"): Lease {
  const metadata = { namespace: "n", name: "role", resourceVersion };
  return { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec };
}

function seen(spec: LeaseRecord, ageMs: number): LeaseView {
  return viewAfter(emptyLeaseView, lease(spec), now.monotonicMs - ageMs);
}

const held: LeaseRecord = {
  holderIdentity: "other",
  leaseDurationSeconds: 15,
  acquireTime: earlier,
  renewTime: earlier,
  leaseTransitions: 3,
};

const steps: readonly {
  readonly name: string;
  readonly view: LeaseView;
  readonly expected: string | { readonly do: "create" | "update"; readonly spec: LeaseRecord };
}[] = [
  {
    name: "creates a missing Lease",
    view: emptyLeaseView,
    expected: {
      do: "create",
      spec: { acquireTime: nowText, renewTime: nowText, leaseTransitions: 0 },
    },
  },
  { name: "another's, just seen: wait, whatever its times say", view: seen(held, 0), expected: "wait" },
  { name: "another's, unchanged for almost its duration: wait", view: seen(held, 14_999), expected: "wait" },
  {
    name: "acquires another holder's expired Lease",
    view: seen(held, 15_000),
    expected: { do: "update", spec: { acquireTime: nowText, renewTime: nowText, leaseTransitions: 4 } },
  },
  {
    name: "honours another holder's longer duration",
    view: seen({ ...held, leaseDurationSeconds: 60 }, 59_999),
    expected: "wait",
  },
  {
    name: "uses its own duration if the Lease has none",
    view: seen({ holderIdentity: "other" }, 14_999),
    expected: "wait",
  },
  {
    name: "acquires a released Lease immediately",
    view: seen({ ...held, holderIdentity: "", leaseDurationSeconds: 1 }, 0),
    expected: { do: "update", spec: { acquireTime: nowText, renewTime: nowText, leaseTransitions: 4 } },
  },
  {
    name: "renews its own Lease and keeps acquireTime",
    view: seen({ ...held, holderIdentity: "me" }, 60_000),
    expected: { do: "update", spec: { acquireTime: earlier, renewTime: nowText, leaseTransitions: 3 } },
  },
  {
    name: "changes renewTime even within the same microsecond",
    view: seen({ ...held, holderIdentity: "me", renewTime: nowText }, 0),
    expected: {
      do: "update",
      spec: { acquireTime: earlier, renewTime: "2026-01-02T03:04:05.678001Z", leaseTransitions: 3 },
    },
  },
  {
    name: "waits if the Lease was deleted while another candidate may lead",
    view: viewAfter(seen(held, 14_999), undefined, now.monotonicMs),
    expected: "wait",
  },
  {
    name: "recreates a deleted Lease after it would have expired",
    view: viewAfter(seen(held, 15_000), undefined, now.monotonicMs),
    expected: { do: "create", spec: { acquireTime: nowText, renewTime: nowText, leaseTransitions: 4 } },
  },
];

for (const { name, view, expected } of steps) {
  test(name, () => {
    const step = nextStep(view, candidate, now);
    if (typeof expected === "string") return assert.deepEqual(step, { do: expected, holder: "other" });
    assert.ok(step.do === expected.do);
    assert.deepEqual(step.lease.spec, { holderIdentity: "me", leaseDurationSeconds: 15, ...expected.spec });
    assert.equal(step.lease.metadata.resourceVersion, expected.do === "update" ? "7" : undefined);
  });
}

test("an invalid or overflowing leaseTransitions is reset and does not block acquisition", () => {
  for (const [strange, next] of [
    [2 ** 31 - 2, 2 ** 31 - 1],
    [2 ** 31 - 1, 0],
    [2 ** 31, 1],
    [-1, 1],
    [1.5, 1],
    ["7", 1],
    [null, 1],
  ]) {
    const spec = { ...held, holderIdentity: "", leaseTransitions: strange } as LeaseRecord;
    const step = nextStep(seen(spec, 0), candidate, now);
    assert.ok(step.do === "update");
    assert.equal(step.lease.spec?.leaseTransitions, next);
  }
});

test("unknown fields of the Lease spec are preserved", () => {
  const step = nextStep(seen({ ...held, strategy: "OldestEmulationVersion" }, 15_000), candidate, now);
  assert.ok(step.do === "update");
  assert.equal(step.lease.spec?.strategy, "OldestEmulationVersion");
});

test("expiry counts from the last spec change, not from the last read or a metadata change", () => {
  let view = viewAfter(emptyLeaseView, lease(held), 1_000);
  view = viewAfter(view, lease(held, "8"), 9_000);
  assert.equal(view.unchangedSinceMs, 1_000);
  assert.equal(view.lease?.metadata.resourceVersion, "8", "writes still use the latest resource version");
  view = viewAfter(view, lease({ ...held, renewTime: nowText }, "9"), 10_000);
  assert.equal(view.unchangedSinceMs, 10_000);
});

test("only the holder releases a Lease", () => {
  assert.equal(released(seen(held, 0), candidate, now), undefined);
  assert.equal(released(emptyLeaseView, candidate, now), undefined);
  assert.deepEqual(released(seen({ ...held, holderIdentity: "me" }, 0), candidate, now)?.spec, {
    holderIdentity: "",
    leaseDurationSeconds: 1,
    acquireTime: nowText,
    renewTime: nowText,
    leaseTransitions: 3,
  });
});
