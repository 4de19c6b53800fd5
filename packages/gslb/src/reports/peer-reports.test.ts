import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import type { PeerSession } from "../peers/peer-session.ts";
import { PeerReports, type PeerReportsOptions } from "./peer-reports.ts";

test("a persisted drain does not return with a peer that leaves and rejoins", () => {
  const { clock } = new Simulation({ seed: 1 }).node({ name: "eu", addresses: [] }).runtime;
  const reports = new PeerReports(clock, {
    peers: new EventEmitter(),
    clocks: new EventEmitter(),
  } as PeerReportsOptions);
  const zone = "cloud.example.com";
  const newSession = (): PeerSession => ({ zone, geoTag: "us" }) as PeerSession;
  const report = { drains: [{ geoTag: "us" }], legacyOutages: [] };
  reports.restore(new Map([[zone, new Map([["us", report]])]]));

  const first = newSession();
  assert.equal(reports.of(first), report);
  reports.finishRestore();
  assert.equal(reports.of(first), report);
  assert.equal(reports.of(newSession()), undefined);
});
