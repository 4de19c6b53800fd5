import assert from "node:assert/strict";
import type { HttpHeaders } from "@meridian/runtime";

/** JSON for assertions. A missing field reads as `undefined` and fails the assertion. */
// oxlint-disable-next-line no-explicit-any -- the cases read fields of many kinds
export type Loose = any;

export interface Response {
  readonly status: number;
  readonly headers: HttpHeaders;
  readonly body: Loose;
}

/** The API server under test, and the test's webhook server. */
export interface Cluster {
  /** A path that does not start with a slash is a core resource in the case's namespace. PATCH sends a merge patch. */
  readonly send: (
    ...request: [method: string, path: string, body?: object, headers?: HttpHeaders]
  ) => Promise<Response>;
  /** The `request` of each review that the webhook server has received for the case, with the webhook's `path`. */
  readonly reviews: readonly Loose[];
}

export interface Setting {
  /** The case's own namespace. It also names the case's cluster-scoped objects. */
  readonly namespace: string;
  /** Returns the `clientConfig` for one of the behaviours in `webhook-server.ts`. */
  readonly clientConfig: (behaviour: string) => object;
}

/** A case that both kube-apiserver and our API server must pass. */
export interface AdmissionCase {
  readonly name: string;
  /** The objects to create first. */
  readonly given: (setting: Setting) => readonly Loose[];
  readonly run: (cluster: Cluster, setting: Setting) => Promise<void>;
}

export const configurationVersion = "admissionregistration.k8s.io/v1";

export function rule(resources: string, operations = "CREATE", rest: object = {}): object {
  return {
    apiGroups: ["*"],
    apiVersions: ["*"],
    resources: resources.split(","),
    operations: operations.split(","),
    ...rest,
  };
}

export function selectorOf({ namespace }: Setting): object {
  return { matchLabels: { "kubernetes.io/metadata.name": namespace } };
}

/** Returns a configuration for ConfigMap creates in the case's namespace, with one webhook per `[behaviour, overrides]`. */
export function webhooks(
  phase: "Mutating" | "Validating",
  setting: Setting,
  ...entries: readonly (readonly [behaviour: string, overrides?: object])[]
): object {
  return {
    apiVersion: configurationVersion,
    kind: `${phase}WebhookConfiguration`,
    metadata: { name: setting.namespace },
    webhooks: entries.map(([behaviour, overrides], index) => ({
      name: `w${index}.example.com`,
      clientConfig: setting.clientConfig(behaviour),
      rules: [rule("configmaps")],
      namespaceSelector: selectorOf(setting),
      sideEffects: "None",
      admissionReviewVersions: ["v1"],
      ...overrides,
    })),
  };
}

export function named(name: string, fields: object = {}, labels?: object): object {
  return { metadata: { name, labels }, ...fields };
}

export function pod(name: string, resources: object = {}, spec: object = {}): object {
  return named(name, { spec: { containers: [{ name: "app", image: "app:1", resources }], ...spec } });
}

export function deployment(name: string, replicas: number): object {
  const template = { ...pod(""), metadata: { labels: { app: name } } };
  return named(name, { spec: { replicas, selector: { matchLabels: { app: name } }, template } });
}

export function deploymentsPath({ namespace }: Setting): string {
  return `/apis/apps/v1/namespaces/${namespace}/deployments`;
}

/** Asserts success and returns the body. */
export async function accepted(sent: Promise<Response>): Promise<Loose> {
  const { body, status } = await sent;
  assert.ok(status < 300, `${status}: ${body.message}`);
  return body;
}

export async function refused(
  sent: Promise<Response>,
  code: number,
  message: string | RegExp,
): Promise<void> {
  const { body, status } = await sent;
  assert.equal(status, code, body.message);
  if (typeof message === "string") assert.equal(body.message, message);
  else assert.match(body.message, message);
}
