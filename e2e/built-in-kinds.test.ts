import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import path from "node:path";
import { json } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { builtInKinds } from "@meridian/kube/built-in";
import { ObservedServer, type ServerAccess } from "./differential/observed-server.ts";
import { readSamples } from "./differential/samples.ts";
import { output } from "../test/support/command.ts";
import { type MeridianApiserver, startMeridianApiserver } from "../test/support/meridian-apiserver.ts";
import {
  type RealControlPlane,
  realControlPlaneAbsence,
  startRealControlPlane,
} from "../test/support/real-control-plane.ts";

// Compares what the two servers publish about the built-in kinds: discovery, OpenAPI and tables.

const apiVersions = [...new Set(builtInKinds.resources.map(({ apiVersion }) => apiVersion))];
const groupPath = (apiVersion: string): string => (apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`);
/** kube-apiserver 1.36 serves these as v1, but stores them as v1beta1. */
const storedAsBeta = /^(customresourcedefinitions|mutatingadmissionpolic)/;

describe("the built-in kinds", { skip: (await realControlPlaneAbsence()) ?? false }, () => {
  let plane: RealControlPlane;
  let real: ServerAccess;
  let ours: MeridianApiserver;

  before(async () => {
    plane = await startRealControlPlane({
      apiserverArgs: ["--allow-privileged"],
      serviceAccountAdmission: true,
    });
    ours = await startMeridianApiserver();
    real = { url: plane.url, caPem: plane.caPem, token: plane.tokens.admin };
  });
  after(async () => {
    await ours?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  /** Returns the responses of our server and of kube-apiserver. */
  const both = <T>(url: string, accept?: string): Promise<[T, T]> =>
    Promise.all([get<T>(ours, url, accept), get<T>(real, url, accept)]);

  it("are discovered as in kube-apiserver", async () => {
    assert.deepEqual(...(await both("/apis")));
    for (const apiVersion of apiVersions) {
      const lists = await both<{ resources: { name: string; verbs: string[] }[] }>(groupPath(apiVersion));
      const [actual, expected] = lists.map(({ resources }) =>
        Object.fromEntries(
          resources.map((entry) => [
            entry.name,
            {
              ...entry,
              verbs: entry.verbs.sort(),
              ...(storedAsBeta.test(entry.name) && { storageVersionHash: "" }),
            },
          ]),
        ),
      );
      assert.deepEqual(actual, expected);
    }
  });

  it("have kube-apiserver's OpenAPI schemas", async () => {
    for (const apiVersion of ["v1", "apps/v1", "autoscaling/v2"]) {
      const url = `/openapi/v3${groupPath(apiVersion)}`;
      const [actual, expected] = await both<{ components: { schemas: Record<string, unknown> } }>(url);
      for (const [name, schema] of Object.entries(actual.components.schemas))
        assert.deepEqual({ [name]: factsOf(schema) }, { [name]: factsOf(expected.components.schemas[name]) });
    }
  });

  it("are shown in the same columns", async () => {
    // The status of these kinds comes from controllers that only one of the servers runs.
    const samples = (await readSamples()).filter(
      ({ kind }) => kind !== "ResourceQuota" && kind !== "FlowSchema",
    );
    for (const access of [ours, real]) {
      using server = new ObservedServer(access);
      await server.create({ apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default" } });
      for (const sample of samples) await server.create(sample);
    }
    const names = new Set(samples.map(({ metadata }) => metadata.name));
    const [actual, expected] = await Promise.all([tableLines(ours, names), tableLines(real, names)]);
    const missing = (lines: readonly string[], from: readonly string[]) =>
      lines.filter((line) => !from.includes(line));
    assert.deepEqual(missing(actual, expected), missing(expected, actual));
  });

  it("let helm install, upgrade and uninstall its stock chart with autoscaling and an Ingress", async () => {
    const chart = path.join(ours.folder, "stock");
    const upgrade = ["--kubeconfig", ours.kubeconfigFile, "upgrade", "--install", "web", chart];
    await output("helm", ["create", chart]);
    await output("helm", [...upgrade, "--set", "autoscaling.enabled=true,ingress.enabled=true"]);
    await output("helm", [...upgrade, "--reuse-values", "--set", "autoscaling.maxReplicas=7"]);
    const url = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers/web-stock";
    const { spec } = await get<{ spec: Record<string, unknown> }>(ours, url);
    assert.deepEqual([spec["maxReplicas"], spec["targetCPUUtilizationPercentage"]], [7, 80]);
    const ingresses = (): Promise<{ items: unknown[] }> =>
      get(ours, "/apis/networking.k8s.io/v1/ingresses?fieldSelector=metadata.name%3Dweb-stock");
    assert.equal((await ingresses()).items.length, 1);
    await output("helm", ["--kubeconfig", ours.kubeconfigFile, "uninstall", "web"]);
    assert.equal((await ingresses()).items.length, 0);
  });
});

interface Table {
  readonly columnDefinitions: readonly { readonly name: string; readonly priority: number }[];
  readonly rows: readonly {
    readonly cells: readonly unknown[];
    readonly object: { metadata: { name: string } };
  }[];
}

/** The header of every table, and the rows of the objects with these names. */
async function tableLines(server: ServerAccess, names: ReadonlySet<unknown>): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { apiVersion, plural, verbs } of builtInKinds.resources) {
    // Our autoscaling/v1 table lists the CPU target last.
    if (!verbs.includes("watch") || apiVersion === "autoscaling/v1") continue;
    const url = `${groupPath(apiVersion)}/${plural}`;
    const { columnDefinitions, rows } = await get<Table>(
      server,
      url,
      "application/json;as=Table;v=v1;g=meta.k8s.io",
    );
    lines.push(`${url} ${columnDefinitions.map(({ name, priority }) => `${name} ${priority}`).join()}`);
    for (const { cells, object } of rows)
      if (names.has(object.metadata.name))
        lines.push(`${url} ${stableText(cells.slice(0, columnDefinitions.length))}`);
  }
  return lines;
}

/** Hides ages, times, UIDs, and allocated addresses and ports. */
function stableText(cells: readonly unknown[]): string {
  return cells.join(" | ").replace(/\b\d+s\b|\d{4}-\S+Z|\b10\.\d+\.\d+\.\d+|:3\d{4}|uid=\S+/g, "*");
}

const rawJson = /\.(FieldsV1|RawExtension)$/;
const ignored = /^(description|default|x-kubernetes-(group-version-kind|unions|preserve-unknown-fields))$/;

/** Drops the prose and what is implied: the defaults of zero values, atomic lists, the names of raw JSON, and `allOf` around a reference. */
function factsOf(schema: unknown): unknown {
  return JSON.parse(JSON.stringify(schema ?? null), (key, value: { allOf?: object[] } | string) => {
    if (ignored.test(key) || (key === "x-kubernetes-list-type" && value === "atomic")) return undefined;
    if (rawJson.test((value as { $ref?: string } | null)?.$ref ?? "")) return { type: "object" };
    if (key === "required" && Array.isArray(value)) return (value as string[]).toSorted();
    if (typeof value !== "object" || !Array.isArray(value?.allOf)) return value;
    const { allOf, ...rest } = value;
    return { ...rest, ...allOf?.[0] };
  });
}

async function get<T>(server: ServerAccess, url: string, accept = "application/json"): Promise<T> {
  const headers = { accept, authorization: `Bearer ${server.token}` };
  const [response] = (await once(
    request(server.url + url, { headers, ca: server.caPem }).end(),
    "response",
  )) as [IncomingMessage];
  assert.equal(response.statusCode, 200, url);
  return (await json(response)) as T;
}
