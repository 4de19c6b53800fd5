import assert from "node:assert/strict";
import { test } from "node:test";
import { gslbType } from "@meridian/gslb";
import { ingressType, seriesEventType } from "@meridian/kube";
import { createGslb } from "../testdata/demo-objects.ts";
import { DrainTestFleet } from "../testdata/drain-fleet.ts";

// A Gslb that is large enough for every step to be sliced comes and goes in one cluster, while its peer keeps it.

const labels = Array.from({ length: 600 }, (_, index) => `h${index}`);
const place = { namespace: "demo", name: "large" };

for (const [name, kinds] of [
  ["two clusters", { eu: "keyed", us: "keyed" }],
  ["two replicas", { eu: "keyed", us: "keyed", eu2: "replica" }],
] as const)
  test(`with ${name}, no host of a large Gslb goes unanswered when it is deleted, recreated or shrunk`, async () => {
    const fleet = await DrainTestFleet.open(kinds);
    const { client } = fleet.clusters.get("eu")!;
    const setHosts = async (tag: string, some: readonly string[]): Promise<void> => {
      const defaultBackend = { service: { name: "large", port: { number: 80 } } };
      const rules = some.map((label) => ({ host: `${label}.cloud.example.com` }));
      const patch = { type: "merge", body: { spec: { defaultBackend, rules } } } as const;
      await fleet.complete(fleet.clusters.get(tag)!.client.patch(ingressType, place, patch));
    };
    const remove = () => fleet.complete(client.delete(gslbType, place));
    const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.1" };
    const recreate = () =>
      fleet.complete(createGslb(client, "large", { strategy: { type: "roundRobin" }, annotations }));
    const answers = (): readonly string[] =>
      [...new Set(labels.flatMap((label) => fleet.answers(label)))].sort();
    for (const tag of ["eu", "us"]) {
      await fleet.addHost(tag, "large");
      await setHosts(tag, labels);
    }
    await fleet.pass(10_000);
    assert.deepEqual(answers(), ["eu+us"]);

    const unanswered = new Set<string>();
    for (const [tag, { authority }] of fleet.clusters)
      authority.zone("cloud.example.com")!.observe(() => {
        for (const label of labels) if (fleet.answer(tag, label) === "") unanswered.add(`${tag} ${label}`);
      });
    for (const [step, change, expected] of [
      ["deleted", remove, ["us"]],
      ["recreated", recreate, ["eu+us"]],
      ["deleted and recreated at once", () => remove().then(recreate), ["eu+us"]],
      ["shrunk", () => setHosts("eu", labels.slice(0, 1)), ["eu+us", "us"]],
      ["grown", () => setHosts("eu", labels), ["eu+us"]],
    ] as const) {
      await change();
      await fleet.pass(10_000);
      assert.deepEqual([answers(), [...unanswered]], [expected, []], step);
    }
    const { items } = await fleet.complete(client.list(seriesEventType));
    assert.deepEqual(
      items.filter(({ reason }) => reason === "RecordRefused"),
      [],
    );

    await remove();
    await fleet.complete(fleet.clusters.get("us")!.client.delete(gslbType, place));
    await fleet.pass(10_000);
    assert.deepEqual(answers(), [""]);
  });
