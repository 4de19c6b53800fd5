import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap } from "@meridian/kube";
import { HandlerHistory } from "../testing/programs/handler-history.ts";
import { informerHarness } from "../testdata/informer-harness.ts";

test("a slow handler gets the delete of the object it saw, not of a short-lived replacement", async () => {
  const { apiServer, informer, start, pass, runtime } = await informerHarness();
  const observed: string[] = [];
  const history = new HandlerHistory<ConfigMap>({
    async onAdd({ metadata }) {
      observed.push(`add ${metadata.uid}`);
      await runtime.clock.sleep(10_000);
    },
    onDelete: ({ metadata }, { missed }) =>
      void observed.push(`delete ${metadata.uid}${missed ? " missed" : ""}`),
  });
  informer.addHandler(history.handler);
  apiServer.put("a", { v: "1" });
  const uid = apiServer.objects.get("n/a")?.metadata.uid;
  start();
  await pass(5_000);
  apiServer.remove("a");
  apiServer.put("a", { v: "2" });
  apiServer.remove("a");
  await pass(20_000);
  assert.deepEqual(observed, [`add ${uid}`, `delete ${uid}`]);
  history.check([]);
});
