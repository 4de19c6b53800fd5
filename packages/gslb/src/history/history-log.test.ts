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
  assert.deepEqual([stored.entries.length, outages.length, outages[0], outages.at(-1)], [220, 20, 10, 1_000]);
});

test("a drain of several hosts is one entry, and another person's drain is another", () => {
  const log = new HistoryLog();
  const drain = { at: 0, cause: "Drained", cluster: "eu", shares: {} } as const;
  for (const host of ["a", "b"]) log.add({ ...drain, by: "ops", note: "upgrade", scope: [host] });
  for (const host of ["a", "b"]) log.add(change(1, "Drained", host));
  log.add({ ...drain, at: 2, by: "dev", scope: ["c"] });
  assert.deepEqual(
    log.entries.map(({ by, note, scope, moves }) => [by, note, scope, moves.flatMap(hostsOfMove)]),
    [
      ["ops", "upgrade", ["a", "b"], ["a", "b"]],
      ["dev", undefined, ["c"], []],
    ],
  );
});

test("an entry keeps a note only while it holds for all its hosts", () => {
  const log = new HistoryLog();
  const notes = ["no backend", "no backend", "check fails", "no backend"].map((note, index) => {
    log.add({ ...change(index, "Unhealthy", `app-${index}`), note });
    return log.entries.map((entry) => entry.note);
  });
  assert.deepEqual(notes, [["no backend"], ["no backend"], [undefined], [undefined]]);
});

test("a flapping link does not push a removal out", () => {
  const log = new HistoryLog();
  log.add(change(0, "HostRemoved", "a"));
  for (let index = 1; index < 600; index += 1)
    log.add({
      at: index * 10_000,
      cause: index % 2 ? "Unreachable" : "Reachable",
      cluster: "us",
      shares: {},
    });
  assert.deepEqual([log.entries.length, log.entries[0]!.cause], [201, "HostRemoved"]);
  log.add(change(6e6, "HostRemoved", "b"));
  assert.deepEqual(log.entriesWith("HostRemoved"), [log.entries[0], log.entries.at(-1)]);
});

test("policy changes share an entry only if they change the same settings", () => {
  const log = new HistoryLog();
  for (const [index, note] of ["a: 1 → 2", "b: 1 → 2", "a: 1 → 2"].entries())
    log.add({ ...change(index, "PolicyChanged", `app-${index}`), note });
  assert.deepEqual(
    log.entries.map(({ note, moves }) => [note, moves.flatMap(hostsOfMove)]),
    [
      ["a: 1 → 2", ["app-0", "app-2"]],
      ["b: 1 → 2", ["app-1"]],
    ],
  );
});

test("a rollout of many different settings does not push an outage out", () => {
  const log = new HistoryLog();
  log.add(change(0, "Unhealthy", "a"));
  for (let index = 0; index < 1_000; index += 1)
    log.add({ ...change(index * 50, "PolicyChanged", `app-${index}`), note: `a: ${index} → 0` });
  const [outage, ...rollout] = log.entries;
  assert.equal(outage!.cause, "Unhealthy");
  assert.ok(rollout.length < 100);
  assert.equal(rollout.flatMap(({ moves }) => moves.flatMap(hostsOfMove)).length, 1_000);
  for (const { note, moves } of rollout)
    if (note !== undefined) assert.deepEqual(moves.flatMap(hostsOfMove), [`app-${note.split(" ")[1]}`]);
});

test("an entry is closed early when 30,000 hosts are held uncompressed", () => {
  const log = new HistoryLog();
  for (let index = 0; index < 30_005; index += 1) log.add(change(0, "HostRemoved", `h${index}`));
  assert.deepEqual(
    log.entries.map(({ moves }) => moves[0]!.hostCount),
    [30_000, 5],
  );
});
