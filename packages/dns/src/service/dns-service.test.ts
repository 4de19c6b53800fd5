import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import test from "node:test";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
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
