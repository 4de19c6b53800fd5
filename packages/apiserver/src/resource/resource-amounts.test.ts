import assert from "node:assert/strict";
import { test } from "node:test";
import { podTotal, resourceListOf } from "./resource-amounts.ts";

const container = (limits: Record<string, string>) => ({ name: "c", resources: { limits } });
const sidecar = (limits: Record<string, string>) => ({ ...container(limits), restartPolicy: "Always" });

test("an init container counts with the sidecars that start before it", () => {
  const initContainers = [
    sidecar({ cpu: "1", memory: "1Gi" }),
    container({ cpu: "5" }),
    sidecar({ cpu: "2", memory: "1Gi" }),
    container({ memory: "512Mi" }),
  ];
  const total = podTotal(
    { initContainers, containers: [container({ cpu: "1", memory: "256Mi" })] },
    "limits",
  );
  assert.deepEqual(resourceListOf(total), { cpu: "6", memory: "2560Mi" });
});

test("30,000 sidecars can each have their own resource", () => {
  const initContainers = Array.from({ length: 30_000 }, (_, at) => sidecar({ [`a.test/r${at}`]: "1" }));
  assert.equal(podTotal({ initContainers }, "limits").size, 30_000);
});
