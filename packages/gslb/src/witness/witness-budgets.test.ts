import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import { witnessBudgets } from "./witness-budgets.ts";

const mebibyte = 2 ** 20;

test("a witness's probes get what the zones leave, and a refusal names the cluster and the remedy", () => {
  const problems: unknown[] = [];
  const log = { ...silentLogger, warn: (_: string, fields?: object) => void problems.push(fields) };
  let usedBytes = 0;
  const zones = { subLimits: () => [{ budget: "all-peer-zones" as const, limitBytes: Infinity, usedBytes }] };
  const budgets = witnessBudgets(log, { self: "witness", memoryBytes: 256 * mebibyte, zones })!;
  const account = budgets["outside-probes"].open("example.com", "eu", new AbortController().signal);
  assert.equal(account.request(100 * mebibyte), true);
  usedBytes = 64 * mebibyte;
  assert.equal(account.request(100 * mebibyte), false);
  assert.match(
    JSON.stringify(problems),
    /the witness does not probe the addresses of eu in example.com, .* need 100 MiB, and the limit is 80 MiB; .* or raise its memory limit"/,
  );
});
