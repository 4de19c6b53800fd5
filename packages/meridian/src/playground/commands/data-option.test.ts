import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import type { Invocation } from "../../cli/command.ts";
import { dataFolder } from "./data-option.ts";

const invocationWith = (...data: readonly string[]): Invocation => ({
  text: new Map([["data", data]]),
  switches: new Set(),
  positionals: [],
});

test("the data folder is absolute, and defaults to .meridian", () => {
  assert.equal(dataFolder(invocationWith()), resolve(".meridian"));
  assert.equal(dataFolder(invocationWith("some/where")), resolve("some/where"));
});

test("an empty --data is a usage error, not the working directory", () => {
  for (const empty of ["", " "])
    assert.throws(() => dataFolder(invocationWith(empty)), { code: "Usage", message: /--data is empty/ });
});
