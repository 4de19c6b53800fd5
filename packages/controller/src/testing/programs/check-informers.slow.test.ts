import assert from "node:assert/strict";
import { test } from "node:test";
import { leaseType, objectKey, type KubeObject } from "@meridian/kube";
import { checkInformers } from "./check-informers.ts";
import { runProgram, type ModelOptions } from "./run-program.ts";
import type { Act } from "./program.ts";

const runs = Number(process.env["MERIDIAN_RUNS"] ?? 150);
const seed = Number(process.env["MERIDIAN_SEED"] ?? 20_261_130);

test(`under any writes, faults and compactions, caches and handlers converge (${runs} programs, seed ${seed})`, () =>
  checkInformers({ runs, seed }));

interface Held extends KubeObject {
  readonly spec: { readonly holderIdentity: string };
}

test("a custom handler is checked with its own kind, and may fail occasionally", async () => {
  let added = 0;
  await checkInformers<Held>({
    runs: Math.ceil(runs / 10),
    seed,
    type: leaseType,
    object: ({ value, ...metadata }) => ({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata,
      spec: { holderIdentity: `holder-${value}` },
    }),
    subject({ runtime }) {
      const book = new Map<string, string>();
      let calls = 0;
      return {
        handler: {
          async onAdd(object) {
            await runtime.clock.sleep(5);
            if (++calls % 7 === 0) throw new Error("not today");
            added++;
            book.set(objectKey(object.metadata), object.spec.holderIdentity);
          },
          onUpdate: (_old, object) => void book.set(objectKey(object.metadata), object.spec.holderIdentity),
          onDelete: (object) => void book.delete(objectKey(object.metadata)),
        },
        check(objects) {
          const holders = objects.map(({ metadata, spec }) => [objectKey(metadata), spec.holderIdentity]);
          assert.deepEqual([...book].sort(), holders.sort());
        },
      };
    },
  });
  assert.ok(added > runs / 5);
});

/** Planted bugs, to verify that the checker can fail. */
const planted: readonly {
  readonly name: string;
  readonly acts: readonly Act[];
  readonly options?: ModelOptions;
  readonly message: RegExp;
}[] = [
  {
    name: "an event that is lost between two others",
    acts: [
      { do: "pass", ms: 5_000 },
      { do: "befall event", fault: { do: "drop" } },
      { do: "put", name: "a", shown: true },
      { do: "put", name: "b", shown: true },
      { do: "pass", ms: 1_000 },
    ],
    message: /differs from the API server's state at that version/,
  },
  {
    name: "a transform that corrupts cached objects",
    acts: [{ do: "pass", ms: 5_000 }],
    options: { informer: { transform: (object) => ({ ...object, data: {} }) } },
    message: /differs from the API server's state at that version/,
  },
  {
    name: "a handler that forgets deletions",
    acts: [
      { do: "pass", ms: 5_000 },
      { do: "remove", name: "a" },
    ],
    options: {
      subject() {
        let count = 0;
        return {
          handler: {
            onAdd: () => {
              count++;
            },
          },
          check: (objects) => assert.equal(count, objects.length, "it counts what is gone"),
        };
      },
    },
    message: /it counts what is gone/,
  },
];

for (const { name, acts, options = {}, message } of planted) {
  test(`the model notices ${name}`, async () => {
    await assert.rejects(runProgram({ seed: 1, watchList: false, pageSize: 500, acts }, options), {
      message,
    });
  });
}

test("a failure is reported as a shrunk program that reproduces it", async () => {
  const options: ModelOptions = {
    atRest({ apiServer, type }) {
      if (apiServer.get(type, { namespace: "other", name: "d" }) !== undefined)
        throw new Error("no d, please");
    },
  };
  const failure: Error = await checkInformers({ ...options, runs: 20, seed: 3 }).then(
    () => assert.fail("it passed"),
    (error: unknown) => error as Error,
  );
  assert.match(failure.message, /^program \d+ with seed 3 failed: no d, please\nrunProgram\(/);
  const text = /runProgram\((.*)\)$/.exec(failure.message)?.[1] ?? "";
  const program = JSON.parse(text) as Parameters<typeof runProgram>[0];
  assert.deepEqual(
    program.acts.map(({ do: what }) => what),
    ["put"],
  );
  await assert.rejects(runProgram(program, options), /no d, please/);
});
