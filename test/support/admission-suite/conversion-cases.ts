import assert from "node:assert/strict";
import {
  accepted,
  type AdmissionCase,
  type Loose,
  named,
  refused,
  rule,
  type Setting,
  webhooks,
} from "./admission-case.ts";

/** A CRD that the `convert` behaviour converts. v1 is stored. */
export function convertedDefinition({ clientConfig, namespace }: Setting): Loose {
  const version = (name: string, ...fields: string[]): object => {
    const spec = {
      type: "object",
      properties: Object.fromEntries(fields.map((field) => [field, { type: "string" }])),
    };
    return {
      name,
      served: true,
      storage: name === "v1",
      schema: { openAPIV3Schema: { type: "object", properties: { spec } } },
    };
  };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `targets.${namespace}.example.com` },
    spec: {
      group: `${namespace}.example.com`,
      scope: "Namespaced",
      names: { plural: "targets", kind: "Target" },
      versions: [version("v1", "hostPort"), version("v2", "host", "port")],
      conversion: {
        strategy: "Webhook",
        webhook: { clientConfig: clientConfig("convert"), conversionReviewVersions: ["v1"] },
      },
    },
  };
}

/** The collection's path and an object builder for one version. */
export function targets(
  { namespace }: Setting,
  version: string,
): { path: string; of: (name: string, spec: object, labels?: object) => object } {
  const apiVersion = `${namespace}.example.com/${version}`;
  return {
    path: `/apis/${apiVersion}/namespaces/${namespace}/targets`,
    of: (name, spec, labels) => named(name, { apiVersion, kind: "Target", spec }, labels),
  };
}

export const conversionCases: readonly AdmissionCase[] = [
  {
    name: "a conversion webhook converts writes, reads, lists and watches",
    given: (setting) => [convertedDefinition(setting)],
    async run({ send }, setting) {
      const [v1, v2] = [targets(setting, "v1"), targets(setting, "v2")];
      const first = await accepted(send("POST", v1.path, v1.of("a", { hostPort: "a:1" })));
      const created = await accepted(send("POST", v2.path, v2.of("b", { host: "b", port: "2" })));
      assert.deepEqual(created.spec, { host: "b", port: "2" });
      assert.deepEqual((await accepted(send("GET", `${v1.path}/b`))).spec, { hostPort: "b:2" });
      await accepted(send("PATCH", `${v2.path}/a`, { spec: { port: "3" } }));
      const apply = { "content-type": "application/apply-patch+yaml" };
      await accepted(
        send("PATCH", `${v2.path}/b?fieldManager=test&force=true`, v2.of("b", { port: "4" }), apply),
      );
      const specsOf = async (path: string) =>
        (await accepted(send("GET", path))).items.map(({ spec }: Loose) => spec);
      assert.deepEqual(await specsOf(v1.path), [{ hostPort: "a:3" }, { hostPort: "b:4" }]);
      assert.deepEqual(await specsOf(v2.path), [
        { host: "a", port: "3" },
        { host: "b", port: "4" },
      ]);
      await accepted(send("DELETE", `${v2.path}/a`));
      const events = await accepted(
        send("GET", `${v2.path}?watch=1&timeoutSeconds=1&resourceVersion=${first.metadata.resourceVersion}`),
      );
      assert.deepEqual(
        events.map(({ object, type }: Loose) => `${type} ${object.spec.host} ${object.spec.port}`),
        ["ADDED b 2", "MODIFIED a 3", "MODIFIED b 4", "DELETED a 3"],
      );
    },
  },
  {
    name: "a failing conversion stores nothing, and leaves the storage version usable",
    given: (setting) => [convertedDefinition(setting)],
    async run({ send }, setting) {
      const [v1, v2] = [targets(setting, "v1"), targets(setting, "v2")];
      const failed = /conversion webhook for .*, Kind=Target failed: cannot convert/;
      await refused(
        send("POST", v2.path, v2.of("a", { host: "a", port: "1" }, { broken: "yes" })),
        500,
        failed,
      );
      await accepted(send("POST", v1.path, v1.of("a", { hostPort: "a:1" }, { broken: "yes" })));
      await refused(send("GET", `${v2.path}/a`), 500, failed);
      assert.deepEqual((await accepted(send("GET", `${v1.path}/a`))).spec, { hostPort: "a:1" });
    },
  },
  {
    name: "a mutating webhook for another version patches the converted object",
    given: (setting) => [
      convertedDefinition(setting),
      webhooks("Mutating", setting, [
        "set-port",
        { rules: [rule("targets", "CREATE", { apiVersions: ["v2"] })] },
      ]),
    ],
    async run({ send }, setting) {
      const v1 = targets(setting, "v1");
      assert.deepEqual((await accepted(send("POST", v1.path, v1.of("a", { hostPort: "a:1" })))).spec, {
        hostPort: "a:9",
      });
    },
  },
];
