import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap } from "@meridian/kube";
import { parseReport, reportRecords } from "../protocol/cluster-report.ts";
import { moveStep, parseDrainMove, withDrainMove, type DrainMove } from "./drain-move.ts";
import { drainConfigMap, withDrainAuthor } from "./drain-object.ts";

const since = Date.UTC(2030, 0, 1);
const plain = withDrainAuthor(drainConfigMap({ cluster: "eu" }, "k8gb"), { by: "me", since });

/** Follows `nextAt`, as the operator's timer does. */
function steps(move: DrainMove, untilMs?: number): string {
  const until = untilMs === undefined ? undefined : since + untilMs;
  const seen: string[] = [];
  for (let now = since; now < (until ?? Infinity);) {
    const { share = 0, nextAt = Infinity } = moveStep(withDrainMove(plain, move), until, now);
    seen.push(`${(now - since) / 1000}s:${share}`);
    assert.ok(nextAt > now);
    now = nextAt;
  }
  return seen.join(" ");
}

test("a move has up to ten steps of at least a second", () => {
  assert.equal(
    steps({ drainMs: 90_000 }),
    "0s:90 10s:80 20s:70 30s:60 40s:50 50s:40 60s:30 70s:20 80s:10 90s:0",
  );
  assert.equal(steps({ drainMs: 3_000, startShare: 40 }), "0s:30 1s:20 2s:10 3s:0");
  assert.equal(steps({ drainMs: 2_000, startShare: 1 }), "0s:1 1s:1 2s:0");
  assert.equal(steps({ drainMs: 2_000, startShare: 0 }), "0s:0");
  assert.equal(steps({ undrainMs: 3_000, startShare: 60 }, 3_000), "0s:70 1s:80 2s:90");
  assert.equal(steps({ drainMs: 1_000, undrainMs: 3_000 }, 60_000), "0s:50 1s:0 57s:25 58s:50 59s:75");
  assert.equal(steps({ drainMs: 4_000, undrainMs: 4_000 }, 4_000), "0s:80 1s:60 2s:60 3s:80");
});

test("an invalid annotation is named, and leaves a full drain", () => {
  const cases: readonly (readonly [Record<string, string>, RegExp])[] = [
    [{ "meridian/drain-over": "10" }, /drain-over is "10"; set it to a duration/],
    [{ "meridian/drain-over": "-5m" }, /drain-over is "-5m"/],
    [{ "meridian/drain-over": "5m", "meridian/start-share": "101" }, /start-share is "101"/],
    [{ "meridian/drain-over": "5m", "meridian/drained-at": "today" }, /drained-at is "today"/],
    [{ "meridian/undrain-over": "5m" }, /undrain-over needs data.until/],
  ];
  for (const [annotations, problem] of cases) {
    const object: ConfigMap = { ...plain, metadata: { ...plain.metadata, annotations } };
    assert.match(parseDrainMove(object, undefined).problems.join(), problem);
    assert.deepEqual(moveStep(object, undefined, since), {});
  }
});

test("a report carries the step, and a malformed step leaves a full drain", () => {
  const drains = [{ geoTag: "eu", from: "us", share: 40, isRising: true }];
  const records = reportRecords({ drains, legacyOutages: [] });
  assert.deepEqual(records, ['"drain=eu" "share=40" "rising" "from=us"', '"v=1"']);
  assert.deepEqual(parseReport(records)?.drains, drains);
  for (const share of ["0", "100", "4.5", ""])
    assert.deepEqual(parseReport([`"drain=eu" "share=${share}"`, '"v=1"'])?.drains, [{ geoTag: "eu" }]);
});
