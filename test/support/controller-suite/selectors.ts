import assert from "node:assert/strict";
import { configMapType, podType, type ConfigMap } from "@meridian/kube";
import type { ConformanceGroup } from "./conformance-group.ts";
import { configMap, pod } from "./objects.ts";
import { refusal } from "./refusal.ts";

/** The labels of the test objects, by object name. */
const labelled: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  a: { app: "web", tier: "front" },
  b: { app: "web" },
  c: { app: "mail", tier: "back" },
  d: {},
};

const selections: Readonly<Record<string, string>> = {
  "app=web": "a b",
  "app==web,tier=front": "a",
  "app!=web": "c d",
  "app in (web, mail)": "a b c",
  "app notin (web)": "c d",
  tier: "a c",
  "!tier": "b d",
  "app,tier notin (front)": "b c",
};

/** Label and field selectors, in lists and informers. */
export const selectors: ConformanceGroup = {
  subject: "selectors",
  cases: {
    "label selectors return the matching objects": async ({ client, namespace }) => {
      for (const [name, labels] of Object.entries(labelled))
        await client.create(configMapType, configMap({ namespace, name, labels }));
      for (const [labelSelector, expected] of Object.entries(selections)) {
        const { items } = await client.list(configMapType, { namespace, labelSelector });
        assert.equal(
          items
            .map(({ metadata }) => metadata.name)
            .sort()
            .join(" "),
          expected,
          labelSelector,
        );
      }
    },

    "a malformed selector is rejected": async ({ client, namespace }) => {
      const listing = client.list(configMapType, { namespace, labelSelector: "app in (web" });
      await refusal(listing, { code: 400, reason: "BadRequest" });
    },

    "a field selector selects by name, and Pods by phase and node": async ({ client, namespace }) => {
      for (const name of ["a", "b"]) await client.create(podType, pod({ namespace, name }, { main: "x" }));
      const status = { status: { phase: "Running" } };
      const at = { namespace, name: "b" };
      await client.patch(podType, at, { type: "merge", subresource: "status", body: status });
      const select = async (fieldSelector: string): Promise<string> => {
        const { items } = await client.list(podType, { namespace, fieldSelector });
        return items.map(({ metadata }) => metadata.name).join(" ");
      };
      assert.equal(await select("metadata.name=a"), "a");
      assert.equal(await select("status.phase=Running"), "b");
      assert.equal(await select("spec.nodeName=,status.phase!=Running"), "a");
      const wrong = client.list(podType, { namespace, fieldSelector: "spec.colour=blue" });
      await refusal(wrong, { code: 400, reason: "BadRequest", says: /spec\.colour/ });
    },

    "an object that stops matching the selector leaves the cache and is reported as deleted": async (
      fixture,
    ) => {
      const { client, namespace } = fixture;
      const cache = fixture.follow({ labelSelector: "shown=yes" });
      const notifications: string[] = [];
      cache.informer.addHandler({
        onAdd: ({ metadata }) => void notifications.push(`add ${metadata.name}`),
        onDelete: ({ metadata }) => void notifications.push(`delete ${metadata.name}`),
      });
      await cache.informer.synced;
      const relabel = (shown: string): Promise<ConfigMap> =>
        client.patch<ConfigMap>(
          configMapType,
          { namespace, name: "one" },
          { type: "merge", body: { metadata: { labels: { shown } } } },
        );
      await client.create(configMapType, configMap({ namespace, name: "one", labels: { shown: "no" } }));
      await client.create(configMapType, configMap({ namespace, name: "two", labels: { shown: "yes" } }));
      await relabel("yes");
      await cache.catchUp();
      await relabel("no");
      await cache.catchUp();
      await relabel("yes");
      await cache.catchUp();
      await fixture.eventually("every change is reported", () => assert.equal(notifications.length, 4));
      assert.deepEqual(notifications, ["add two", "add one", "delete one", "add one"]);
    },
  },
};
