import assert from "node:assert/strict";
import { test } from "node:test";
import { configMap, configMapsPath, TestApi } from "../../testdata/test-api.ts";

test("the audit log of a policy omits values if its parameters are Secrets", async (t) => {
  await using api = await TestApi.start();
  const info = t.mock.method(api.runtime.log, "info");
  const admission = "/apis/admissionregistration.k8s.io/v1";
  const metadata = { name: "a" };
  const rule = { operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"] };
  await api.given("/api/v1/namespaces/default/secrets", { metadata, data: { key: "c2VjcmV0" } });
  await api.given(`${admission}/validatingadmissionpolicies`, {
    metadata,
    spec: {
      paramKind: { apiVersion: "v1", kind: "Secret" },
      matchConstraints: { resourceRules: [rule] },
      auditAnnotations: [{ key: "key", valueExpression: "string(params.data.key)" }],
    },
  });
  await api.given(`${admission}/validatingadmissionpolicybindings`, {
    metadata,
    spec: {
      policyName: "a",
      paramRef: { name: "a", parameterNotFoundAction: "Deny" },
      validationActions: ["Audit"],
    },
  });
  await api.given(configMapsPath, configMap("a"));
  const logged = JSON.stringify(info.mock.calls.map((call) => call.arguments));
  assert.match(logged, /admission policy audit/);
  assert.doesNotMatch(logged, /c2VjcmV0/);
});
