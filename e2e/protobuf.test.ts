import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { after, before, describe, it } from "node:test";
import { clientFromKubeconfig, discover, unknownFields } from "@meridian/controller";
import type { ApiResource, KubeClient } from "@meridian/controller";
import { protobuf } from "@meridian/controller/protobuf";
import { apiVersionOf } from "@meridian/kube";
import type { KubeObject } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { catalogFile, catalogModule } from "../scripts/built-in-kinds.ts";
import { peerAbsence } from "../test/support/peer-programs.ts";
import { realControlPlaneAbsence, startRealControlPlane } from "../test/support/real-control-plane.ts";
import type { RealControlPlane } from "../test/support/real-control-plane.ts";
import { SchemaObjects } from "./harness/schema-objects.ts";
import type { Fullness } from "./harness/schema-objects.ts";

// Checks that a real kube-apiserver's objects decode identically from JSON and protobuf. The objects are written
// directly to etcd, which bypasses validation, so every field of every kind can be set.

const absence = (await peerAbsence("protobuf-schema")) ?? (await realControlPlaneAbsence());
const fullness: readonly Fullness[] = ["all fields", "no fields", ...Array<Fullness>(6).fill("some fields")];
/** The etcd key prefixes that differ from the resource name. */
const storedAt: Readonly<Record<string, string>> = {
  endpoints: "services/endpoints",
  ingresses: "ingress",
  nodes: "minions",
  replicationcontrollers: "controllers",
  services: "services/specs",
};
/** These kinds configure the server, so nonsense values would affect every request. Its defaults cover all but CRDs. */
const serverConfigKinds: ReadonlySet<string> = new Set([
  "FlowSchema",
  "PriorityLevelConfiguration",
  "APIService",
  "CustomResourceDefinition",
]);

describe("built-in kinds as protobuf", { skip: absence ?? false }, () => {
  let plane: RealControlPlane;
  let client: KubeClient;
  let resources: readonly ApiResource[];

  before(async () => {
    plane = await startRealControlPlane();
    const runtime = nodeRuntime({ dataFolder: plane.folder, log: silentLogger });
    client = clientFromKubeconfig(runtime, plane.kubeconfig());
    resources = (await discover(client)).resources.filter(
      (resource) => protobuf.of(resource) !== undefined && resource.verbs.includes("watch"),
    );
  });
  after(async () => {
    await client?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  it("the description of the built-in kinds matches its generator", async () => {
    assert.equal(await readFile(catalogFile, "utf8"), await catalogModule(plane));
  });

  it("the server serves each kind of the schema", () => {
    const served = resources.map((type) => `${apiVersionOf(type)} ${type.kind}`);
    assert.deepEqual(served.sort(), [...protobuf.kinds].sort());
  });

  it("a new server's objects decode the same as in JSON", async () => {
    let objects = 0;
    for (const resource of resources) objects += await compare(client, resource);
    assert.ok(objects > 100, `${objects} objects`);
  });

  it("objects with all, none or some of their fields decode the same as in JSON", async () => {
    const schema = new SchemaObjects(1);
    for (const [at, resource] of resources.entries()) {
      const { kind, plural, namespaced } = resource;
      const apiVersion = apiVersionOf(resource);
      if (serverConfigKinds.has(kind)) continue;
      for (const [index, full] of fullness.entries()) {
        const place = namespaced ? { namespace: "default" } : {};
        const metadata = { name: `made-${at}-${index}`, uid: randomUUID(), ...place };
        const key = ["/registry", storedAt[plural] ?? plural, ...Object.values(place), metadata.name].join(
          "/",
        );
        await put(plane.etcdUrl, key, schema.make({ apiVersion, kind }, metadata, full));
      }
      assert.ok((await compare(client, resource)) >= fullness.length, `${apiVersion} ${kind}`);
    }
  });
});

/** Compares the JSON and protobuf forms of every object of a resource. Returns the number of objects. */
async function compare(client: KubeClient, type: ApiResource): Promise<number> {
  const { items, metadata } = await client.list(type);
  const { resourceVersion = "" } = metadata;
  const objects: KubeObject[] = [];
  const exact = { resourceVersion, resourceVersionMatch: "Exact", wireFormat: protobuf } as const;
  await client.listRaw(type, exact, ({ format, octets: bytes, start, end }) => {
    objects.push(format.decode(bytes, start, end) as KubeObject);
  });
  assert.equal(objects.length, items.length);
  for (const [index, { kind: _kind, apiVersion: _apiVersion, ...item }] of items.entries()) {
    assert.deepEqual(objects[index], item, `${type.plural} ${item.metadata.name}`);
    assert.ok(!(unknownFields in (objects[index] as object)));
  }
  return items.length;
}

async function put(etcdUrl: string, key: string, object: KubeObject): Promise<void> {
  const [name, value] = [key, JSON.stringify(object)].map((text) => Buffer.from(text).toString("base64"));
  const body = JSON.stringify({ key: name, value });
  const response = await fetch(`${etcdUrl}/v3/kv/put`, { method: "POST", body });
  assert.ok(response.ok, `etcd answers ${response.status}`);
}
