import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { UpdateKeys } from "./update-keys.ts";

const keyText = 'key "eu-key" { algorithm hmac-sha256; secret "AAECAwQFBgcICQoLDA0ODw=="; };';

/** Keys from a file with the content `text`, which takes 50 ms to read. */
function openKeys(file: { readonly text: string; readonly stamp: string }): {
  readonly keys: UpdateKeys;
  readonly sim: Simulation;
  readonly logged: () => string;
} {
  const sim = new Simulation({ seed: 1 });
  const { runtime } = sim.node({ name: "eu", addresses: ["10.0.0.1"] });
  const lines: string[] = [];
  const note = (message: string, fields?: object): void =>
    void lines.push(`${message} ${JSON.stringify(fields ?? {})}`);
  const log = { ...runtime.log, error: note, warn: note };
  const config = { keyFile: "/keys", keyNames: new Map<string, string>(), unsigned: false };
  const openFile = (path: string) => ({
    path,
    stamp: async () => file.stamp,
    async read() {
      const { text } = file;
      await runtime.clock.sleep(50, new AbortController().signal);
      return new TextEncoder().encode(text);
    },
  });
  return { keys: new UpdateKeys({ log }, { config, openFile }), sim, logged: () => lines.join("\n") };
}

test("all callers get the key while the file is first being read", async () => {
  const { keys, sim } = openKeys({ text: keyText, stamp: "1" });
  const zones = ["example.com", "example.net", "example.org"];
  const found = await sim.complete(Promise.all(zones.map((zone) => keys.keyFor(zone))));
  assert.deepEqual(
    found.map((key) => key?.name),
    ["eu-key", "eu-key", "eu-key"],
  );
});

test("the log for an invalid key file contains none of its content", async () => {
  const { keys, sim, logged } = openKeys({ text: "key eu-key { secret TellNobody", stamp: "1" });
  await assert.rejects(
    sim.complete(keys.keyFor("example.com")),
    /no TSIG key found for parent zone example.com; add one .* to a Secret .* or \/keys/,
  );
  assert.match(logged(), /failed to load.*in tsig-keygen format/);
  assert.doesNotMatch(logged(), /TellNobody/);
});
