import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, it } from "node:test";
import { ClosingStack, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import {
  accepted,
  type AdmissionCase,
  type Cluster,
  type Loose,
  named,
  refused,
  webhooks,
} from "../test/support/admission-suite/admission-case.ts";
import { admissionCases, type Connection, prepare } from "../test/support/admission-suite/cluster.ts";
import { boundPolicy } from "../test/support/admission-suite/policy-cases.ts";
import { WebhookServer } from "../test/support/admission-suite/webhook-server.ts";
import { eventually } from "../test/support/eventually.ts";
import { startMeridianApiserver } from "../test/support/meridian-apiserver.ts";
import { realControlPlaneAbsence, startRealControlPlane } from "../test/support/real-control-plane.ts";
import { TestAuthority } from "../test/support/test-authority.ts";

// Runs the admission cases against kube-apiserver and against ours, with a webhook server on loopback.

const tlsCase: AdmissionCase = {
  name: "a webhook's certificate must be signed by its caBundle and name its Service",
  given(setting) {
    const { namespace } = setting;
    const { caBundle, url } = setting.clientConfig("deny") as Loose;
    const { pathname, port } = new URL(url);
    const service = (name: string) => ({
      caBundle,
      service: { namespace, name, path: pathname, port: Number(port) },
    });
    const clientConfigs = { hook: service("hook"), other: service("other"), untrusted: { url } };
    return [
      ...["hook", "other"].map((name) => ({
        kind: "Service",
        ...named(name, { spec: { type: "ExternalName", externalName: "localhost" } }),
      })),
      webhooks(
        "Validating",
        setting,
        ...Object.entries(clientConfigs).map(
          ([test, clientConfig]) =>
            ["", { clientConfig, objectSelector: { matchLabels: { test } } }] as const,
        ),
      ),
    ];
  },
  async run({ send }) {
    await refused(send("POST", "configmaps", named("a", {}, { test: "hook" })), 403, /denied the request/);
    for (const test of ["other", "untrusted"])
      await refused(
        send("POST", "configmaps", named("a", {}, { test })),
        500,
        /failed to call webhook: .*cert/i,
      );
  },
};
const cases = [tlsCase, ...admissionCases];

const servers = {
  "kube-apiserver": async () => {
    const plane = await startRealControlPlane();
    return Object.assign(plane, { token: plane.tokens.admin });
  },
  meridian: () => startMeridianApiserver(),
};

for (const [serverName, start] of Object.entries(servers)) {
  describe(`admission in ${serverName}`, { skip: (await realControlPlaneAbsence()) ?? false }, () => {
    const closing = new ClosingStack();
    const prepared: Awaited<ReturnType<typeof prepare>>[] = [];

    before(async () => {
      const folder = await mkdtemp(path.join(tmpdir(), "meridian-admission-"));
      closing.defer(() => rm(folder, { recursive: true, force: true }));
      const { network } = nodeRuntime({ dataFolder: folder, log: silentLogger });
      const authority = await TestAuthority.create(folder);
      const tls = await authority.issueServer("webhook", ["127.0.0.1", "hook.case-0.svc"]);
      const server = new WebhookServer();
      const { local } = closing.use(
        await network.serveHttp({
          address: "127.0.0.1",
          port: 0,
          tls,
          handler: server.handler,
          bodyBytesMax: 1 << 20,
        }),
      );
      const { caPem, token, url } = closing.use(await start());
      const connection: Connection = {
        client: closing.use(network.httpClient({ origin: url, tls: { caPem } })),
        token,
        webhooks: { server, url: `https://127.0.0.1:${local.port}`, caPem: authority.certificatePem },
      };
      for (const [index, { given }] of cases.entries())
        prepared.push(await prepare(connection, `case-${index}`, given));
      if (serverName !== "kube-apiserver") return;
      for (const { cluster } of prepared) await initializeQuota(cluster);
      await untilConfigured(connection);
    });
    after(() => closing.close());

    for (const [index, { name, run }] of cases.entries())
      it(name, () => run(prepared[index]!.cluster, prepared[index]!.setting));
  });
}

/** kube-apiserver enforces a quota only once kube-controller-manager has written its status. */
async function initializeQuota({ send }: Cluster): Promise<void> {
  const hard = (await send("GET", "resourcequotas/q")).body.spec?.hard;
  if (hard === undefined) return;
  const used = Object.fromEntries(Object.keys(hard).map((name) => [name, "0"]));
  await accepted(send("PATCH", "resourcequotas/q/status", { status: { hard, used } }));
}

/** kube-apiserver loads its configuration asynchronously and in order, so wait for one more object of each kind. */
async function untilConfigured(connection: Connection): Promise<void> {
  const mutation = {
    patchType: "JSONPatch",
    jsonPatch: { expression: "[JSONPatch{op: 'add', path: '/data/b', value: ''}]" },
  };
  const { cluster } = await prepare(connection, "marker", (setting) => [
    webhooks("Mutating", setting, ["add-a"]),
    webhooks("Validating", setting, ["warn"]),
    ...boundPolicy(setting, { mutations: [mutation] }),
    ...boundPolicy(
      setting,
      { paramKind: { apiVersion: "v1", kind: "ConfigMap" }, validations: [{ expression: "false" }] },
      { validationActions: ["Warn"] },
    ),
  ]);
  await eventually("the configuration is loaded", async () => {
    const { body, headers } = await cluster.send(
      "POST",
      "configmaps?dryRun=All",
      named("a", { data: { x: "" } }),
    );
    assert.deepEqual(Object.keys(body.data), ["a", "b", "x"]);
    assert.match(headers["warning"] ?? "", /Validation failed.*careful/);
  });
}
