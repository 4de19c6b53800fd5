import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const main = fileURLToPath(new URL("../package/cli/dist/main.js", import.meta.url));
const parts = [
  "startOperator",
  "createApiServer",
  "serveDns",
  "DnsService",
  "RE2JS",
  "X509Certificate",
  "OTLPTraceExporter",
];

/** Which of `parts` the bundled command loads. Without settings, the operator loads its code and exits. */
function loadedParts(args: readonly string[]): string[] {
  const script = `process.on("exit", () => fs.writeSync(3, JSON.stringify(Object.keys(require.cache)))); require(process.argv[1])`;
  const { output } = spawnSync(process.execPath, ["-e", script, main, ...args], {
    env: {},
    stdio: ["ignore", "ignore", "ignore", "pipe"],
  });
  const code = (JSON.parse(String(output[3])) as string[])
    .map((file) => readFileSync(file, "utf8"))
    .join("\n");
  return parts.filter((name) => new RegExp(`(function|class|var) ${name}\\b`).test(code));
}

test("the bundle's license file covers the libraries of the console's page", () => {
  const licenses = readFileSync(new URL("../package/cli/THIRD-PARTY-LICENSES", import.meta.url), "utf8");
  for (const name of ["react-dom", "scheduler", "@tanstack/table-core", "@tanstack/virtual-core", "d3-shape"])
    assert.match(licenses, new RegExp(`===== ${name} =====\\s+(?:MIT License|Copyright)`), name);
});

test("each command of the bundle loads only what it needs", () => {
  assert.deepEqual(loadedParts(["--version"]), []);
  assert.deepEqual(loadedParts(["status", "--help"]), []);
  assert.deepEqual(loadedParts(["dns", "--help"]), ["serveDns", "DnsService"]);
  assert.deepEqual(loadedParts(["operator"]), ["startOperator", "serveDns"]);
});
