import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";

for (const [when, ending] of [
  ["while the process is idle", "process.stdin.resume()"],
  ["when the process exits", "process.exit()"],
])
  test(
    `a full pipe does not block the logger, and the lines follow in order ${when}`,
    { timeout: 60_000 },
    async (t) => {
      const script = `
      import { pinoLogger } from ${JSON.stringify(new URL("./pino-logger.js", import.meta.url))};
      const log = pinoLogger({ format: "json", level: "info" });
      for (let index = 0; index < 500; index++) log.info("é".repeat(500), { index });
      console.log("logged");
      ${ending}`;
      const child = spawn(process.execPath, ["--input-type=module", "--eval", script]);
      t.after(() => child.kill("SIGKILL"));
      await once(child.stdout, "data");
      const indexes = [];
      for await (const line of createInterface(child.stderr))
        if (indexes.push(JSON.parse(line).index) === 500) break;
      assert.deepEqual(indexes, [...Array(500).keys()]);
    },
  );

test(
  "a stalled reader does not stop the process, and the dropped lines are counted",
  { timeout: 60_000 },
  async (t) => {
    const script = `
    import { pinoLogger } from ${JSON.stringify(new URL("./pino-logger.js", import.meta.url))};
    const log = pinoLogger({ format: "json", level: "info" });
    for (let index = 0; index < 500; index++) log.info("x".repeat(10_000), { index });
    console.log("logged");
    process.stdin.resume()`;
    const child = spawn(process.execPath, ["--input-type=module", "--eval", script]);
    t.after(() => child.kill("SIGKILL"));
    await once(child.stdout, "data");
    let written = 0;
    for await (const line of createInterface(child.stderr)) {
      const { index, lines } = JSON.parse(line);
      if (index === undefined) return assert.equal(written + lines, 500);
      written++;
    }
    assert.fail("the dropped lines were not reported");
  },
);
