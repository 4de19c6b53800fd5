import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { OccupiedMemory } from "./occupied-memory.ts";

function fixture() {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "operator", addresses: [] }).runtime;
  const grants = new Map<string, number>();
  const appliedAtMs: Record<string, number> = {};
  const apply = (key: string): void => {
    if (memory.defer(key)) return;
    memory.update(key);
    appliedAtMs[key] = simulation.nowMs;
  };
  const grantedBytes = (kind: string, key: string) => grants.get(`${kind} ${key}`) ?? 0;
  const memory = new OccupiedMemory(clock, { grantedBytes, recordBytesMax: 100e6 }, apply);
  const grant = (kind: string, key: string, bytes: number) => {
    grants.set(`${kind} ${key}`, bytes);
    apply(key);
  };
  return { grant, appliedAtMs, wait: (ms: number) => simulation.complete(clock.sleep(ms)) };
}

for (const kind of ["DNSEndpoint", "Gslb"])
  test(`a DNSEndpoint waits until the memory of a removed ${kind} is free`, async () => {
    const { grant, appliedAtMs, wait } = fixture();
    grant(kind, "old", 90e6);
    grant("DNSEndpoint", "new", 90e6);
    await wait(1_500);
    grant(kind, "old", 0);
    await wait(60_000);
    assert.deepEqual(appliedAtMs, { old: 1_500, new: 7_000 });
  });

test("Gslbs and small changes do not wait, and large ones for at most 30 s", async () => {
  const { grant, appliedAtMs, wait } = fixture();
  grant("DNSEndpoint", "old", 90e6);
  grant("Gslb", "gslb", 90e6);
  grant("DNSEndpoint", "small", 5e3);
  for (let edit = 0; edit < 50; edit++) grant("DNSEndpoint", "large", 90e6);
  await wait(60_000);
  assert.deepEqual(appliedAtMs, { old: 0, gslb: 0, small: 0, large: 30_000 });
});
