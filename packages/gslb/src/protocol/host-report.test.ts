import assert from "node:assert/strict";
import { test } from "node:test";
import { host } from "../testdata/gslb-plans.ts";
import { hostReportText, parseHostReport, reportedHost } from "./host-report.ts";

test("a host's report survives its wire format", () => {
  const report = {
    phase: "waiting",
    since: 1_767_225_600_000,
    served: 3,
    isHealthy: true,
    addresses: { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] },
    lacksBackend: true,
    dropped: ["za"],
    waits: { ap: 0, us: 1_767_225_601_000 },
  } as const;
  const text = hostReportText(host, report);
  assert.deepEqual([reportedHost(text), parseHostReport(text)], [host, report]);
});

test("unknown keys and malformed values in a report are ignored", () => {
  const junk = [
    "phase=later",
    "since=-1",
    "served=1e9",
    "address=0.0.0.0",
    "address=x",
    "waits=a b:1",
    "new=1",
  ];
  assert.deepEqual(parseHostReport(junk.map((part) => `"${part}"`).join(" ")), parseHostReport(""));
});
