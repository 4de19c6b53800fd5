import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { isAlive } from "./folder-lock.ts";

test(
  "a killed process is not alive, even before its parent waits for it",
  { skip: process.platform !== "linux" },
  async (t) => {
    // After the exec, nothing waits for the shell's child.
    const parent = spawn("sh", ["-c", `sleep 60 & exec sh -c "echo $!; exec sleep 60"`]);
    t.after(() => parent.kill());
    const pid = Number(String(await once(parent.stdout, "data")));
    assert.equal(await isAlive({ pid }), true);
    process.kill(pid, "SIGKILL");
    for (let waitedMs = 0; waitedMs < 5_000 && (await isAlive({ pid })); waitedMs += 10) await setTimeout(10);
    assert.equal(await isAlive({ pid }), false);
  },
);
