import assert from "node:assert/strict";
import { test } from "node:test";
import type { Fleet } from "@meridian/gslb/diagnosis";
import { checkFleet } from "./check-fleet.ts";
import { buildReport, reportLines } from "./report.ts";
import { clusterChecks, dnsChecks, error, passed, skipped, warning, type Result } from "./results.ts";

function lines(results: readonly Result[]): readonly string[] {
  const others = [...dnsChecks, ...clusterChecks].map(passed);
  return reportLines(
    buildReport([...others, ...results], { zones: 1, nameServers: 0, hosts: 0, clusters: 0 }),
  );
}

test("a chain of causes is one finding and one skipped line, and other clusters stay apart", () => {
  const down = (name: string): Result =>
    error("name-servers", {
      ...{ object: `ns-${name}`, message: "no response", remedy: "Check the firewall." },
      ...{ scopes: [`cluster ${name}`], causedBy: ["operator"] },
    });
  const object = "cluster za";
  const results = [
    down("us"),
    down("za"),
    error("operator", { object, message: "not running", remedy: "Start it." }),
    ...skipped(["udp"], "no response", { object: "ns-za", scopes: [object], causedBy: ["name-servers"] }),
    ...skipped(["clocks"], "no state", { object, causedBy: ["operator"] }),
  ];
  assert.deepEqual(lines(results), [
    "ERROR   [name-servers] ns-us: no response",
    "        Fix: Check the firewall.",
    "",
    "ERROR   [operator] cluster za: not running",
    "        Also: ns-za: no response",
    "        Fix: Start it.",
    "",
    "SKIPPED [udp, clocks] cluster za: fix the [operator] error first",
    "Found 2 errors. 11 checks passed, 2 skipped (1 zone).",
  ]);
});

test("a warning explains no error, and a shared fix is printed once", () => {
  const results = [
    warning("glue", { object: "a", message: "differs", remedy: "Correct it." }),
    warning("glue", { object: "b", message: "differs", remedy: "Correct it." }),
    error("name-servers", { object: "a", message: "no response", remedy: "Check it.", causedBy: ["glue"] }),
  ];
  assert.deepEqual(lines(results).slice(0, -2), [
    "ERROR   [name-servers] a: no response",
    "        Fix: Check it.",
    "",
    "WARNING [glue] a: differs",
    "WARNING [glue] b: differs",
    "        Fix: Correct it.",
  ]);
});

test("the operator's own report of a missing delegation is not a second finding", () => {
  const message = "ZoneDelegation cloud in eu: REFUSED";
  const problem = {
    severity: "error",
    reason: "ProviderFailed",
    cluster: "eu",
    message,
    remedy: "",
  } as const;
  const fleet: Fleet = {
    ...{ summary: "", clusters: [], links: [], drains: [], problems: [problem] },
    hosts: {} as Fleet["hosts"],
  };
  const missing = error("delegation", {
    object: "ns-eu",
    scopes: ["cluster eu"],
    message: "no NS",
    remedy: "",
  });
  assert.deepEqual(lines([missing, ...checkFleet(fleet, [])]).slice(0, 2), [
    "ERROR   [delegation] ns-eu: no NS",
    `        Also: ${message}`,
  ]);
});
