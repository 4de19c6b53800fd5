import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { historyData, hostsOfMove, parseHistory } from "../state/stored-history.ts";
import { HistoryLog, type Change } from "./history-log.ts";

function change(at: number, cause: Change["cause"], host: string): Change {
  return { at, cause, cluster: "eu", shares: { us: 1 }, move: { host, from: ["eu"], to: ["us"] } };
}

test("an outage that moves 10,000 hosts over 20 s is one entry that names them all", () => {
  const log = new HistoryLog();
  log.add({ at: 0, cause: "Unreachable", cluster: "eu", shares: {} });
  for (let index = 0; index < 10_000; index += 1)
    log.add(change(index * 2, "Unreachable", `app-${index}.example.com`));
  assert.deepEqual(
    log.entries.map(({ at, moves }) => [at, hostsOfMove(moves[0]!).length]),
    [[0, 10_000]],
  );
});

test("a host that flaps keeps the order of its changes", () => {
  const log = new HistoryLog();
  const causes = ["Unhealthy", "Healthy", "Unhealthy", "Healthy"] as const;
  causes.forEach((cause, index) => log.add(change(index, cause, "a")));
  assert.deepEqual(
    log.entries.map(({ cause }) => cause),
    causes,
  );
});

test("the record stays within its size, and a flapping host does not push an outage out", () => {
  const log = new HistoryLog();
  for (let outage = 0; outage < 20; outage += 1)
    for (let index = 0; index < 1_000; index += 1)
      log.add(
        change(outage * 1e6, "Unreachable", createHash("sha1").update(`${outage} ${index}`).digest("hex")),
      );
  for (let index = 0; index < 600; index += 1)
    log.add(change(3e7 + index * 1_000, index % 2 ? "Healthy" : "Unhealthy", "a"));
  const stored = parseHistory({ data: historyData({ writtenAt: 0, entries: log.entries, facts: [] }) });
  assert.ok(typeof stored === "object");
  const outages = stored.entries
    .filter(({ cause }) => cause === "Unreachable")
    .map(({ moves }) => hostsOfMove(moves[0]!).length);
  assert.deepEqual([stored.entries.length, outages.length, outages[0], outages.at(-1)], [270, 20, 10, 1_000]);
});
