import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { readingOf } from "../client/object-reading.ts";
import { CachePartition } from "./cache-partition.ts";
import { RawCache } from "./raw-cache.ts";

test("only an object that the filter admits is memoized", (t) => {
  const onError = (error: unknown) => assert.ifError(error);
  const cache = new RawCache<ConfigMap>({
    type: configMapType,
    transform: undefined,
    onTransformError: onError,
    onIndexError: onError,
  });
  const keep = t.mock.method(cache, "keep");
  const partition = new CachePartition(cache, {
    filter: { admits: ({ metadata }) => metadata.name === "admitted", onDelete() {}, onListed() {} },
    onFilterError: onError,
    onComplete() {},
    onChanges() {},
    onProgress() {},
  });
  for (const name of ["refused", "admitted"]) partition.apply("ADDED", readingOf({ metadata: { name } }));
  assert.deepEqual(
    keep.mock.calls.map(({ result }) => result!.memoized?.metadata.name),
    [undefined, "admitted"],
  );
});
