import assert from "node:assert/strict";
import {
  customResourceDefinitionType,
  findCondition,
  isNotFound,
  type CustomResourceDefinition,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import type { CaseFixture } from "./case-fixture.ts";
import type { ConformanceGroup } from "./conformance-group.ts";
import { refusal } from "./refusal.ts";

/** The custom kind of these cases. */
interface Widget extends KubeObject {
  readonly spec: { readonly size: number; readonly colour?: string };
  readonly status?: { readonly ready?: boolean };
}

const text = { type: "string" } as const;

/** Installs a CRD unique to this case and waits until it is served. */
async function installWidgets(fixture: CaseFixture): Promise<ResourceType<Widget>> {
  const { client, namespace } = fixture;
  const group = `${namespace}.example.com`;
  const name = `widgets.${group}`;
  const definition: CustomResourceDefinition = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural: "widgets", singular: "widget", kind: "Widget", listKind: "WidgetList" },
      versions: [
        {
          name: "v1",
          served: true,
          storage: true,
          subresources: { status: {} },
          schema: {
            openAPIV3Schema: {
              type: "object",
              required: ["spec"],
              properties: {
                spec: {
                  type: "object",
                  required: ["size"],
                  properties: {
                    size: { type: "integer", minimum: 1 },
                    colour: { ...text, default: "blue", enum: ["blue", "red"] },
                  },
                },
                status: { type: "object", properties: { ready: { type: "boolean" } } },
              },
            },
          },
        },
      ],
    },
  };
  await client.create(customResourceDefinitionType, definition);
  await fixture.eventually("the kind is established", async () => {
    const { status } = await client.get<CustomResourceDefinition>(customResourceDefinitionType, { name });
    assert.equal(findCondition(status?.conditions, "Established")?.status, "True");
  });
  const type = { group, version: "v1", plural: "widgets", kind: "Widget", namespaced: true } as const;
  // The API servers of a cluster start serving a new CRD at different times.
  await fixture.eventually("the kind is served", () => client.list(type, { namespace }));
  return type;
}

function widget(fixture: CaseFixture, name: string, spec: Widget["spec"]): Widget {
  const { namespace } = fixture;
  return {
    apiVersion: `${namespace}.example.com/v1`,
    kind: "Widget",
    metadata: { name, namespace },
    spec,
  };
}

/** Custom resources. */
export const customResources: ConformanceGroup = {
  subject: "custom resources",
  cases: {
    "a custom resource is created, defaulted, read and deleted": async (fixture) => {
      const { client, namespace } = fixture;
      const type = await installWidgets(fixture);
      const created = await client.create(type, widget(fixture, "one", { size: 3 }));
      assert.deepEqual(created.spec, { size: 3, colour: "blue" });
      assert.equal(created.metadata.generation, 1);
      const updated = await client.update(type, { ...created, spec: { size: 4, colour: "red" } });
      assert.equal(updated.metadata.generation, 2);
      assert.deepEqual(await client.get<Widget>(type, { namespace, name: "one" }), updated);
      await client.delete(type, { namespace, name: "one" });
      assert.deepEqual((await client.list(type, { namespace })).items, []);
    },

    "a schema violation is rejected with the offending fields": async (fixture) => {
      const type = await installWidgets(fixture);
      const wrong = { size: 0, colour: "green" };
      const { status } = await refusal(fixture.client.create(type, widget(fixture, "one", wrong)), {
        code: 422,
        reason: "Invalid",
      });
      const fields = (status.details?.causes ?? []).map(({ field }) => field).sort();
      assert.deepEqual(fields, ["spec.colour", "spec.size"]);
    },

    "status and spec are written separately, and only spec changes increment the generation": async (
      fixture,
    ) => {
      const { client } = fixture;
      const type = await installWidgets(fixture);
      const body = { ...widget(fixture, "one", { size: 3 }), status: { ready: true } };
      const created = await client.create<Widget>(type, body);
      assert.equal(created.status, undefined, "a create cannot set the status");
      const ready = await client.updateStatus<Widget>(type, {
        ...created,
        spec: { size: 9 },
        status: { ready: true },
      });
      assert.deepEqual([ready.spec.size, ready.status?.ready], [3, true]);
      assert.equal(ready.metadata.generation, 1);
      const grown = await client.update<Widget>(type, {
        ...ready,
        spec: { size: 5 },
        status: { ready: false },
      });
      assert.deepEqual([grown.spec.size, grown.status?.ready], [5, true]);
      assert.equal(grown.metadata.generation, 2);
    },

    "merge patch and apply work, and strategic merge patch does not": async (fixture) => {
      const { client, namespace } = fixture;
      const type = await installWidgets(fixture);
      const ref = { namespace, name: "one" };
      const apply = { type: "apply", fieldManager: "first" } as const;
      await client.patch(type, ref, { ...apply, body: widget(fixture, "one", { size: 1 }) });
      const patched = await client.patch<Widget>(type, ref, { type: "merge", body: { spec: { size: 2 } } });
      assert.equal(patched.spec.size, 2);
      const strategic = client.patch(type, ref, { type: "strategic", body: { spec: { size: 3 } } });
      await refusal(strategic, { code: 415, reason: "UnsupportedMediaType" });
    },

    "an informer follows a custom resource and maintains its indexes": async (fixture) => {
      const { client, namespace } = fixture;
      const type = await installWidgets(fixture);
      await client.create(type, widget(fixture, "early", { size: 1, colour: "red" }));
      const informer = fixture.inform<Widget>({ type, namespace });
      informer.addIndex("colour", ({ spec }) => [spec.colour ?? ""]);
      await informer.synced;
      const late = await client.create(type, widget(fixture, "late", { size: 2, colour: "red" }));
      const namesOf = (colour: string): string =>
        informer.lister
          .byIndex("colour", colour)
          .map(({ metadata }) => metadata.name)
          .sort()
          .join(" ");
      await fixture.eventually("both are red", () => assert.equal(namesOf("red"), "early late"));
      await client.update(type, { ...late, spec: { size: 2, colour: "blue" } });
      await fixture.eventually("one is blue", () =>
        assert.deepEqual([namesOf("red"), namesOf("blue")], ["early", "late"]),
      );
    },

    "an informer syncs once its CRD is installed": async (fixture) => {
      const { client, namespace } = fixture;
      const type = { group: `${namespace}.example.com`, version: "v1", plural: "widgets", kind: "Widget" };
      const informer = fixture.inform<Widget>({ type: { ...type, namespaced: true }, namespace });
      await assert.rejects(client.list({ ...type, namespaced: true }, { namespace }), isNotFound);
      await client.create(await installWidgets(fixture), widget(fixture, "one", { size: 1 }));
      await fixture.eventually("the informer has synced", () =>
        assert.deepEqual(
          informer.lister.list().map(({ metadata }) => metadata.name),
          ["one"],
        ),
      );
    },
  },
};
