import assert from "node:assert/strict";
import { test } from "node:test";
import { testApi } from "@meridian/controller/testing";
import { leaseType } from "@meridian/kube";
import { operatorLeaseName } from "../state/leader-lease.ts";
import { renewLease } from "./renew-lease.ts";

test("an operator that stops does not release the Lease that its replacement has renewed", async () => {
  const { runtime, clock, client } = testApi({ types: [leaseType] });
  const start = async (): Promise<() => Promise<unknown>> => {
    const abort = new AbortController();
    const running = renewLease(runtime, { client, namespace: "k8gb", holder: "eu" }, abort.signal);
    await clock.advance(1_000);
    return async () => {
      abort.abort();
      await clock.outcome(running);
      const lease = await clock.outcome(
        client.get(leaseType, { namespace: "k8gb", name: operatorLeaseName }),
      );
      return lease.spec?.holderIdentity;
    };
  };
  const [stopOld, stopNew] = [await start(), await start()];
  assert.deepEqual([await stopOld(), await stopNew()], ["eu", ""]);
});
