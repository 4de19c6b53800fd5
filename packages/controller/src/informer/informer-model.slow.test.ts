import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap } from "@meridian/kube";
import { checkInformers } from "../testing/programs/check-informers.ts";
import { dropManagedFields } from "./managed-fields.ts";

const runs = Number(process.env["MERIDIAN_RUNS"] ?? 60);

const transforms: Readonly<Record<string, (object: ConfigMap) => ConfigMap>> = {
  "removing managedFields from the bytes gives": dropManagedFields,
  "a decoding transform gives": (object) => dropManagedFields(object),
};

for (const [name, transform] of Object.entries(transforms)) {
  test(`under any faults, ${name} a cache that equals the server's state, and old states match earlier events`, () =>
    checkInformers<ConfigMap>({
      runs,
      seed: 5,
      informer: { transform },
      object: ({ value, ...metadata }) => ({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { ...metadata, managedFields: [{ manager: `m${value}` }] },
        data: { text: "é".repeat(value % 50), value: String(value) },
      }),
      subject: () => {
        const observed = new Map<string | undefined, ConfigMap>();
        const tell = (object: ConfigMap): void => {
          assert.equal(object.metadata.managedFields, undefined);
          observed.set(object.metadata.name, object);
        };
        return {
          handler: {
            onAdd: tell,
            onUpdate(old, object) {
              // This would catch bytes corrupted by compaction or by reusing a slab too early.
              assert.deepEqual(old, observed.get(object.metadata.name));
              tell(object);
            },
            onDelete: ({ metadata }) => void observed.delete(metadata.name),
          },
        };
      },
    }));
}
