import assert from "node:assert/strict";
import { test } from "node:test";
import { createApiServer } from "../../api-server.ts";
import type { PolicyRule } from "../../resource/rbac-objects.ts";
import {
  configMap,
  configMapsPath,
  definitionsPath,
  TestApi,
  type TestResponse,
} from "../../testdata/test-api.ts";

const rbac = "/apis/rbac.authorization.k8s.io/v1";
const local = `${rbac}/namespaces/default`;
const group = "rbac.authorization.k8s.io";
const guest = { kind: "User", apiGroup: group, name: "guest" };

function binding(name: string, kind: string, role: string): object {
  return { metadata: { name }, roleRef: { apiGroup: group, kind, name: role }, subjects: [guest] };
}

/** Grants rules to the user `guest`, in the namespace `default` or, with `scope: rbac`, everywhere. */
async function grant(api: TestApi, rules: readonly PolicyRule[], scope = local): Promise<void> {
  await api.given(`${rbac}/clusterroles`, { metadata: { name: "granted" }, rules });
  const plural = scope === local ? "rolebindings" : "clusterrolebindings";
  await api.given(`${scope}/${plural}`, binding("granted", "ClusterRole", "granted"));
}

function asGuest(api: TestApi, request: string, body?: unknown): Promise<TestResponse> {
  const [method = "", path = ""] = request.split(" ");
  const contentType = method === "PATCH" ? "application/merge-patch+json" : "application/json";
  return api.request(method, path, {
    body,
    contentType,
    headers: { authorization: "Bearer guest-token" },
  });
}

const core = (verb: string, resource: string, ...resourceNames: string[]): PolicyRule => ({
  verbs: [verb],
  apiGroups: [""],
  resources: [resource],
  resourceNames,
});
const onRoles = (verbs: string[], ...resourceNames: string[]): PolicyRule => ({
  verbs,
  apiGroups: [group],
  resources: ["*"],
  resourceNames,
});
const pods = "/api/v1/namespaces/default/pods";
const named = "?fieldSelector=metadata.name%3Da";

const decisions: readonly (readonly [PolicyRule, allowed: string, denied: string])[] = [
  [core("list", "pods"), `GET ${pods}`, "GET /api/v1/pods"],
  [core("get", "pods"), `GET ${pods}/a`, "GET /api/v1/namespaces/kube-system/pods/a"],
  [core("*", "pods"), `DELETE ${pods}/a`, `GET ${pods}/a/status`],
  [core("get", "*"), `GET ${pods}/a/status`, "GET /apis/apps/v1/namespaces/default/deployments/a"],
  [core("get", "*/status"), `GET ${pods}/a/status`, `GET ${pods}/a`],
  [core("get", "namespaces"), "GET /api/v1/namespaces/default", "GET /api/v1/namespaces/kube-system"],
  [core("*", "pods", "a"), `GET ${pods}/a`, `GET ${pods}/b`],
  [core("*", "pods", "a"), `GET ${pods}${named}`, `GET ${pods}`],
  [core("*", "pods", "a"), `PUT ${pods}/a`, `POST ${pods}${named}`],
  [core("*", "pods", "a"), `DELETE ${pods}/a`, `DELETE ${pods}${named}`],
  [
    core("*", "pods", "a"),
    `PATCH ${pods}/a`,
    `GET ${pods}?fieldSelector=spec.nodeName!=x%5C,metadata.name=a`,
  ],
  [{ verbs: ["get"], nonResourceURLs: ["/metrics/*"] }, "GET /metrics/x", "GET /metrics"],
];
for (const [rule, allowed, denied] of decisions) {
  test(`${JSON.stringify(rule)} allows ${allowed} but not ${denied}`, async () => {
    await using api = await TestApi.start();
    await grant(api, [rule], rule.nonResourceURLs === undefined ? local : rbac);
    assert.notEqual((await asGuest(api, allowed)).status, 403);
    assert.equal((await asGuest(api, denied)).status, 403);
  });
}

test("the request after a write to a binding or role sees it, even once the history is compacted", async () => {
  await using api = await TestApi.start();
  const list = (): Promise<TestResponse> => asGuest(api, `GET ${pods}`);
  await api.given(`${local}/rolebindings`, binding("b", "Role", "r"));
  assert.match((await list()).text, /RBAC: role.rbac.authorization.k8s.io \\"r\\" not found/);
  await api.given(`${local}/roles`, { metadata: { name: "r" }, rules: [core("list", "pods")] });
  assert.equal((await list()).status, 200);
  await api.post("/meridian/compact", "");
  await api.delete(`${local}/rolebindings/b`);
  assert.equal((await list()).status, 403);
});

test("a Role does not authorize a cluster-scoped review", async () => {
  await using api = await TestApi.start();
  await grant(api, [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"] }]);
  const path = "/apis/authentication.k8s.io/v1/namespaces/default/tokenreviews";
  assert.equal((await asGuest(api, `POST ${path}`, { spec: { token: "admin-token" } })).status, 404);
});

test("a rules review lists the rules in a namespace", async () => {
  await using api = await TestApi.start();
  await grant(api, [core("get", "pods", "a")]);
  const review = "POST /apis/authorization.k8s.io/v1/selfsubjectrulesreviews";
  assert.match(
    (await asGuest(api, review, { spec: { namespace: "default" } })).text,
    /"resourceNames":\["a"\]/,
  );
  assert.doesNotMatch((await asGuest(api, review, { spec: { namespace: "other" } })).text, /pods/);
});

test("a rules review that would be too large is marked incomplete, and authorization still uses all rules", async () => {
  await using api = await TestApi.start();
  const rules = [core("get", "pods", "a".repeat(1_000_000))];
  await api.given(`${local}/roles`, { metadata: { name: "r" }, rules });
  for (const name of "abcdef") await api.given(`${local}/rolebindings`, binding(name, "Role", "r"));
  await grant(api, [core("list", "pods")]);
  const review = "POST /apis/authorization.k8s.io/v1/selfsubjectrulesreviews";
  const { body, text } = await asGuest(api, review, { spec: { namespace: "default" } });
  assert.equal(body["status"]?.["incomplete"], true);
  assert.match(String(body["status"]?.["evaluationError"]), /limit of 4194304 .* SelfSubjectAccessReview/);
  assert.equal(text.match(/"resourceNames"/g)?.length, 4);
  assert.equal((await asGuest(api, `GET ${pods}`)).status, 200);
});

test("users can grant only the permissions that they hold", async () => {
  await using api = await TestApi.start();
  await grant(api, [onRoles(["create", "patch"]), core("get", "pods")]);
  const create = (rule: PolicyRule): Promise<TestResponse> =>
    asGuest(api, `POST ${local}/roles`, { metadata: { name: "r" }, rules: [rule] });
  assert.equal(
    (await create({ ...core("get", "pods"), verbs: ["get", "list", "watch"] })).body["message"],
    'roles.rbac.authorization.k8s.io "r" is forbidden: user "guest" (groups=["system:authenticated"]) is attempting ' +
      'to grant RBAC permissions not currently held:\n{APIGroups:[""], Resources:["pods"], Verbs:["list" "watch"]}',
  );
  assert.equal((await create(core("get", "*"))).status, 403);
  assert.equal((await create(core("get", "pods", "a"))).status, 201);
  assert.equal((await asGuest(api, `PATCH ${local}/roles/r`, { rules: [core("*", "pods")] })).status, 403);

  const bind = async (kind: string, role: string): Promise<number> =>
    (await asGuest(api, `POST ${local}/rolebindings`, binding(role, kind, role))).status;
  assert.deepEqual(
    [await bind("Role", "r"), await bind("ClusterRole", "view"), await bind("Role", "x")],
    [201, 403, 404],
  );

  await api.given(`${local}/roles`, { metadata: { name: "other" }, rules: [core("*", "secrets")] });
  const finalized = await asGuest(api, `PATCH ${local}/roles/other`, { metadata: { finalizers: ["a.b/c"] } });
  assert.equal(finalized.status, 200);
});

test("an escalation check that exceeds its work limit denies the request", async () => {
  await using api = await TestApi.start();
  const names = Array.from({ length: 10_000 }, (_, index) => `n${index}`);
  await grant(api, [onRoles(["create"]), core("get", "pods", ...names)]);
  const create = (rule: PolicyRule): Promise<TestResponse> =>
    asGuest(api, `POST ${local}/roles`, { metadata: { name: "r" }, rules: [rule] });
  const costly = await create(core("get", "pods", ...names, "not-held"));
  assert.equal(costly.status, 403);
  assert.match(costly.text, /limit of 50000000 steps; split the role/);
  const wordy = await create(core("get", "x".repeat(500_000), ...names));
  assert.equal(wordy.status, 403);
  assert.match(wordy.text, /not currently held/);
  assert.equal((await create(core("get", "pods", ...names.slice(0, 1_000)))).status, 201);
});

test("the verbs escalate and bind lift the escalation check for the named roles", async () => {
  await using api = await TestApi.start();
  await grant(
    api,
    [onRoles(["create", "update"]), onRoles(["bind"], "view"), onRoles(["escalate"], "r")],
    rbac,
  );
  const status = async (path: string, body: object): Promise<number> =>
    (await asGuest(api, `POST ${path}`, body)).status;
  assert.equal(await status(`${local}/rolebindings`, binding("a", "ClusterRole", "view")), 201);
  assert.equal(await status(`${local}/rolebindings`, binding("b", "ClusterRole", "edit")), 403);
  const aggregationRule = { clusterRoleSelectors: [{}] };
  const write = async (request: string, name: string): Promise<number> =>
    (await asGuest(api, request, { metadata: { name }, aggregationRule })).status;
  assert.equal(await write(`PUT ${rbac}/clusterroles/s`, "s"), 403);
  assert.equal(await write(`POST ${rbac}/clusterroles`, "r"), 403, "the URL of a POST names no role");
  assert.equal(await write(`PUT ${rbac}/clusterroles/r`, "r"), 201);
});

test("the verb escalate without resourceNames also allows a POST", async () => {
  await using api = await TestApi.start();
  await grant(api, [onRoles(["create", "escalate"])]);
  const role = { metadata: { name: "r" }, rules: [core("get", "secrets")] };
  assert.equal((await asGuest(api, `POST ${local}/roles`, role)).status, 201);
});

test("a custom authorizer replaces RBAC and its escalation check", async () => {
  await using api = await TestApi.start({
    authorizer: { authorize: (_, { verb }) => ({ allowed: verb === "create" }) },
  });
  const created = await asGuest(
    api,
    `POST ${rbac}/clusterrolebindings`,
    binding("a", "ClusterRole", "cluster-admin"),
  );
  assert.equal(created.status, 201);
  assert.equal((await asGuest(api, `GET ${pods}`)).status, 403);
});

test("a labelled ClusterRole reaches admin through view and edit, until it is deleted", async () => {
  await using api = await TestApi.start();
  await api.given(`${local}/rolebindings`, binding("a", "ClusterRole", "admin"));
  assert.equal((await asGuest(api, `POST ${configMapsPath}`, configMap("a"))).status, 201);
  const metadata = { name: "extra", labels: { [`${group}/aggregate-to-view`]: "true" } };
  await api.given(`${rbac}/clusterroles`, { metadata, rules: [core("list", "podtemplates")] });
  await api.advance(1);
  assert.notEqual((await asGuest(api, "GET /api/v1/namespaces/default/podtemplates")).status, 403);
  await api.delete(`${rbac}/clusterroles/extra`);
  await api.advance(1);
  assert.equal((await asGuest(api, "GET /api/v1/namespaces/default/podtemplates")).status, 403);
});

test("aggregation accepts another controller's order of rules", async () => {
  await using api = await TestApi.start();
  const rules = [...(await api.get(`${rbac}/clusterroles/view`)).body["rules"]!].reverse();
  await api.merge(`${rbac}/clusterroles/view`, { rules });
  const revision = api.storage.revision();
  await api.advance(1);
  assert.equal(api.storage.revision(), revision);
});

test("a restart restores the default roles, keeps additions and writes nothing else", async () => {
  await using api = await TestApi.start();
  const path = (name: string): string => `${rbac}/clusterroles/system:${name}`;
  const rulesOf = async (name: string): Promise<unknown> => (await api.get(path(name))).body["rules"];
  const [discovery, basic] = [await rulesOf("discovery"), (await rulesOf("basic-user")) as unknown[]];
  const rules = [core("get", "pods", "a")];
  await api.delete(path("discovery"));
  await api.merge(path("basic-user"), { rules });
  const annotations = { "rbac.authorization.kubernetes.io/autoupdate": "false" };
  await api.merge(path("monitoring"), { metadata: { annotations }, rules });
  await api.advance(1);

  const revision = api.storage.revision();
  await using restarted = createApiServer(api.runtime, { storage: api.storage, tokens: [] });
  await restarted.ready;
  await api.advance(1);
  assert.equal(api.storage.revision(), revision + 2);
  assert.deepEqual(await rulesOf("discovery"), discovery);
  assert.deepEqual(await rulesOf("basic-user"), [...rules, ...basic]);
  assert.deepEqual(await rulesOf("monitoring"), rules);
});

test("each part of an impersonated identity needs its own permission", async () => {
  await using api = await TestApi.start();
  const extras = { ...core("impersonate", "userextras/a.b/c", "x"), apiGroups: ["authentication.k8s.io"] };
  await grant(api, [core("impersonate", "serviceaccounts", "bot"), extras], rbac);
  const whoami = (headers: object): Promise<TestResponse> =>
    api.request("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {
      body: {},
      headers: { authorization: "Bearer guest-token", ...headers },
    });
  const username = "system:serviceaccount:default:bot";
  const headers = { "impersonate-user": username, "impersonate-extra-a.b%2fc": "x" };
  assert.deepEqual((await whoami(headers)).body["status"]?.["userInfo"], {
    username,
    groups: ["system:serviceaccounts", "system:serviceaccounts:default", "system:authenticated"],
    extra: { "a.b/c": ["x"] },
  });
  for (const [header, resource] of [
    ["impersonate-user", "users"],
    ["impersonate-group", "groups"],
    ["impersonate-uid", "uids"],
    ["impersonate-extra-a.b%2fc", "userextras/a.b/c"],
  ] as const) {
    const { body } = await whoami({ ...headers, [header]: "y" });
    assert.match(String(body["message"]), new RegExp(`cannot impersonate resource "${resource}"`));
  }
});

test("invalid roles and bindings are rejected, and roleRef is immutable", async () => {
  await using api = await TestApi.start();
  const fieldsOf = ({ body }: TestResponse): unknown =>
    [...body["details"]!["causes"]].map((cause) => cause["field"]);
  const role = await api.post(`${local}/roles`, {
    metadata: { name: "r" },
    rules: [{ nonResourceURLs: ["/a"] }],
  });
  assert.deepEqual(fieldsOf(role), ["rules[0].verbs", "rules[0].nonResourceURLs"]);
  const account = { kind: "ServiceAccount", name: "a" };
  const wide = await api.post(`${rbac}/clusterrolebindings`, {
    ...binding("b", "Role", "r"),
    subjects: [account],
  });
  assert.deepEqual(fieldsOf(wide), ["roleRef.kind", "subjects[0].namespace"]);

  const created = await api.given(`${local}/rolebindings`, {
    ...binding("b", "Role", "r"),
    subjects: [{ kind: "User", name: "guest" }],
  });
  assert.deepEqual(created["subjects"], [guest]);
  assert.deepEqual(fieldsOf(await api.merge(`${local}/rolebindings/b`, { roleRef: { name: "s" } })), [
    "roleRef",
  ]);
});

test("stored roles and bindings that predate validation grant nothing, and can be corrected", async () => {
  await using api = await TestApi.start();
  const store = (key: string, kind: string, fields: object): Promise<unknown> => {
    const metadata = { name: "old", uid: key, ...(kind === "RoleBinding" && { namespace: "default" }) };
    const text = JSON.stringify({ apiVersion: `${group}/v1`, kind, metadata, ...fields });
    return api.storage.create(`/registry/${group}/${key}`, new TextEncoder().encode(text));
  };
  await store("clusterroles/old", "ClusterRole", {
    rules: [{}],
    aggregationRule: { clusterRoleSelectors: "x" },
  });
  await store("clusterrolebindings/old", "ClusterRoleBinding", {
    roleRef: { kind: "ClusterRole", name: "old" },
    subjects: [{}, guest],
  });
  await store("rolebindings/default/old", "RoleBinding", { subjects: [guest] });
  await api.advance(1);
  assert.equal((await asGuest(api, `GET ${pods}`)).status, 403);
  const corrected = await api.merge(`${local}/rolebindings/old`, {
    roleRef: { kind: "ClusterRole", name: "view" },
  });
  assert.equal(corrected.status, 200, corrected.text);
  assert.equal((await asGuest(api, `GET ${pods}`)).status, 200);
});

function crdInRbacGroup(plural: string, kind: string, version: string): object {
  const schema = { openAPIV3Schema: { type: "object" } };
  return {
    metadata: { name: `${plural}.${group}`, annotations: { "api-approved.kubernetes.io": "unapproved" } },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural, kind },
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  };
}

for (const version of ["v1", "v2"]) {
  test(`a custom resource in ${group}/${version} does not affect authorization`, async () => {
    await using api = await TestApi.start();
    await grant(api, [core("list", "pods")]);
    assert.equal((await asGuest(api, `GET ${pods}`)).status, 200);
    await api.given(definitionsPath, crdInRbacGroup("notes", "Note", version));
    await api.advance(10);
    const note = { apiVersion: `${group}/${version}`, kind: "Note", metadata: { name: "granted" } };
    await api.given(`/apis/${note.apiVersion}/namespaces/default/notes`, note);
    assert.equal((await asGuest(api, `GET ${pods}`)).status, 200);
  });
}

test("an established CRD neither replaces nor deletes a built-in resource of the same name", async () => {
  await using api = await TestApi.start();
  await grant(api, [core("list", "pods")]);
  await api.given(definitionsPath, crdInRbacGroup("rolebindings", "RoleBinding", "v1"));
  await api.advance(10);
  const path = `${definitionsPath}/rolebindings.${group}`;
  const conditions = [{ type: "Established", status: "True" }];
  assert.equal((await api.merge(`${path}/status`, { status: { conditions } })).status, 200);
  await api.advance(10);
  await api.delete(path);
  await api.advance(1_000);
  assert.equal((await api.get(path)).status, 404);
  assert.deepEqual((await api.get(`${local}/rolebindings/granted`)).body["subjects"], [guest]);
});

for (const phase of ["validating", "mutating"]) {
  test(`the author of a ${phase} admission policy or binding must be able to read its parameters`, async () => {
    await using api = await TestApi.start();
    const admission = "admissionregistration.k8s.io";
    const author = { verbs: ["*"], apiGroups: [admission], resources: ["*"] };
    await grant(api, [author, core("get", "configmaps")], rbac);
    const policies = `/apis/${admission}/v1/${phase}admissionpolicies`;
    const bindings = `/apis/${admission}/v1/${phase}admissionpolicybindings`;
    const isValidating = phase === "validating";
    const rule = { operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["pods"] };
    const mutation = { patchType: "JSONPatch", jsonPatch: { expression: "[]" } };
    const policy = (kind: string): object => ({
      metadata: { name: kind.toLowerCase() },
      spec: {
        paramKind: { apiVersion: "v1", kind },
        matchConstraints: { resourceRules: [rule] },
        ...(isValidating
          ? { validations: [{ expression: "true" }] }
          : { mutations: [mutation], reinvocationPolicy: "Never" }),
      },
    });
    const bind = (policyName: string, paramRef: object): Promise<TestResponse> =>
      asGuest(api, `POST ${bindings}`, {
        metadata: { generateName: "b" },
        spec: {
          policyName,
          paramRef: { ...paramRef, parameterNotFoundAction: "Deny" },
          ...(isValidating && { validationActions: ["Deny"] }),
        },
      });

    assert.equal((await asGuest(api, `POST ${policies}`, policy("ConfigMap"))).status, 201);
    assert.match((await asGuest(api, `POST ${policies}`, policy("Secret"))).text, /paramKind: Forbidden/);
    const toSecret = { spec: { paramKind: { kind: "Secret" } } };
    assert.match((await asGuest(api, `PATCH ${policies}/configmap`, toSecret)).text, /paramKind: Forbidden/);
    await api.given(policies, policy("Secret"));
    const label = { metadata: { labels: { a: "b" } } };
    assert.equal((await asGuest(api, `PATCH ${policies}/secret`, label)).status, 200);

    assert.equal((await bind("configmap", { name: "a" })).status, 201);
    assert.match((await bind("configmap", { selector: {} })).text, /paramRef: Forbidden/);
    assert.match((await bind("secret", { name: "a" })).text, /paramRef: Forbidden/);
    assert.match((await bind("missing", { name: "a" })).text, /paramRef: Forbidden/);
  });
}
