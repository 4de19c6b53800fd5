import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ResourceType } from "@meridian/kube";
import * as fc from "fast-check";
import type { ObjectReading } from "../client/object-reading.ts";
import type { WireReader } from "../client/wire-format.ts";
import { ControllerError } from "../controller-error.ts";
import { recordedResponses } from "../testdata/recorded-responses.ts";
import { protobuf } from "./protobuf.ts";

const deploymentType: ResourceType = {
  group: "apps",
  version: "v1",
  plural: "deployments",
  kind: "Deployment",
  namespaced: true,
};
/** Random overwrites, insertions and deletions of bytes. */
const damages = fc.array(
  fc.record({
    at: fc.nat(),
    bytes: fc.uint8Array({ maxLength: 6 }),
    removed: fc.constantFrom(0, 1, 2, 4, 100),
  }),
  { minLength: 1, maxLength: 4 },
);
const steps = fc.constantFrom(1, 7, 100, 4096);

function damaged(bytes: Uint8Array, all: readonly Damage[]): Uint8Array {
  let result = Buffer.from(bytes);
  for (const { at, bytes: added, removed } of all) {
    const from = at % (result.length + 1);
    result = Buffer.concat([result.subarray(0, from), added, result.subarray(from + removed)]);
  }
  return result;
}

interface Damage {
  readonly at: number;
  readonly bytes: Uint8Array;
  readonly removed: number;
}

/** Reads the whole input. Any error must be one of the expected stream errors. */
function readAll(bytes: Uint8Array, step: number, reader: WireReader<unknown>): void {
  try {
    for (let at = 0; at < bytes.length; at += step) reader.push(bytes.subarray(at, at + step));
    reader.finish();
  } catch (error) {
    assertBroken(error);
  }
}

function assertBroken(error: unknown): void {
  assert.ok(error instanceof ControllerError, String(error instanceof Error ? error.stack : error));
  assert.ok(["MalformedResponse", "TruncatedResponse", "ResponseTooLarge"].includes(error.code), error.code);
}

/** Decodes a possibly corrupt object and removes its managed fields. */
function look(reading: ObjectReading): void {
  const { format, octets: bytes, start, end, uidStart, uidEnd } = reading;
  assert.ok((start <= uidStart && uidStart <= uidEnd && uidEnd <= end) || uidEnd === 0);
  assert.notEqual(reading.key, "");
  for (const act of [
    () => format.decode(bytes, start, end),
    () => {
      const cut = format.withoutManagedFields?.(reading);
      if (cut !== undefined) format.decode(cut.octets, cut.start, cut.end);
    },
  ]) {
    try {
      act();
    } catch (error) {
      assertBroken(error);
    }
  }
}

test("a corrupt list is either read or rejected with a stream error", async () => {
  for (const [name, type] of [
    ["configMaps", configMapType],
    ["deployments", deploymentType],
  ] as const) {
    await fc.assert(
      fc.property(damages, steps, (all, step) => {
        const bytes = damaged(recordedResponses.lists[name].protobuf, all);
        const reader = protobuf.of(type)?.listReader(look);
        assert.ok(reader !== undefined);
        readAll(bytes, step, reader);
      }),
      { numRuns: 1000 },
    );
  }
});

test("a corrupt watch is either read or rejected with a stream error", async () => {
  await fc.assert(
    fc.property(damages, steps, (all, step) => {
      const bytes = damaged(recordedResponses.watch.protobuf, all);
      const reader = protobuf.of(configMapType)?.watchReader((event) => {
        if (event !== undefined && "reading" in event) look(event.reading);
      });
      assert.ok(reader !== undefined);
      readAll(bytes, step, reader);
    }),
    { numRuns: 1000 },
  );
});

test("arbitrary bytes are either read or rejected with a stream error", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), steps, (bytes, step) => {
      const format = protobuf.of(deploymentType);
      assert.ok(format !== undefined);
      readAll(bytes, step, format.listReader(look));
      readAll(
        bytes,
        step,
        format.watchReader(() => {}),
      );
      try {
        format.readStatus(bytes);
      } catch (error) {
        assertBroken(error);
      }
    }),
    { numRuns: 1000 },
  );
});
