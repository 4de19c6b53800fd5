import assert from "node:assert/strict";
import { test } from "node:test";
import type { Gslb } from "../resources/gslb.ts";
import { registerInitialClaims } from "./initial-claims.ts";

test("an internal error in one Gslb is logged, and the others are still registered", async () => {
  const all = ["a", "b", "c"].map((name) => ({ metadata: { namespace: "demo", name } }));
  const cache = { gslbs: { lister: { list: () => all } }, optional: { settled() {}, kindCount: 0 } };
  const calls: string[] = [];
  const step = (verb: string) => (gslb: Gslb) => {
    if (gslb.metadata.name === "b") throw new TypeError("a bug");
    calls.push(`${verb} ${gslb.metadata.name}`);
  };
  const log = { error: (_message: string, { gslb }: { gslb: string }) => calls.push(`log ${gslb}`) };
  await registerInitialClaims(
    cache as never,
    { reserve: step("reserve"), register: step("register") },
    log as never,
  );
  assert.deepEqual(calls, ["reserve a", "log demo/b", "reserve c", "register a", "log demo/b", "register c"]);
});
