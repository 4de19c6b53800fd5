import assert from "node:assert/strict";
import { test } from "node:test";
import { legacyGslbs } from "../resources/legacy-gslb.ts";
import { ingressObjects, type ObjectKind } from "../resources/object-kind.ts";
import { watchCluster, type TriggerTargets } from "./triggers.ts";

test("DNSEndpoints without a plan are read again when the legacy Gslbs become known", () => {
  const listeners: ((kind: ObjectKind) => void)[] = [];
  const enqueued: string[] = [];
  const informer = { addHandler() {}, lister: new Set(["demo/planned", "demo/orphan"]) };
  const informers = ["gslbs", "endpoints", "slices", "ingresses", "services", "zones"].map((name) => [
    name,
    informer,
  ]);
  const targets = {
    cache: {
      ...Object.fromEntries(informers),
      optional: { onChange() {}, onState: listeners.push.bind(listeners) },
    },
    gslbs: { plans: new Set(["demo/planned"]), index: { ofKind: () => [] } },
    publisher: { enqueue: (key: string) => enqueued.push(key) },
  };
  watchCluster(targets as unknown as TriggerTargets, async () => {});
  for (const kind of [ingressObjects, legacyGslbs]) for (const listener of listeners) listener(kind);
  assert.deepEqual(enqueued, ["demo/orphan"]);
});
