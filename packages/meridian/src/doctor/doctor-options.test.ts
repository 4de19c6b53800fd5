import assert from "node:assert/strict";
import { test } from "node:test";
import { parseCommandLine } from "../cli/parse-command-line.ts";
import { doctorCommand } from "./doctor-command.ts";
import { parseDoctorOptions, type DoctorOptions } from "./doctor-options.ts";

function parse(text: string): DoctorOptions {
  const line = parseCommandLine(["doctor", ...text.split(" ").filter(Boolean)], [doctorCommand]);
  assert(line.kind === "run");
  return parseDoctorOptions(line.invocation);
}

test("--zone alone selects DNS only, and no option the playground", () => {
  const kinds = ["", "--zone a.test", "--zone a.test --data x", "--zone a.test --context eu"].map(
    (text) => parse(text).destination?.kind,
  );
  assert.deepEqual(kinds, ["playground", undefined, "playground", "clusters"]);
});

test("names are canonical, and a server's port defaults to 53", () => {
  const { zones, servers } = parse(
    "--zone A.Test. --zone a.test --server ::1 --server [::1]:5300 --server localhost",
  );
  assert.deepEqual(zones, ["a.test"]);
  assert.deepEqual(servers, [
    { host: "::1", port: 53 },
    { host: "::1", port: 5300 },
    { host: "localhost", port: 53 },
  ]);
});

for (const [text, message] of [
  ["--server 127.0.0.1", /--server needs --zone/],
  ["--zone a..test", /--zone a\.\.test: the name has an empty label/],
  ["--zone *.a.test", /cannot be a wildcard/],
  ["--zone a.test --server 127.0.0.1:0", /--server 127.0.0.1:0: must be/],
  ["--host https://a.test", /--host https:/],
  ["--timeout 0 -o yaml", /--timeout 0: .*--output yaml/],
] as const) {
  test(`doctor ${text} is a usage error`, () => assert.throws(() => parse(text), { code: "Usage", message }));
}
