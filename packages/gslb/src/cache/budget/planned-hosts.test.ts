import assert from "node:assert/strict";
import { test } from "node:test";
import { testApi } from "@meridian/controller/testing";
import { PlannedHosts } from "./planned-hosts.ts";

const key = "demo/app";
const stored = { kind: "Gslb", key, since: 0, bytes: 15_000, usedAs: key, served: undefined };
const served = { uses: [key], creditBytes: 20_000, heldBytes: 30_000, heldHosts: 1 };

function open() {
  const { clock } = testApi({ types: [] });
  const expired: string[] = [];
  const planned = new PlannedHosts(clock, (each) => expired.push(each));
  planned.set(key, served);
  return { clock, expired, planned };
}

test("planned hosts count for five minutes if no status is stored, however often they are planned", async () => {
  const { clock, expired, planned } = open();
  await clock.advance(299_000);
  planned.set(key, served);
  assert.deepEqual(planned.addTo(stored), { ...stored, served, bytes: 3_000, stored });
  await clock.advance(2_000);
  planned.set(key, served);
  assert.deepEqual([planned.addTo(stored), expired], [stored, [key]]);
});

test("only a changed plan needs to be counted again", () => {
  const { planned } = open();
  const plans = [{ ...served }, { ...served, heldHosts: 2 }, undefined, undefined];
  assert.deepEqual(
    plans.map((plan) => planned.set(key, plan)),
    [false, true, true, false],
  );
});

test("a newly planned Gslb restarts the five minutes of its namespace", async () => {
  const { clock, expired, planned } = open();
  await clock.advance(200_000);
  planned.set("demo/next", served);
  await clock.advance(299_000);
  assert.deepEqual(expired, []);
  await clock.advance(2_000);
  assert.deepEqual(expired, [key, "demo/next"]);
});

test("a stored status with hosts replaces the planned ones", async () => {
  const { clock, expired, planned } = open();
  const withStatus = { ...stored, served: { ...served, heldHosts: 2 } };
  assert.equal(planned.addTo(withStatus), withStatus);
  await clock.advance(301_000);
  assert.deepEqual([planned.addTo(stored), expired], [stored, []]);
});

test("planned hosts keep counting while other statuses of their namespace are stored", async () => {
  const { clock, expired, planned } = open();
  for (const other of ["demo/next", "other/app", "other/next"]) planned.set(other, served);
  await clock.advance(200_000);
  planned.addTo({ ...stored, key: "demo/next", served });
  await clock.advance(200_000);
  assert.deepEqual([planned.addTo(stored).served, expired], [served, ["other/app", "other/next"]]);
});
