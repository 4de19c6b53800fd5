import assert from "node:assert/strict";
import { test } from "node:test";
import { statusText } from "../diagnosis/status-text.ts";
import { openReaderFleet, reasons } from "../testdata/reader-fleet.ts";

test("every context reports a flapping cluster alike, including its own", async () => {
  const { fleet, all, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  for (let crash = 0; crash < 3; crash += 1) {
    fleet.kill("eu");
    await fleet.pass(5000);
    await fleet.start("eu");
    await fleet.pass(8000);
  }
  assert.deepEqual(fleet.answers("main"), ["us"]);
  for (const contexts of [all, [all[0]!], [all[1]!]]) {
    const view = await read(contexts);
    assert.deepEqual(reasons(view), ["PeerFlapping eu"]);
    assert.match(view.fleet().summary, /; eu is flapping; 1 problem/);
    assert.match(statusText(view.fleet(), undefined).join("\n"), /^cluster\/eu .* flapping/m);
  }
  await fleet.pass(40_000);
  const view = await read();
  assert.deepEqual([reasons(view), view.fleet().clusters.filter(({ flapping }) => flapping)], [[], []]);
});
