import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import { ClosingStack } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import {
  accepted,
  type AdmissionCase,
  type Cluster,
  configurationVersion,
  named,
  pod,
  refused,
  rule,
  type Setting,
  webhooks,
} from "../../support/admission-suite/admission-case.ts";
import { admissionCases, type Connection, prepare } from "../../support/admission-suite/cluster.ts";
import { convertedDefinition, targets } from "../../support/admission-suite/conversion-cases.ts";
import { WebhookServer } from "../../support/admission-suite/webhook-server.ts";

// Runs the admission cases against our API server in the simulator. e2e/admission.test.ts runs them against kube-apiserver.

interface Simulated extends Cluster {
  /** Starts another API server on the same storage. */
  readonly addServer: () => Promise<Cluster>;
  /** Advances virtual time, so that the controllers finish. */
  readonly settle: () => Promise<void>;
}

function simulate(
  given: AdmissionCase["given"],
  run: (cluster: Simulated, setting: Setting) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "api", addresses: ["10.0.0.1"] });
  const { network } = simulation.node({ name: "webhook", addresses: ["10.0.0.2"] }).runtime;
  const scenario = async (): Promise<void> => {
    const closing = new ClosingStack();
    await using _cleanup = { [Symbol.asyncDispose]: () => closing.close() };
    const server = new WebhookServer();
    await network.serveHttp({
      address: "10.0.0.2",
      port: 8443,
      handler: server.handler,
      bodyBytesMax: requestBodyBytesMax,
    });
    const storage = closing.use(await openMemoryStorage(runtime, { persistent: false }));
    const tokens = [{ token: "token", username: "admin", groups: ["system:masters"] }];
    const start = async (port: number): Promise<Connection> => {
      const { handler, ready } = closing.use(createApiServer(runtime, { storage, tokens }));
      await ready;
      await runtime.network.serveHttp({
        address: "10.0.0.1",
        port,
        handler,
        bodyBytesMax: requestBodyBytesMax,
      });
      const client = network.httpClient({ origin: `https://10.0.0.1:${port}` });
      return { client, token: "token", webhooks: { server, url: "https://10.0.0.2:8443" } };
    };
    const { cluster, setting } = await prepare(await start(6443), "test", given);
    const addServer = async () => (await prepare(await start(6444), "other", () => [])).cluster;
    await run({ ...cluster, addServer, settle: () => runtime.clock.sleep(3_000) }, setting);
  };
  return simulation.complete(scenario());
}

describe("admission, as in kube-apiserver", () => {
  for (const { given, name, run } of admissionCases) it(name, () => simulate(given, run));
});

describe("webhook calls", () => {
  it("go to a ready endpoint of a Service", () => {
    const clientConfig = { service: { namespace: "test", name: "hook", path: "/test/deny" } };
    return simulate(
      (setting) => [webhooks("Validating", setting, ["", { clientConfig }])],
      async ({ send }) => {
        await refused(
          send("POST", "configmaps", named("a")),
          500,
          /Post "https:\/\/hook.test.svc.*": service "hook" not found/,
        );
        await accepted(
          send("POST", "services", named("hook", { spec: { ports: [{ name: "https", port: 443 }] } })),
        );
        await refused(
          send("POST", "configmaps", named("a")),
          500,
          /no endpoints available for service "hook"/,
        );
        const slice = {
          addressType: "IPv4",
          ports: [
            { name: "metrics", port: 9090 },
            { name: "https", port: 8443 },
          ],
          endpoints: [{ addresses: ["10.0.0.3"], conditions: { ready: false } }, { addresses: ["10.0.0.2"] }],
        };
        const slices = "/apis/discovery.k8s.io/v1/namespaces/test/endpointslices";
        await accepted(send("POST", slices, named("hook", slice, { "kubernetes.io/service-name": "hook" })));
        for (let attempt = 0; attempt < 5; attempt++)
          await refused(send("POST", "configmaps", named("a")), 403, /denied the request/);
      },
    );
  });

  for (const [behaviour, message] of [
    ["redirect", /HTTP status 307/],
    ["huge", /larger than 8388608 bytes/],
  ] as const) {
    it(`fail on a ${behaviour} response`, () =>
      simulate(
        (setting) => [webhooks("Validating", setting, [behaviour])],
        async ({ reviews, send }) => {
          await refused(send("POST", "configmaps", named("a")), 500, message);
          assert.equal(reviews.length, 1);
        },
      ));
  }

  it("can hold back the garbage collector until the webhook is removed", () =>
    simulate(
      (setting) => [webhooks("Validating", setting, ["deny", { rules: [rule("secrets", "DELETE")] }])],
      async ({ reviews, send, settle }) => {
        const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name: "gone", uid: "1" }];
        await accepted(send("POST", "secrets", { metadata: { name: "a", ownerReferences } }));
        await settle();
        await accepted(send("GET", "secrets/a"));
        assert.equal(
          reviews[0].userInfo.username,
          "system:serviceaccount:kube-system:generic-garbage-collector",
        );
        await accepted(send("DELETE", `/apis/${configurationVersion}/validatingwebhookconfigurations/test`));
        await settle();
        assert.equal((await send("GET", "secrets/a")).status, 404);
      },
    ));
});

describe("a ResourceQuota", () => {
  const quota = (hard: object) => () => [{ kind: "ResourceQuota", ...named("q", { spec: { hard } }) }];

  it("holds across servers while a controller writes stale usage", () =>
    simulate(quota({ secrets: "5" }), async ({ addServer, send }) => {
      const second = await addServer();
      const creates = Array.from({ length: 40 }, async (_, index) => {
        await send("PATCH", "resourcequotas/q/status", { status: { used: { secrets: "0" } } });
        return (index % 2 === 0 ? send : second.send)(
          "POST",
          "/api/v1/namespaces/test/secrets",
          named(`s${index}`),
        );
      });
      const statuses = (await Promise.all(creates)).map(({ status }) => status);
      assert.deepEqual(
        [201, 403].map((code) => statuses.filter((status) => status === code).length),
        [5, 35],
      );
    }));

  it("reports its usage, and frees that of failed creates and finished or deleted Pods", () =>
    simulate(quota({ pods: "2", "count/pods": "9", memory: "1Gi" }), async ({ send, settle }) => {
      const used = async (): Promise<unknown> =>
        (await settle().then(() => send("GET", "resourcequotas/q"))).body.status.used;
      const create = (name: string) => send("POST", "pods", pod(name, { requests: { memory: "256Mi" } }));
      assert.deepEqual(await used(), { pods: "0", "count/pods": "0", memory: "0" });
      await accepted(create("a"));
      await refused(create("a"), 409, /already exists/);
      await accepted(create("b"));
      assert.deepEqual(await used(), { pods: "2", "count/pods": "2", memory: "512Mi" });
      await accepted(send("PATCH", "pods/a/status", { status: { phase: "Succeeded" } }));
      await accepted(create("c"));
      await accepted(send("DELETE", "pods/b"));
      assert.deepEqual(await used(), { pods: "1", "count/pods": "2", memory: "256Mi" });
    }));
});

describe("a conversion webhook", () => {
  const given = (setting: Setting) => [convertedDefinition(setting)];

  it("is called once for a list, and not for objects that an update has migrated", () =>
    simulate(given, async ({ reviews, send, settle }, setting) => {
      const [v1, v2] = [targets(setting, "v1"), targets(setting, "v2")];
      for (const name of ["a", "b", "c"])
        await accepted(send("POST", v1.path, v1.of(name, { hostPort: "a:1" })));
      const { metadata, spec } = convertedDefinition(setting);
      const versions = spec.versions.map((version: { name: string }) => ({
        ...version,
        storage: version.name === "v2",
      }));
      await accepted(
        send("PATCH", `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${metadata.name}`, {
          spec: { versions },
        }),
      );
      await settle();
      await accepted(send("PATCH", `${v2.path}/a`, {}));
      const before = reviews.length;
      assert.equal((await accepted(send("GET", v2.path))).items.length, 3);
      assert.deepEqual(
        reviews.slice(before).map(({ objects }) => objects.length),
        [2],
      );
    }));

  it("is not needed to collect garbage or delete a namespace", () =>
    simulate(given, async ({ reviews, send, settle }, setting) => {
      const v1 = targets(setting, "v1");
      await accepted(send("POST", v1.path, v1.of("a", { hostPort: "a:1" })));
      const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name: "gone", uid: "1" }];
      await accepted(send("POST", v1.path, { ...v1.of("", {}), metadata: { name: "b", ownerReferences } }));
      await settle();
      assert.equal((await send("GET", `${v1.path}/b`)).status, 404);
      await accepted(send("DELETE", "/api/v1/namespaces/test"));
      await settle();
      assert.equal((await send("GET", "/api/v1/namespaces/test")).status, 404);
      assert.equal(reviews.length, 0);
    }));
});
