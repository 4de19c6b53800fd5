import assert from "node:assert/strict";
import { waitFor } from "@meridian/controller";
import { configMapType, type ConfigMap } from "@meridian/kube";
import type { ConformanceGroup } from "./conformance-group.ts";
import { configMap } from "./objects.ts";

/** `waitFor`: waiting for an object to meet a condition. */
export const waiting: ConformanceGroup = {
  subject: "waiting",
  cases: {
    "waitFor resolves if the condition already holds": async ({ client, runtime, namespace }) => {
      const ref = { namespace, name: "one" };
      const created = await client.create(configMapType, configMap(ref, { a: "1" }));
      const found = await waitFor<ConfigMap>(runtime, client, {
        ...ref,
        type: configMapType,
        until: (object) => object?.data?.["a"] === "1",
      });
      assert.deepEqual(found, created);
    },

    "waitFor sees an object being created, updated and deleted": async ({ client, runtime, namespace }) => {
      const ref = { namespace, name: "one" };
      const wait = (until: (object: ConfigMap | undefined) => boolean): Promise<ConfigMap | undefined> =>
        waitFor<ConfigMap>(runtime, client, { ...ref, type: configMapType, until });
      const coming = wait((object) => object !== undefined);
      const created = await client.create(configMapType, configMap(ref, { a: "1" }));
      assert.equal((await coming)?.metadata.uid, created.metadata.uid);
      const changing = wait((object) => object?.data?.["a"] === "3");
      for (const a of ["2", "3"]) {
        await client.patch(configMapType, ref, { type: "merge", body: { data: { a } } });
      }
      assert.equal((await changing)?.data?.["a"], "3");
      const going = wait((object) => object === undefined);
      await client.delete(configMapType, ref);
      assert.equal(await going, undefined);
    },

    "waitFor survives broken connections": async (fixture) => {
      const { runtime, namespace } = fixture;
      const ref = { namespace, name: "one" };
      await fixture.client.create(configMapType, configMap(ref, { a: "1" }));
      const proxy = await fixture.server.proxy();
      const client = await fixture.newClient({ url: proxy.url });
      let seen: string | undefined;
      const waited = waitFor<ConfigMap>(runtime, client, {
        ...ref,
        type: configMapType,
        until: (object) => (seen = object?.data?.["a"]) === "9",
      });
      waited.catch(() => {}); // awaited below
      for (const [before, a] of [
        ["1", "2"],
        ["2", "5"],
        ["5", "9"],
      ] as const) {
        await fixture.eventually(`${before} is seen`, () => assert.equal(seen, before));
        proxy.cut();
        await fixture.client.patch(configMapType, ref, { type: "merge", body: { data: { a } } });
      }
      assert.equal((await waited)?.data?.["a"], "9");
    },

    "waitFor rejects on its deadline, on abort, and if the condition throws": async (fixture) => {
      const { client, runtime, namespace } = fixture;
      const options = { type: configMapType, namespace, name: "none" };
      const never = (): boolean => false;
      await assert.rejects(waitFor(runtime, client, { ...options, until: never, deadlineMs: 300 }), {
        code: "DeadlineExceeded",
      });
      const stopping = new AbortController();
      const reason = new Error("no longer wanted");
      const waited = waitFor(runtime, client, { ...options, until: never, signal: stopping.signal });
      stopping.abort(reason);
      await assert.rejects(waited, (error) => error === reason);
      const thrown = new Error("cannot judge");
      const until = (): boolean => {
        throw thrown;
      };
      await assert.rejects(waitFor(runtime, client, { ...options, until }), (error) => error === thrown);
    },

    "waitFor rejects with Forbidden if the user may not read the object": async (fixture) => {
      const client = await fixture.newClient({ user: "restricted" });
      const options = { type: configMapType, namespace: fixture.namespace, name: "one", until: () => false };
      await assert.rejects(waitFor(fixture.runtime, client, options), { code: 403, reason: "Forbidden" });
    },
  },
};
