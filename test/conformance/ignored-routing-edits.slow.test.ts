import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import type { ClusterFixture } from "./cluster-fixture.ts";
import { addresses, apis, names, open, padding, type Api } from "./two-gateways.ts";

// Makes random edits to a route with two Gateways, while the cache budget ignores some of the three.

const objects = ["app", ...names];
const addressOf = (name: string): string => addresses[name as keyof typeof addresses];

/** Each edit switches one of these facts about a name on or off. */
const edits = [
  ...objects.flatMap((name) => [`large ${name}`, `deleted ${name}`]),
  ...["up", ...names].map((name) => `unready ${name}`),
  ...names.map((name) => `unlisted ${name}`),
];

/** Some objects are ignored first, and most edits are undone at once, so that hosts stay served for long. */
const sequences = fc
  .tuple(
    fc.shuffledSubarray(objects, { minLength: 1, maxLength: 2 }),
    fc.array(fc.tuple(fc.constantFrom(...edits), fc.constantFrom(2, 2, 2, 1)), {
      maxLength: 20,
      size: "max",
    }),
  )
  .map(([ignored, steps]) => [
    ...ignored.map((name) => `large ${name}`),
    ...steps.flatMap(([edit, times]) => Array<string>(times).fill(edit)),
  ]);

async function apply(
  fixture: ClusterFixture,
  api: Api,
  { edit, facts }: { edit: string; facts: Set<string> },
) {
  if (!facts.delete(edit)) facts.add(edit);
  const [fact, subject = ""] = edit.split(" ");
  if (fact === "unready") return fixture.setReady(subject, !facts.has(edit));
  const name = fact === "unlisted" ? "app" : subject;
  const type = name === "app" ? api.route : api.gateway;
  if (facts.has(`deleted ${name}`)) return fact === "deleted" ? fixture.remove(type, name) : undefined;
  const labels = [...names.filter((each) => !facts.has(`unlisted ${each}`)), "other"];
  const spec = name === "app" ? api.routeSpec(labels) : api.gatewaySpec(name);
  const annotations = { padding: facts.has(`large ${name}`) ? padding : "" };
  if (fact !== "deleted") return fixture.patch(type, name, { metadata: { annotations }, spec });
  await fixture.create(type, name, { annotations, spec });
  if (name !== "app") await fixture.patchStatus(type, name, { addresses: [{ value: addressOf(name) }] });
}

for (const api of apis)
  test(`${api.route.kind}: no sequence of edits gives a host a wrong address, or an answer that a restart changes`, (t) =>
    fc.assert(
      fc.property(sequences, async (sequence) => {
        const { fixture, answers } = await open(t, api);
        const facts = new Set<string>();
        const hasAny = (...some: string[]): boolean => some.some((fact) => facts.has(fact));
        let before = await answers();
        for (const edit of sequence) {
          await apply(fixture, api, { edit, facts });
          await fixture.settle(15_000);
          const current = await answers();
          const isAllRead = !hasAny(...objects.map((name) => `large ${name}`));
          names.forEach((name, index) => {
            const isServed = current[index]!.startsWith("data");
            if (isServed) assert.equal(current[index], `data ${addressOf(name)}`);
            if (hasAny("unready up", `unready ${name}`, "deleted app"))
              assert.ok(!isServed, `${name} is down`);
            else if (isAllRead) assert.equal(isServed, !hasAny(`deleted ${name}`, `unlisted ${name}`), name);
          });
          if (edit.startsWith("large") && facts.has(edit))
            assert.deepEqual(current, before, "an ignored object");
          before = current;
        }
        await fixture.restart();
        await fixture.settle(15_000);
        assert.deepEqual(await answers(), before, "after a restart");
      }),
      { seed: 1, numRuns: 25 },
    ));
