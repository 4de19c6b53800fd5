import assert from "node:assert/strict";
import { test } from "node:test";
import { parseCommandLine } from "../cli/parse-command-line.ts";
import { apiserverCommand } from "./apiserver-command.ts";
import { parseApiserverOptions, type ApiserverOptions } from "./apiserver-options.ts";

function parse(flags: string): ApiserverOptions {
  const line = parseCommandLine(["apiserver", "--data=api", ...flags.split(" ")], [apiserverCommand]);
  assert.ok(line.kind === "run");
  return parseApiserverOptions(line.invocation);
}

test("--etcd-servers takes lists, and can be repeated", () => {
  const { etcd } = parse(
    "--etcd-servers=https://a:1,https://[::1]:2/ --etcd-servers=http://c:3 --etcd-compaction-interval=0",
  );
  assert.deepEqual(etcd?.servers, ["https://a:1", "https://[::1]:2/", "http://c:3"]);
  assert.equal(etcd.compactionIntervalMs, 0);
});

for (const [flags, message] of [
  ["--etcd-servers=,", /--etcd-servers is empty/],
  ["--etcd-servers=a:2379", /a:2379: must be https:\/\/HOST:PORT/],
  ["--etcd-servers=https://a", /must be https:\/\/HOST:PORT/],
  ["--etcd-servers=https://a:99999", /must be https:\/\/HOST:PORT/],
  ["--etcd-servers=https://root:secret@a:1", /^--etcd-servers https:\/\/\[hidden\]@a:1: /],
  ["--storage=etcd", /specify --etcd-servers instead/],
  ["--etcd-prefix=/a", /--etcd-prefix requires --etcd-servers/],
  ["--etcd-servers=https://a:1 --etcd-certfile=c", /both --etcd-certfile and --etcd-keyfile/],
  ["--etcd-servers=http://a:1 --etcd-cafile=c", /must use https/],
  ["--etcd-servers=http://a:1 --storage=lmdb", /cannot be combined/],
  ["--etcd-servers=http://a:1 --etcd-compaction-interval=5", /a duration with a unit/],
] as const) {
  test(`${flags} is refused`, () => assert.throws(() => parse(flags), { code: "Usage", message }));
}
