import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { reportDecoder } from "./decode-report.ts";
import { ObservationTable } from "./observation-table.ts";
import { reportRecords } from "./observer-report.ts";
import { ReportReader } from "./report-reader.ts";

test("over the budget, a peer's verdicts on this cluster still count, and the others return once they fit", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "eu", addresses: [] }).runtime;
  const observed = ["eu", "za"].map((geoTag) => ({
    geoTag,
    addresses: [{ host: "app.x", address: "192.0.2.1", state: "failing" } as const],
  }));
  let [serial, transfers, limitBytes] = [0, 0, 200];
  const query = async () =>
    ({
      state: "answered",
      outcome: "data",
      records: [{ type: "SOA", data: `. . ${serial} 0 0 0 0` }],
    }) as never;
  const fetchZone = async () => {
    transfers += 1;
    const sets = reportRecords({ process: `replica${serial}`, geoTag: "us", candidates: [], observed }, "x");
    return { kind: "whole", soa: { serial }, sets } as never;
  };
  const reader = new ReportReader(
    "x",
    {
      clock,
      dnsClient: { query },
      transfers: { fetchZone },
      deadlineMs: 1_000,
      decode: reportDecoder(clock, "EU"),
    },
    { request: (bytes) => bytes <= limitBytes },
  );
  const readReplicas = async () => {
    reader.expire();
    for (serial of [1, 2])
      await simulation.complete(
        reader.read({ geoTag: "us", signal: new AbortController().signal } as never, true),
      );
    const table = new ObservationTable(new Map([["us", reader.indexes]]));
    return [...["eu", "za"].map((geoTag) => table.of(geoTag, "app.x", "192.0.2.1")[0]?.state), transfers];
  };
  // The report of one replica would fit.
  for (let round = 0; round < 2; round++) assert.deepEqual(await readReplicas(), ["failing", undefined, 2]);
  limitBytes = 400;
  assert.deepEqual(await readReplicas(), ["failing", "failing", 4]);
});
