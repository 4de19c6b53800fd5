import type { HttpHandler, HttpResponse } from "@meridian/runtime";
import type { Loose } from "./admission-case.ts";

/** Returns the fields of the review's `response`. */
type Behaviour = (request: Loose) => object;

const patching = (...operations: object[]): object => ({
  allowed: true,
  patchType: "JSONPatch",
  patch: btoa(JSON.stringify(operations)),
});

const behaviours: Readonly<Record<string, Behaviour>> = {
  allow: () => ({ allowed: true }),
  warn: () => ({ allowed: true, warnings: ["careful"] }),
  deny: () => ({ allowed: false, status: { code: 403, reason: "Forbidden", message: "no" } }),
  "deny-bare": () => ({ allowed: false }),
  "wrong-uid": () => ({ allowed: true, uid: "other" }),
  "add-a": () => patching({ op: "add", path: "/data/a", value: "1" }),
  "add-b": () => patching({ op: "add", path: "/data/b", value: "2" }),
  "bad-key": () => patching({ op: "add", path: "/data/no good", value: "1" }),
  "bad-type": () => patching({ op: "add", path: "/data/a", value: [] }),
  "bad-path": () => patching({ op: "remove", path: "/data/x/y" }),
  sidecar: () =>
    patching({ op: "add", path: "/spec/containers/-", value: { name: "sidecar", image: "sidecar:1" } }),
  "two-replicas": () => patching({ op: "add", path: "/spec/replicas", value: 2 }),
  "set-port": () => patching({ op: "add", path: "/spec/port", value: "9" }),
  convert: ({ desiredAPIVersion, objects }) =>
    objects.some(({ metadata }: Loose) => metadata.labels?.broken)
      ? { result: { status: "Failure", message: "cannot convert" } }
      : {
          result: { status: "Success" },
          convertedObjects: objects.map((object: Loose) => convert(object, desiredAPIVersion)),
        },
};

/** v1 has `spec.hostPort`, and v2 has `spec.host` and `spec.port`. */
function convert(object: Loose, apiVersion: string): object {
  if (object.spec === undefined) return { ...object, apiVersion };
  const [host, port] = object.spec.hostPort?.split(":") ?? [object.spec.host, object.spec.port];
  return {
    ...object,
    apiVersion,
    spec: apiVersion.endsWith("/v1") ? { hostPort: `${host}:${port}` } : { host, port },
  };
}

/** Serves `/NAMESPACE/BEHAVIOUR`, and records the requests by namespace. */
export class WebhookServer {
  readonly #reviews = new Map<string, Loose[]>();

  reviewsOf(namespace: string): Loose[] {
    const reviews = this.#reviews.get(namespace) ?? [];
    this.#reviews.set(namespace, reviews);
    return reviews;
  }

  readonly handler: HttpHandler = async ({ body, signal, target }) => {
    const [, namespace = "", path = ""] = target.split(/[/?]/);
    const { apiVersion, kind, request } = JSON.parse(Buffer.from(body).toString());
    this.reviewsOf(namespace).push({ ...request, path });
    if (path === "hang") await new Promise((resolve) => signal.addEventListener("abort", resolve));
    if (path === "redirect") return { ...json(307, {}), headers: { location: `/${namespace}/allow` } };
    if (path === "huge") return json(200, { padding: "x".repeat(9 * 1024 * 1024) });
    const behaviour = behaviours[path];
    if (behaviour === undefined) return json(500, {});
    return json(200, { apiVersion, kind, response: { uid: request.uid, ...behaviour(request) } });
  };
}

function json(status: number, body: object): HttpResponse {
  return { status, headers: { "content-type": "application/json" }, body: Buffer.from(JSON.stringify(body)) };
}
