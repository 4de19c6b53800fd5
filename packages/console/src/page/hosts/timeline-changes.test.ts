import assert from "node:assert/strict";
import { test } from "node:test";
import type { TimelineEntry } from "@meridian/gslb/diagnosis";
import { changesOf } from "./timeline-changes.ts";

const event = (second: number, cluster: string, message: string): TimelineEntry => ({
  at: new Date(second * 1_000).toISOString(),
  cluster,
  type: "Normal",
  reason: "ClustersChanged",
  message,
  count: 1,
});

const moved = (second: number, cluster: string, message: string): TimelineEntry => {
  const [what = "", why = ""] = message.split(": ");
  return { ...event(second, cluster, message), change: { host: "app", what, why } };
};

test("reports of one change are grouped, but not a repeated, a different or a much earlier change", () => {
  const changes = changesOf([
    moved(24, "us", "to us: eu reports no targets"),
    moved(23, "eu", "to us: eu is unhealthy"),
    moved(22, "us", "to eu: eu reports targets"),
    moved(21, "eu", "to us: eu is unhealthy"),
    moved(10, "us", "to us: eu is unreachable"),
  ]);
  assert.deepEqual(
    changes.map((change) => change.map(({ at }) => Date.parse(at) / 1_000)),
    [[24, 23], [22], [21], [10]],
  );
});

test("a cluster's last report is never folded into a change below its previous one", () => {
  const changes = changesOf([
    moved(3, "us", "to all: za reports targets"),
    moved(2, "us", "to eu, us: za reports no targets"),
    moved(1, "eu", "to all: za reports targets"),
  ]);
  assert.deepEqual(
    changes.map((change) => change.map(({ at }) => Date.parse(at) / 1_000)),
    [[3], [2], [1]],
  );
});

test("a move is shown above its cause, even if a peer reported it first or the times are equal", () => {
  const cause = { ...event(2, "eu", "no ready endpoint"), reason: "Unhealthy" };
  const move = moved(2, "eu", "to us: eu is unhealthy");
  for (const entries of [
    [cause, move],
    [move, cause],
    [cause, move, moved(1, "us", "to us: eu reports no targets")],
  ])
    assert.deepEqual(
      changesOf(entries).map(([first]) => first!.reason),
      ["ClustersChanged", "Unhealthy"],
    );
});

test("other Events are grouped only if their whole messages are equal", () => {
  const changes = changesOf(
    [
      event(3, "za", "Ingress demo/app: not found"),
      event(2, "us", "Ingress demo/app: forbidden"),
      event(1, "eu", "Ingress demo/app: not found"),
    ].map((entry) => ({ ...entry, reason: "ReconcileError" })),
  );
  assert.deepEqual(
    changes.map((change) => change.map(({ cluster }) => cluster)),
    [["us"], ["za", "eu"]],
  );
});
