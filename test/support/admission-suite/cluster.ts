import { type HttpClient, readBody } from "@meridian/runtime";
import {
  accepted,
  type AdmissionCase,
  type Cluster,
  type Loose,
  named,
  type Setting,
} from "./admission-case.ts";
import { conversionCases } from "./conversion-cases.ts";
import { limitCases } from "./limit-cases.ts";
import { policyCases } from "./policy-cases.ts";
import { webhookCases } from "./webhook-cases.ts";
import type { WebhookServer } from "./webhook-server.ts";

export const admissionCases: readonly AdmissionCase[] = [
  ...webhookCases,
  ...policyCases,
  ...limitCases,
  ...conversionCases,
];

export interface Connection {
  readonly client: HttpClient;
  readonly token: string;
  readonly webhooks: { readonly server: WebhookServer; readonly url: string; readonly caPem?: string };
}

/** Creates a namespace and the `given` objects of a case. */
export async function prepare(
  { client, token, webhooks }: Connection,
  namespace: string,
  given: AdmissionCase["given"],
): Promise<{ readonly cluster: Cluster; readonly setting: Setting }> {
  const caBundle = webhooks.caPem && btoa(webhooks.caPem);
  const setting: Setting = {
    namespace,
    clientConfig: (behaviour) => ({ url: `${webhooks.url}/${namespace}/${behaviour}`, caBundle }),
  };
  const cluster: Cluster = {
    reviews: webhooks.server.reviewsOf(namespace),
    // oxlint-disable-next-line max-params -- the parts of an HTTP request
    async send(method, path, body, headers) {
      const contentType = method === "PATCH" ? "application/merge-patch+json" : "application/json";
      const response = await client.request({
        method,
        target: path.startsWith("/") ? path : `/api/v1/namespaces/${namespace}/${path}`,
        headers: { authorization: `Bearer ${token}`, "content-type": contentType, ...headers },
        body: body && Buffer.from(JSON.stringify(body)),
      });
      let text = "";
      await readBody(response.body, (chunk) => (text += Buffer.from(chunk).toString()));
      const json = path.includes("watch=1") ? `[${text.trim().split("\n").join(",")}]` : text;
      return { ...response, body: json.startsWith("404") ? {} : JSON.parse(json) };
    },
  };
  await accepted(cluster.send("POST", "/api/v1/namespaces", named(namespace)));
  for (const object of given(setting)) await accepted(cluster.send("POST", collectionOf(object), object));
  return { cluster, setting };
}

/** An object without `apiVersion` is a namespaced one of the core group. */
function collectionOf({ apiVersion, kind }: Loose): string {
  const plural = `${kind.toLowerCase().replace(/y$/, "ie")}s`;
  return apiVersion === undefined ? plural : `/apis/${apiVersion}/${plural}`;
}
