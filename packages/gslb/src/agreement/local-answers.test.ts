import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { RecordIndex } from "../publish/record-index.ts";
import { LocalAnswers, type LocalAnswersInputs } from "./local-answers.ts";

test("a plain name is listed in its closest zone for as long as any object has it in the index", async () => {
  const host = "www.eu.example.com";
  const [index, zones] = [new RecordIndex(), ["example.com"]];
  const answers = new LocalAnswers(
    new Simulation({ seed: 1 }).node({ name: "eu", addresses: [] }).runtime.clock,
    {
      publisher: index,
      servedZones: { zones },
      gslbs: { on() {}, plans: new Map() },
      peerOnlyHosts: { on() {}, read() {} },
    } as unknown as LocalAnswersInputs,
  );
  const zonesAfter = async (key: string, names: readonly string[]) => {
    index.set({ key, since: "", isOwn: false, records: names.map((dnsName) => ({ dnsName })) });
    answers.touch(key);
    await answers.update(new AbortController().signal);
    return zones.filter((zone) => answers.tree(zone).has(host));
  };
  assert.deepEqual(await zonesAfter("demo/a", [host]), ["example.com"]);
  zones.push("eu.example.com");
  assert.deepEqual(await zonesAfter("demo/b", [host]), ["eu.example.com"]);
  assert.deepEqual(await zonesAfter("demo/a", []), ["eu.example.com"]);
  assert.deepEqual(await zonesAfter("demo/b", []), []);

  // The next owner is deleted before it is first read.
  await zonesAfter("demo/a", [host]);
  index.set({ key: "demo/b", since: "", isOwn: false, records: [{ dnsName: host }] });
  assert.deepEqual(await zonesAfter("demo/a", []), ["eu.example.com"]);
  assert.deepEqual(await zonesAfter("demo/b", []), []);
});
