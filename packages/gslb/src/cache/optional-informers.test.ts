import assert from "node:assert/strict";
import { test } from "node:test";
import { testApi, type TestApi } from "@meridian/controller/testing";
import {
  apiVersionOf,
  customResourceDefinitionType,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import type { ObjectKind } from "../resources/object-kind.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { OptionalInformers } from "./optional-informers.ts";
import type { OptionalInformer } from "./optional-informer.ts";

const kind: ObjectKind = {
  group: "routes.example",
  plural: "routes",
  kind: "Route",
  namespaced: true,
  versions: ["v1", "v1beta1"],
};

function typeIn(version: string): ResourceType {
  return { ...kind, version };
}

function definition(...served: readonly string[]): KubeObject {
  const versions = ["v1beta1", "v1"].map((name) => ({
    name,
    served: served.includes(name),
    storage: name === "v1",
  }));
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: "routes.routes.example" },
    spec: {
      group: kind.group,
      names: { plural: kind.plural, kind: kind.kind },
      scope: "Namespaced",
      versions,
    },
    status: { conditions: [{ type: "Established", status: "True" }] },
  } as KubeObject;
}

function route(name: string, version: string, labels: Readonly<Record<string, string>> = {}): KubeObject {
  return {
    apiVersion: apiVersionOf(typeIn(version)),
    kind: "Route",
    metadata: { name, namespace: "demo", labels },
  };
}

interface Fixture extends TestApi {
  readonly cache: OptionalInformers;
  readonly routes: OptionalInformer;
  readonly events: string[];
  readonly close: () => Promise<void>;
  /** Simulate installing and deleting the CRD. */
  readonly serve: (...versions: readonly string[]) => void;
  readonly removeDefinition: () => void;
}

function createFixture(): Fixture {
  const types: ResourceType[] = [customResourceDefinitionType];
  const api = testApi({ types, unserved: "answer" });
  const tasks = new TaskScope(api.runtime.log);
  const cache = new OptionalInformers(api.runtime, { client: api.client, tasks });
  const events: string[] = [];
  const routes = cache.of(kind);
  const name = ({ metadata }: KubeObject): string => metadata.name ?? "";
  routes.addHandler({
    onAdd: (object) => void events.push(`+${name(object)}`),
    onUpdate: (_old, object) => void events.push(`~${name(object)}`),
    onDelete: (object) => void events.push(`-${name(object)}`),
  });
  cache.onState(() => events.push(routes.state.is));
  cache.start();
  const isServed = (version: string): boolean =>
    types.some((type) => type.kind === kind.kind && type.version === version);
  return {
    ...api,
    cache,
    routes,
    events,
    close: () => tasks.close(),
    serve(...versions) {
      for (const version of versions) if (!isServed(version)) types.push(typeIn(version));
      api.truth.put(definition(...versions));
    },
    removeDefinition() {
      types.splice(1);
      api.truth.remove(customResourceDefinitionType, { name: "routes.routes.example" });
      api.truth.endWatches();
    },
  };
}

test("an informer follows its CRD through repeated installation and removal", async () => {
  const fixture = createFixture();
  const { clock, truth, routes, events, cache } = fixture;
  await clock.outcome(cache.settled());
  assert.deepEqual([routes.state.is, routes.list()], ["absent", []]);
  for (let round = 0; round < 2; round += 1) {
    events.length = 0;
    fixture.serve("v1");
    truth.put(route("a", "v1"));
    await clock.until(() => events.length >= 3);
    assert.deepEqual([routes.get("demo/a")?.metadata.name, routes.state.is], ["a", "complete"]);
    truth.put(route("a", "v1", { team: "x" }));
    truth.put(route("b", "v1"));
    await clock.until(() => events.length >= 5);
    truth.remove(typeIn("v1"), { namespace: "demo", name: "b" });
    await clock.until(() => events.length >= 6);
    fixture.removeDefinition();
    await clock.until(() => routes.state.is === "absent" && events.length >= 8);
    assert.deepEqual(
      [[...events].sort(), routes.list(), routes.get("demo/a")],
      [["+a", "+b", "-a", "-b", "absent", "complete", "waiting", "~a"], [], undefined],
    );
  }
  await clock.outcome(fixture.close());
});

test("a kind stays readable while its served version changes", async () => {
  const fixture = createFixture();
  const { clock, truth, routes, events } = fixture;
  fixture.serve("v1beta1");
  truth.put(route("kept", "v1beta1"));
  await clock.until(() => routes.list().length === 1);
  await clock.advance(1000);
  events.length = 0;
  fixture.serve("v1beta1", "v1");
  const seen = new Set<string>();
  await clock.until(() => {
    seen.add(`${routes.state.is} ${routes.get("demo/kept") === undefined ? "without" : "with"} it`);
    return routes.informer?.type.version === "v1" && events.length > 0;
  });
  truth.put(route("kept", "v1"));
  await clock.advance(1000);
  assert.deepEqual([events, [...seen]], [["~kept", "~kept"], ["complete with it"]]);
  assert.equal(routes.get("demo/kept")?.apiVersion, "routes.example/v1");
  await clock.outcome(fixture.close());
});

test("a forbidden kind is unreadable until access is granted", async () => {
  const fixture = createFixture();
  const { clock, truth, box, routes, cache } = fixture;
  fixture.serve("v1");
  truth.put(route("a", "v1"));
  const forbidden = { code: 403, reason: "Forbidden" } as const;
  box.befallRequest(
    { do: "refuse", with: forbidden },
    { times: 3, only: ({ target }) => target.includes("/routes.example/") },
  );
  await clock.outcome(cache.settled());
  assert.deepEqual([routes.state.is, routes.list()], ["unreadable", []]);
  await clock.until(() => routes.state.is === "complete");
  assert.equal(routes.list().length, 1);
  await clock.outcome(fixture.close());
});

test("a kind that is never requested is not watched", async () => {
  const { runtime, client, truth, clock } = testApi({
    types: [customResourceDefinitionType, typeIn("v1")],
    unserved: "answer",
  });
  const tasks = new TaskScope(runtime.log);
  const cache = new OptionalInformers(runtime, { client, tasks });
  truth.put(definition("v1"));
  cache.start();
  await clock.outcome(cache.settled());
  await clock.advance(60_000);
  assert.deepEqual([truth.openWatches, cache.all.length], [1, 1]);
  await clock.outcome(tasks.close());
});

test("without permission to list CRDs, the served version is found by listing the kind", async () => {
  const fixture = createFixture();
  const { clock, truth, box, routes, cache } = fixture;
  box.befallRequest(
    { do: "refuse", with: { code: 403, reason: "Forbidden" } },
    { times: 1_000, only: ({ target }) => target.includes("/customresourcedefinitions") },
  );
  await clock.outcome(cache.settled());
  assert.deepEqual([routes.state.is, cache.all[0]?.hasSynced], ["absent", false]);
  fixture.serve("v1beta1");
  truth.put(route("a", "v1beta1"));
  await clock.until(() => routes.state.is === "complete");
  assert.equal(routes.list().length, 1);
  await clock.outcome(fixture.close());
});
