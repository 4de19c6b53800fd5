import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { meridianCommand } from "../support/child-server.ts";

test("the witness accepts the arguments in its systemd unit", () => {
  const unit = readFileSync(
    new URL("../../../deploy/witness/meridian-witness.service", import.meta.url),
    "utf8",
  );
  const [, line = ""] = /^ExecStart=\S+ meridian (.*)$/m.exec(unit) ?? [];
  const [program = "", ...args] = [...meridianCommand, ...line.replace("%d", "/absent").split(" ")];
  const env = { ...process.env, MERIDIAN_WITNESS_ZONES: "cloud.example.com", MERIDIAN_PEERS: "eu=127.0.0.1" };
  const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: "utf8", timeout: 30_000 });
  // The key file is read after the options are checked, and an invalid option exits with 2.
  assert.equal(status, 1, stderr);
  assert.match(stdout + stderr, /\/absent\/peers\.key/);
});
