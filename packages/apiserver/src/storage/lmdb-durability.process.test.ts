import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, describe, test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { runWriter, writingOptions } from "./testdata/acknowledging-writer.ts";

if (process.argv[2] === "write") {
  const options = writingOptions(process.argv.slice(3));
  await runWriter(nodeRuntime({ dataFolder: options.path, log: silentLogger }), options);
} else {
  describeDurability();
}

/** Returns the reason why strace is unusable, or `undefined`. In CI that fails the test rather than skips it. */
function straceProblem(): string | undefined {
  const trial = spawnSync("strace", ["-f", "-o", "/dev/null", "true"], { encoding: "utf8" });
  if (trial.error !== undefined) return `strace cannot be run: ${trial.error.message}`;
  return trial.status === 0 ? undefined : `strace cannot trace here: ${trial.stderr.trim()}`;
}

function tracedTest(name: string, body: () => void): void {
  test(name, (context: TestContext) => {
    const problem = straceProblem();
    if (problem === undefined) return body();
    assert.notEqual(process.env["CI"], "true", `${problem}; CI must show the syncs: install strace`);
    context.skip(`NOT CHECKED that acknowledged writes are synced: ${problem}`);
  });
}

/**
 * Uses a system call trace to check that acknowledged writes were synced. Killing a process cannot show that, because
 * unsynced writes survive in the page cache.
 */
function describeDurability(): void {
  for (const backend of ["lmdb", "log"] as const) {
    describe(`durability of ${backend}`, () => {
      tracedTest("each of 40 writes in sequence is synced before it is acknowledged", () => {
        const trace = traceWriter(backend, { mode: "sequential", count: 40 });
        const steps = trace.slice(trace.indexOf("opened") + 1, trace.lastIndexOf("acknowledged") + 1);
        assert.equal(steps.filter((step) => step === "acknowledged").length, 40);
        assert.ok(steps.filter((step) => step === "sync").length >= 40, "at least one sync per write");
        let durable = false;
        for (const step of steps) {
          // LMDB syncs its data pages, then writes the meta page through an O_DSYNC descriptor.
          if (step === "sync") durable = backend === "log";
          if (step === "synced write") durable = true;
          if (step !== "acknowledged") continue;
          assert.ok(durable, `an acknowledgement without a sync in ${steps.join(", ")}`);
          durable = false;
        }
      });

      tracedTest("400 concurrent writes share a few syncs", () => {
        const trace = traceWriter(backend, { mode: "concurrent", count: 400 });
        const steps = trace.slice(trace.indexOf("opened") + 1, trace.lastIndexOf("acknowledged") + 1);
        assert.equal(steps.filter((step) => step === "acknowledged").length, 400);
        const syncs = steps.filter((step) => step === "sync").length;
        assert.ok(syncs >= 1 && syncs <= 20, `${syncs} syncs`);
        assert.ok(steps.indexOf("sync") < steps.indexOf("acknowledged"));
      });
    });
  }
}

type Step = "opened" | "sync" | "synced write" | "acknowledged";

/** Runs the writer under strace and returns the relevant system calls in order of completion. */
function traceWriter(backend: string, options: { mode: string; count: number }): Step[] {
  const folder = mkdtempSync(join(tmpdir(), "meridian-durability-"));
  try {
    const output = join(folder, "trace");
    const run = spawnSync(
      "strace",
      [
        ...["-f", "-qq", "-e", "signal=none", "-s", "100000", "-o", output],
        ...["-e", "trace=fdatasync,fsync,msync,sync_file_range,write,writev,pwrite64,openat"],

        process.execPath,
        import.meta.filename,
        "write",
        backend,
        join(folder, "data"),
        options.mode,
        String(options.count),
      ],
      { encoding: "utf8" },
    );
    assert.equal(run.status, 0, run.stderr);
    return stepsOf(readFileSync(output, "utf8"));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function stepsOf(trace: string): Step[] {
  const steps: Step[] = [];
  /** The unfinished call of each thread. strace splits an interrupted call over two lines. */
  const begun = new Map<string, string>();
  const syncedDescriptors = new Set<string>();
  const printed = new Set<string>();
  for (const line of trace.split("\n")) {
    const [, thread = "", rest = ""] = /^(\d+)\s+(.*)$/.exec(line) ?? [];
    let call = rest;
    if (rest.endsWith("<unfinished ...>")) {
      begun.set(thread, rest.slice(0, -"<unfinished ...>".length));
      continue;
    }
    const resumed = /^<\.\.\. \w+ resumed>(.*)$/.exec(rest);
    if (resumed !== null) call = `${begun.get(thread) ?? ""}${resumed[1]}`;

    const opened = /^openat\(.*data\.mdb", [^)]*O_DSYNC[^)]*\)\s+= (\d+)/.exec(call);
    if (opened !== null) syncedDescriptors.add(opened[1]!);
    if (/^(fdatasync|fsync|msync)\(.*\)\s+= 0/.test(call)) steps.push("sync");
    const write = /^pwrite64\((\d+),.*\)\s+= \d+/.exec(call);
    if (write !== null && syncedDescriptors.has(write[1]!)) steps.push("synced write");
    if (/^write\(1, .*\\"opened\\"/.test(call)) steps.push("opened");
    // One write may contain several lines. Count each line once, even if a full pipe caused retries.
    if (!/^writev?\(1, .*\s= \d+$/.test(call)) continue;
    for (const [, revision = ""] of call.matchAll(/\\"revision\\":(\d+)/g)) {
      if (printed.has(revision)) continue;
      printed.add(revision);
      steps.push("acknowledged");
    }
  }
  return steps;
}
