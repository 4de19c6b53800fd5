import { type EndpointSlice, isJsonObject, type JsonObject, type KubeObject } from "@meridian/kube";
import { formatEndpoint, type HttpClient, messageOf } from "@meridian/runtime";
import { collectBody } from "@meridian/runtime/internal";
import type { ApiContext } from "../context/api-context.ts";
import { decodeJson, encodeJson } from "../json/json-text.ts";
import { reviewVersions } from "../resource/rules/webhook-client-config.ts";
import { listInNamespace, readCore } from "./stored-objects.ts";

/** The `clientConfig` of an admission or conversion webhook. */
export interface WebhookClientConfig {
  readonly url?: string;
  readonly service?: ServiceReference;
  /** Base64 of PEM. Default: the system's CAs. */
  readonly caBundle?: string;
}

interface ServiceReference {
  readonly namespace: string;
  readonly name: string;
  readonly path?: string;
  readonly port?: number;
}

export interface WebhookCall {
  readonly clientConfig: WebhookClientConfig;
  readonly review: object;
  readonly timeoutSeconds: number;
  readonly responseBytesMax: number;
}

/** Longer than any call's timeout, so that a connection in use is never closed. */
const idleMs = 90_000;

/** Posts reviews to webhooks over HTTPS. Reuses connections and does not follow redirects. */
export class WebhookClient {
  readonly #context: ApiContext;
  readonly #clients = new Map<string, { readonly client: HttpClient; readonly cancelExpiry: () => void }>();

  constructor(context: ApiContext) {
    this.#context = context;
    context.closing.addEventListener("abort", () => {
      for (const key of this.#clients.keys()) this.#close(key);
    });
  }

  /** Returns the webhook's response body. @throws Error with a message that names the URL. */
  async call(call: WebhookCall): Promise<JsonObject> {
    const { service, url = "" } = call.clientConfig;
    const target = new URL(service === undefined ? url : serviceUrl(service));
    target.search = `timeout=${call.timeoutSeconds}s`;
    const ending = new AbortController();
    const cancelTimeout = this.#context.runtime.clock.after(call.timeoutSeconds * 1_000, () =>
      ending.abort(new Error("context deadline exceeded")),
    );
    try {
      return await this.#post(target, call, ending.signal);
    } catch (cause) {
      ending.abort();
      throw new Error(`Post "${target.href}": ${messageOf(cause)}`, { cause });
    } finally {
      cancelTimeout();
    }
  }

  async #post(target: URL, call: WebhookCall, signal: AbortSignal): Promise<JsonObject> {
    const { caBundle, service } = call.clientConfig;
    const origin = service === undefined ? target.origin : `https://${await this.#resolve(service)}`;
    const client = this.#clientFor(origin, {
      caPem: caBundle ? Buffer.from(caBundle, "base64").toString() : undefined,
      serverName: service && target.hostname,
    });
    const response = await client.request({
      method: "POST",
      target: `${target.pathname}${target.search}`,
      headers: { "content-type": "application/json", accept: "application/json" },
      body: Buffer.from(encodeJson(call.review)),
      signal,
    });
    const body = await collectBody(
      response.body,
      call.responseBytesMax,
      () => new Error(`the response is larger than ${call.responseBytesMax} bytes`),
    );
    if (response.status < 200 || response.status > 299)
      throw new Error(`the webhook responded with HTTP status ${response.status}`);
    const { value } = decodeJson(body.toString());
    if (!isJsonObject(value)) throw new Error("the response is not a JSON object");
    return value;
  }

  /** Returns `host:port` of a random ready endpoint. Cluster IPs are not used, because nothing routes them. */
  async #resolve({ name, namespace, port = 443 }: ServiceReference): Promise<string> {
    const service = await readCore<ResolvedService>(this.#context, "services", { namespace, name });
    if (service === undefined) throw new Error(`service "${name}" not found`);
    if (service.spec?.type === "ExternalName") return `${service.spec.externalName}:${port}`;
    const servicePort = service.spec?.ports?.find((candidate) => candidate.port === port);
    if (servicePort === undefined) throw new Error(`no service port ${port} found for service "${name}"`);

    const resource = { group: "discovery.k8s.io", plural: "endpointslices" };
    const addresses = (await listInNamespace<EndpointSlice>(this.#context, resource, namespace))
      .filter((slice) => slice.metadata.labels?.["kubernetes.io/service-name"] === name)
      .flatMap((slice) => readyAddresses(slice, servicePort.name ?? ""));
    const address = addresses[Math.floor(this.#context.runtime.random.float() * addresses.length)];
    if (address === undefined) throw new Error(`no endpoints available for service "${name}"`);
    return address;
  }

  #clientFor(
    origin: string,
    tls: { readonly caPem: string | undefined; readonly serverName: string | undefined },
  ): HttpClient {
    const { closing, runtime } = this.#context;
    closing.throwIfAborted();
    const key = JSON.stringify([origin, tls]);
    const existing = this.#clients.get(key);
    existing?.cancelExpiry();
    const client = existing?.client ?? runtime.network.httpClient({ origin, tls });
    this.#clients.set(key, { client, cancelExpiry: runtime.clock.after(idleMs, () => this.#close(key)) });
    return client;
  }

  #close(key: string): void {
    const entry = this.#clients.get(key);
    this.#clients.delete(key);
    entry?.cancelExpiry();
    void entry?.client[Symbol.asyncDispose]();
  }
}

interface ResolvedService extends KubeObject {
  readonly spec?: {
    readonly type?: string;
    readonly externalName?: string;
    readonly ports?: readonly { readonly name?: string; readonly port: number }[];
  };
}

function serviceUrl({ name, namespace, path = "", port = 443 }: ServiceReference): string {
  return `https://${name}.${namespace}.svc:${port}${path}`;
}

function readyAddresses(slice: EndpointSlice, portName: string): string[] {
  const port = slice.ports?.find(({ name = "" }) => name === portName)?.port;
  if (!port) return [];
  return (slice.endpoints ?? [])
    .filter(({ conditions }) => conditions?.ready !== false)
    .flatMap(({ addresses }) => addresses.slice(0, 1).map((address) => formatEndpoint({ address, port })));
}

/** Returns the `response` of a review, after checking that it answers `sent`. @throws Error. */
export function responseOf(
  received: JsonObject,
  sent: { readonly apiVersion: string; readonly kind: string; readonly request: { readonly uid: string } },
): JsonObject {
  const { apiVersion = "", kind = "", response } = received;
  if (!isJsonObject(response)) throw new Error("webhook response was absent");
  // v1beta1 webhooks need not repeat the UID, kind or version.
  if (sent.apiVersion.endsWith("/v1beta1")) return response;
  if (response["uid"] !== sent.request.uid)
    throw new Error(`expected response.uid="${sent.request.uid}", got ${encodeJson(response["uid"] ?? "")}`);
  if (apiVersion !== sent.apiVersion || kind !== sent.kind) {
    throw new Error(
      `expected webhook response of ${sent.apiVersion}, Kind=${sent.kind}, got ${encodeJson({ apiVersion, kind })}`,
    );
  }
  return response;
}

/** Picks the first version that both sides support. */
export function reviewVersionOf(accepted: readonly string[] = []): string {
  return accepted.find((version) => reviewVersions.includes(version)) ?? "v1";
}
