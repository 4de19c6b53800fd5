import assert from "node:assert/strict";
import fs from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import test from "node:test";
import v8 from "node:v8";
import { silentLogger } from "@meridian/runtime";
import { mmsgAvailability, nodeRuntime } from "@meridian/runtime/node";
import { SecondaryZone } from "../index.ts";
import { DnsService, readDnsConfigFile, resolveDnsSettings } from "./index.ts";

test("a start that is stopped does not read the rest of the zone files", async (t) => {
  const folder = await mkdtemp(`${tmpdir()}/meridian-service-`);
  t.after(() => rm(folder, { recursive: true }));
  const zones = [{ origin: "a.test", file: "invalid.zone" }];
  await writeFile(`${folder}/invalid.zone`, "not a zone\n");
  await writeFile(`${folder}/dns.yaml`, JSON.stringify({ listen: ["127.0.0.1:5353"], zones }));
  const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
  const settings = await resolveDnsSettings(runtime.network, await readDnsConfigFile(`${folder}/dns.yaml`));
  const reason = new Error("stopped");
  await assert.rejects(DnsService.start(runtime, settings), { code: "BadFile" });
  await assert.rejects(DnsService.start(runtime, settings, AbortSignal.abort(reason)), reason);
});

test("check refuses what a start refuses, and secondary zones leave the memory that a start needs", async (t) => {
  const folder = await mkdtemp(`${tmpdir()}/meridian-service-`);
  t.after(() => rm(folder, { recursive: true }));
  const zones = [
    { origin: "a.test", file: "a.zone", journal: "a.updates", updates: [{ key: "k" }] },
    { origin: "b.test", primaries: [{ server: "127.0.0.1:1" }] },
  ];
  const keys = [{ name: "k", secret: "MTExMTExMTExMTExMTExMTExMTE=" }];
  await writeFile(`${folder}/a.zone`, "$TTL 60\n@ SOA ns.test. admin.test. 1 60 60 3600 60\n@ NS ns.test.\n");
  await writeFile(`${folder}/dns.yaml`, JSON.stringify({ listen: ["127.0.0.1:0"], workers: 1, keys, zones }));
  const runtime = nodeRuntime({ dataFolder: "/", log: silentLogger });
  let settings = await resolveDnsSettings(runtime.network, await readDnsConfigFile(`${folder}/dns.yaml`));

  // A simulated process under 256 MiB, which grows when the journal is opened.
  let [usedMiB, replayedMiB] = [0, 0];
  const { readFileSync } = fs;
  t.mock.method(process, "constrainedMemory", () => 256 * 2 ** 20);
  t.mock.method(v8, "getHeapStatistics", () => ({ used_heap_size: 0 }));
  t.mock.method(fs, "readFileSync", (...args: Parameters<typeof readFileSync>) =>
    args[0] === "/proc/self/status" ? `RssAnon: ${usedMiB * 1024} kB` : readFileSync(...args),
  );
  t.mock.method(
    runtime.disk as Required<typeof runtime.disk>,
    "openReader",
    async () => void (usedMiB = replayedMiB),
  );
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  t.mock.method(SecondaryZone, "open", async (...[, { memory }]: Parameters<typeof SecondaryZone.open>) => {
    memory!.open(() => 0).hold(2 ** 20);
    throw new Error("the secondary zone got memory");
  });
  const outcome = (action: "check" | "start", beforeMiB: number, afterMiB: number): Promise<string> => {
    [usedMiB, replayedMiB] = [beforeMiB, afterMiB];
    return DnsService[action](runtime, settings).then(() => "OK", String);
  };

  const hasWorkers = mmsgAvailability().available;
  assert.equal(await outcome("check", 40, 220), "OK");
  assert.match(await outcome("check", 230, 230), hasWorkers ? /worker threads do not fit/ : /^OK$/);
  assert.match(await outcome("check", 40, 230), hasWorkers ? /with the update journals/ : /^OK$/);
  assert.match(await outcome("start", 40, 246), hasWorkers ? /with the update journals/ : /does not fit/);
  assert.match(await outcome("start", 40, 230), hasWorkers ? /with the update journals/ : /got memory/);
  assert.match(await outcome("start", 40, 220), hasWorkers ? /the zone does not fit/ : /got memory/);
  assert.match(await outcome("start", 40, 200), /got memory/);

  // Many secondary zones need room beside the journal before they have any records.
  const more = Array.from({ length: 200 }, (_, index) => ({
    ...settings.zones[1]!,
    origin: `b${index}.test`,
  }));
  settings = { ...settings, datapath: "dgram", zones: [...settings.zones, ...more] };
  for (const action of ["check", "start"] as const)
    assert.match(await outcome(action, 40, 246), /with the update journals, the zones do not fit/);
});
