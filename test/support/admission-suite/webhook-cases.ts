import assert from "node:assert/strict";
import {
  accepted,
  type AdmissionCase,
  configurationVersion,
  deployment,
  deploymentsPath,
  type Loose,
  named,
  pod,
  refused,
  rule,
  webhooks,
} from "./admission-case.ts";

const configMap = (name: string, labels?: object): object => named(name, { data: { x: "0" } }, labels);
const labelled = (value: string): object => ({ objectSelector: { matchLabels: { test: value } } });
const denied = 'admission webhook "w0.example.com" denied the request: no';

/** The response to a ConfigMap create, by the behaviour of a mutating webhook. */
const outcomes: readonly (readonly [behaviour: string, code: number, message: RegExp])[] = [
  ["deny-bare", 400, /^admission webhook "w\d.example.com" denied the request without explanation$/],
  [
    "crash",
    500,
    /^Internal error occurred: failed calling webhook "w\d.example.com": failed to call webhook: /,
  ],
  ["hang", 500, /failed to call webhook: Post ".*\/hang\?timeout=1s": context deadline exceeded/],
  ["wrong-uid", 500, /received invalid webhook response: expected response.uid=".*", got "other"/],
  ["bad-key", 422, /data\[no good\]: Invalid value/],
  ["bad-type", 500, /^Internal error occurred: /],
  ["bad-path", 500, /^Internal error occurred: /],
];

export const webhookCases: readonly AdmissionCase[] = [
  {
    name: "a denied write keeps its warnings",
    given: (setting) => [webhooks("Mutating", setting, ["warn"]), webhooks("Validating", setting, ["deny"])],
    async run({ send }) {
      const { headers, status } = await send("POST", "configmaps", configMap("a"));
      assert.deepEqual([status, headers["warning"]], [403, '299 - "careful"']);
    },
  },
  {
    name: "a validating webhook receives each operation, and can warn",
    given: (setting) => [webhooks("Validating", setting, ["warn", { rules: [rule("configmaps", "*")] }])],
    async run({ reviews, send }, { namespace }) {
      const created = await send("POST", "configmaps", configMap("a"));
      assert.equal(created.headers["warning"], '299 - "careful"');
      await accepted(send("PATCH", "configmaps/a?dryRun=All", { data: { x: "1" } }));
      await accepted(send("PATCH", "configmaps/a", {}));
      await accepted(send("DELETE", "configmaps/a"));
      assert.deepEqual(
        reviews.map((review) => [
          review.operation,
          review.options.kind,
          review.dryRun,
          review.object?.data.x,
          review.oldObject?.data.x,
        ]),
        [
          ["CREATE", "CreateOptions", false, "0", undefined],
          ["UPDATE", "UpdateOptions", true, "1", "0"],
          ["UPDATE", "UpdateOptions", false, "0", "0"],
          ["DELETE", "DeleteOptions", false, undefined, "0"],
        ],
      );
      const [{ kind, name, object, requestResource, userInfo, ...first }] = reviews as [Loose];
      assert.deepEqual(kind, { group: "", version: "v1", kind: "ConfigMap" });
      assert.deepEqual(requestResource, { group: "", version: "v1", resource: "configmaps" });
      assert.deepEqual([first.namespace, name, userInfo.username], [namespace, "a", "admin"]);
      assert.equal(object.metadata.uid, created.body.metadata.uid);
    },
  },
  {
    name: "an object selector matches the new or the old object",
    given: (setting) => [
      webhooks("Validating", setting, [
        "deny",
        { ...labelled("x"), rules: [rule("configmaps", "UPDATE,DELETE")] },
      ]),
    ],
    async run({ send }) {
      await accepted(send("POST", "configmaps", configMap("a", { test: "x" })));
      await accepted(send("POST", "configmaps", configMap("b")));
      await refused(send("PATCH", "configmaps/a", { metadata: { labels: null } }), 403, denied);
      await refused(send("PATCH", "configmaps/b", { metadata: { labels: { test: "x" } } }), 403, denied);
      await accepted(send("DELETE", "configmaps/b"));
      await refused(send("DELETE", "configmaps"), 403, denied);
    },
  },
  {
    name: "a namespace selector matches a Namespace by its own labels",
    given: (setting) => [
      webhooks("Validating", setting, [
        "deny",
        {
          namespaceSelector: { matchLabels: { test: setting.namespace } },
          rules: [rule("namespaces,configmaps")],
        },
      ]),
    ],
    async run({ reviews, send }, { namespace }) {
      await accepted(send("POST", "configmaps", configMap("a")));
      await refused(
        send("POST", "/api/v1/namespaces", named("labelled", {}, { test: namespace })),
        403,
        denied,
      );
      assert.deepEqual(
        reviews.map((review) => review.namespace),
        ["labelled"],
      );
    },
  },
  {
    name: "match conditions select requests, and their errors follow the failure policy",
    given: (setting) => [
      webhooks(
        "Validating",
        setting,
        [
          "deny",
          {
            matchConditions: [
              { name: "a", expression: "object.data.x == '1'" },
              { name: "b", expression: "request.name != 'skip'" },
            ],
          },
        ],
        [
          "deny",
          { failurePolicy: "Ignore", matchConditions: [{ name: "a", expression: "object.nope == 1" }] },
        ],
      ),
    ],
    async run({ send }) {
      await accepted(send("POST", "configmaps", configMap("a")));
      await accepted(send("POST", "configmaps", named("skip")));
      await refused(send("POST", "configmaps", named("b", { data: { x: "1" } })), 403, denied);
      await refused(
        send("POST", "configmaps", named("c")),
        403,
        /^configmaps "c" is forbidden: expression 'object.data.x == '1'' resulted in error: no such key: data/i,
      );
    },
  },
  {
    name: "denials, failed calls and bad patches store nothing",
    given: (setting) => [
      webhooks(
        "Mutating",
        setting,
        ...outcomes.map(([behaviour]) => [behaviour, { ...labelled(behaviour), timeoutSeconds: 1 }] as const),
      ),
    ],
    async run({ send }) {
      for (const [behaviour, code, message] of outcomes)
        await refused(send("POST", "configmaps", configMap("a", { test: behaviour })), code, message);
      assert.equal((await send("GET", "configmaps/a")).status, 404);
    },
  },
  {
    name: "failurePolicy Ignore skips a failed call, but not a denial",
    given: (setting) => [
      webhooks(
        "Validating",
        setting,
        ...[["deny", labelled("x")] as const, ["crash"] as const, ["add-a"] as const].map(
          ([behaviour, rest]) => [behaviour, { ...rest, failurePolicy: "Ignore" }] as const,
        ),
      ),
    ],
    async run({ send }) {
      assert.deepEqual((await accepted(send("POST", "configmaps", configMap("a")))).data, { x: "0" });
      await refused(send("POST", "configmaps", configMap("b", { test: "x" })), 403, denied);
    },
  },
  {
    name: "mutating webhooks run in order, again if needed, and the client does not own their fields",
    given: (setting) => [
      webhooks(
        "Mutating",
        setting,
        ["add-a", { reinvocationPolicy: "IfNeeded" }],
        ["allow"],
        ["add-b", { reinvocationPolicy: "IfNeeded", admissionReviewVersions: ["v1beta1"] }],
      ),
    ],
    async run({ reviews, send }) {
      const created = await accepted(
        send("POST", "configmaps", { metadata: { generateName: "a-" }, data: { x: "0" } }),
      );
      assert.deepEqual(created.data, { a: "1", b: "2", x: "0" });
      assert.deepEqual(
        reviews.map(({ path }) => path),
        ["add-a", "allow", "add-b", "add-a"],
      );
      assert.deepEqual([reviews[0].name, reviews[0].object.metadata.uid], [undefined, undefined]);
      assert.deepEqual(
        Object.keys(created.metadata.managedFields[0].fieldsV1["f:data"]).filter((key) => key !== "."),
        ["f:x"],
      );
    },
  },
  {
    name: "an injected container gets Kubernetes' defaults and those of a LimitRange",
    given: (setting) => [
      webhooks("Mutating", setting, ["sidecar", { rules: [rule("pods")] }]),
      {
        kind: "LimitRange",
        ...named("range", { spec: { limits: [{ type: "Container", default: { cpu: "1" } }] } }),
      },
    ],
    async run({ reviews, send }) {
      const [, sidecar] = (await accepted(send("POST", "pods", pod("a")))).spec.containers;
      assert.equal(reviews[0].object.spec.restartPolicy, "Always");
      assert.equal(sidecar.imagePullPolicy, "IfNotPresent");
      assert.deepEqual(sidecar.resources, { limits: { cpu: "1" }, requests: { cpu: "1" } });
    },
  },
  {
    name: "a webhook for the scale subresource receives and patches a Scale",
    given: (setting) => [
      webhooks("Mutating", setting, ["two-replicas", { rules: [rule("deployments/scale", "*")] }]),
    ],
    async run({ reviews, send }, setting) {
      await accepted(send("POST", deploymentsPath(setting), deployment("a", 1)));
      const scale = await accepted(
        send("PATCH", `${deploymentsPath(setting)}/a/scale`, { spec: { replicas: 5 } }),
      );
      assert.equal(scale.spec.replicas, 2);
      assert.deepEqual(
        reviews.map((review) => [
          review.kind.kind,
          review.subResource,
          review.object.spec.replicas,
          review.oldObject.spec.replicas,
        ]),
        [["Scale", "scale", 5, 1]],
      );
      await accepted(
        send("PUT", `${deploymentsPath(setting)}/a/scale`, named("a", { spec: { replicas: 7 } })),
      );
      assert.deepEqual(
        [reviews[1].kind.kind, reviews[1].object.metadata.namespace],
        ["Scale", setting.namespace],
      );
    },
  },
  {
    name: "matchPolicy Equivalent converts a built-in object to the version in the rule",
    given: (setting) => {
      const rules = [rule("horizontalpodautoscalers", "CREATE", { apiVersions: ["v2"] })];
      return [
        webhooks("Validating", setting, ["deny", { rules, matchPolicy: "Exact" }], ["allow", { rules }]),
      ];
    },
    async run({ reviews, send }, { namespace }) {
      const spec = {
        scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "a" },
        maxReplicas: 3,
        targetCPUUtilizationPercentage: 50,
      };
      await accepted(
        send(
          "POST",
          `/apis/autoscaling/v1/namespaces/${namespace}/horizontalpodautoscalers`,
          named("a", { spec }),
        ),
      );
      const [{ kind, object, requestKind }] = reviews as [Loose];
      assert.deepEqual([kind.version, requestKind.version], ["v2", "v1"]);
      assert.equal(object.spec.metrics[0].resource.target.averageUtilization, 50);
    },
  },
  {
    name: "webhook configurations are exempt from webhooks",
    given: (setting) => [
      webhooks("Validating", setting, ["deny", { ...labelled(setting.namespace), rules: [rule("*", "*")] }]),
    ],
    async run({ send }, { namespace }) {
      const path = `/apis/${configurationVersion}/validatingwebhookconfigurations`;
      await refused(send("POST", "configmaps", configMap("a", { test: namespace })), 403, denied);
      await accepted(send("POST", path, named("exempt", {}, { test: namespace })));
      await accepted(send("DELETE", `${path}/exempt`));
    },
  },
];
