import { setMaxListeners } from "node:events";
import {
  badRequest,
  internalError,
  requestEntityTooLarge,
  serviceUnavailable,
  StatusError,
  timeout,
  unauthorized,
} from "@meridian/kube";
import type { Endpoint, HttpHandler, HttpRequest, HttpResponse, Runtime } from "@meridian/runtime";
import type { Authorizer, TokenIdentity } from "./access/identity.ts";
import { type TokenAlgorithm, TokenSigner } from "./access/token-signer.ts";
import { authenticate, staticTokens } from "./auth/authenticate.ts";
import { createAccessControl } from "./auth/create-access-control.ts";
import type { AdmissionPlugin } from "./context/admission-plugin.ts";
import type { ApiContext } from "./context/api-context.ts";
import { OpenStreams } from "./context/open-streams.ts";
import { RequestCounts } from "./context/request-counts.ts";
import { type ServiceRangeOptions, serviceRangesOf } from "./context/service-ranges.ts";
import { WriteLedger } from "./context/write-ledger.ts";
import { servePublicPath } from "./discovery/health.ts";
import { respondStatus, respondText } from "./http/respond.ts";
import { Warnings } from "./http/warnings.ts";
import { ObjectCodec } from "./objects/object-codec.ts";
import { ObjectStore } from "./objects/object-store.ts";
import { builtInResources } from "./resource/builtin/built-in-resources.ts";
import { ResourceRegistry } from "./resource/registry.ts";
import { admissionPlugins } from "./server/admission-plugins.ts";
import { dispatch } from "./server/dispatch.ts";
import { startBackground, type BackgroundController } from "./server/start-background.ts";
import { mayBeStored, StorageError, type Storage } from "./storage/storage.ts";

/** Options for `createApiServer`. */
export interface ApiServerOptions extends ServiceRangeOptions {
  /** The store for all objects. The caller opens and closes it. */
  readonly storage: Storage;
  /** Static bearer tokens. ServiceAccount tokens, and client certificates that the HTTP server has verified, work too. */
  readonly tokens: readonly TokenIdentity[];
  /** Authorizes requests in place of RBAC. Roles and bindings are then stored, but have no effect. */
  readonly authorizer?: Authorizer;
  /**
   * The algorithm of ServiceAccount tokens, if the store has no signing key yet. The default is `EdDSA`, whose key comes
   * from the runtime's random source. More verifiers accept `RS256`, but it makes a simulation nondeterministic.
   */
  readonly tokenAlgorithm?: TokenAlgorithm;
  /** The CA bundle for each namespace's `kube-root-ca.crt` ConfigMap. Without it, the ConfigMap is not created. */
  readonly rootCaPem?: string | undefined;
  /** Where clients reach this server. It is listed in the endpoints of the Service `default/kubernetes`. */
  readonly advertise?: Endpoint | undefined;
  /** The memory for decoded objects, which selectors and tables read. The default is 128 MiB. */
  readonly decodeCacheBytesMax?: number | undefined;
  /** Background controllers to turn off. All run by default. */
  readonly disabledControllers?: readonly BackgroundController[];
}

/** A Kubernetes-compatible API server: an HTTP handler and its background controllers. */
export interface ApiServer extends AsyncDisposable {
  /** Pass this to `runtime.network.serveHttp`. API requests that arrive before `ready` resolves wait for it. */
  readonly handler: HttpHandler;
  /** Resolves when stored CRDs are served and the default namespaces and other provided objects exist. */
  readonly ready: Promise<void>;
}

/**
 * Starts an API server backed by `storage`. Disposing of it ends its watches and controllers but does not close the
 * storage.
 *
 * ```ts
 * const server = createApiServer(runtime, { storage, tokens: [{ token, username: "admin", groups: ["system:masters"] }] });
 * await server.ready;
 * await runtime.network.serveHttp({ address, port, tls, handler: server.handler, bodyBytesMax: requestBodyBytesMax });
 * ```
 */
export function createApiServer(runtime: Runtime, options: ApiServerOptions): ApiServer {
  const closing = new AbortController();
  // Every controller and cache listens to this signal.
  setMaxListeners(0, closing.signal);
  const admission: AdmissionPlugin[] = [];
  const store = {
    objects: new ObjectStore(options.storage, new ObjectCodec(options.decodeCacheBytesMax)),
    registry: new ResourceRegistry(builtInResources()),
    closing: closing.signal,
  };
  const context: ApiContext = {
    runtime,
    ...store,
    userOfStaticToken: staticTokens(options.tokens),
    access: createAccessControl(store, options.authorizer),
    signer: new TokenSigner(options.storage, runtime.random, options.tokenAlgorithm ?? "EdDSA"),
    serviceRanges: serviceRangesOf(options),
    streams: new OpenStreams(runtime.clock, closing.signal),
    requests: new RequestCounts(),
    ledger: new WriteLedger(),
    admission,
  };
  admission.push(...admissionPlugins(context));
  const background = startBackground(context, options);
  const ready = background.ready;
  ready.catch(() => {});
  const server: Server = { context, ready };
  return {
    ready,
    handler: (request) => serve(server, request),
    async [Symbol.asyncDispose]() {
      closing.abort(new Error("the API server is shutting down"));
      await background.stopped;
    },
  };
}

interface Server {
  readonly context: ApiContext;
  readonly ready: Promise<void>;
}

/** Handles one request and converts any error to a `Status`. Unexpected errors are logged only here. */
async function serve(server: Server, request: HttpRequest): Promise<HttpResponse> {
  const { runtime } = server.context;
  const warnings = new Warnings();
  let response: HttpResponse;
  try {
    response = await handle(server, request, warnings);
  } catch (error) {
    const failure = statusErrorOf(error);
    if (failure === undefined || mayBeStored(error)) {
      runtime.log.error("request failed", {
        method: request.method,
        path: request.target.split("?")[0],
        error,
      });
    }
    response = respondStatus(
      (failure ?? internalError("unexpected error; see the server log")).status,
      warnings,
    );
  }
  return { ...response, headers: { "audit-id": runtime.random.uuid(), ...response.headers } };
}

async function handle(server: Server, request: HttpRequest, warnings: Warnings): Promise<HttpResponse> {
  const { context } = server;
  if (context.closing.aborted) throw serviceUnavailable("the server is shutting down");
  const publicResponse = await servePublicPath(request, server);
  if (publicResponse !== undefined) return publicResponse;

  // Everything below reads this server's cache, which must include the writes of other servers.
  const { storage } = context.objects;
  if (storage.sync !== undefined) await storage.sync();
  const user = await authenticate(context, request);
  if (user === undefined) throw unauthorized();
  await server.ready;
  const response = await dispatch(context, request, { sender: user, warnings });
  return response ?? respondText(404, "404 page not found\n", { contentType: "text/plain; charset=utf-8" });
}

/** Maps an error to its API response. Returns `undefined` for errors that must not be exposed to clients. */
function statusErrorOf(error: unknown): StatusError | undefined {
  if (error instanceof StatusError) return error;
  if (!(error instanceof StorageError)) return undefined;
  switch (error.code) {
    case "TooLarge":
      return requestEntityTooLarge(error.message);
    case "InvalidKey":
      return badRequest(error.message);
    case "Closed":
      return serviceUnavailable("the server is shutting down");
    case "Busy":
      return timeout("too many pending writes to storage, try again later", { retryAfterSeconds: 1 });
    case "Full":
      return internalError(
        "storage is full: delete objects, free disk space or raise the storage size limit",
      );
    case "EtcdFull":
      return internalError(
        "etcd's database space is exceeded: delete objects, compact and defragment etcd, and disarm its NOSPACE alarm",
      );
    case "Broken":
      return internalError(
        "storage is read-only after a failed write: check the disk, then restart the server",
      );
    case "Unavailable":
      return serviceUnavailable("etcd is unavailable; see the server log");
    case "Indeterminate":
      // No Retry-After, because clients would then repeat the write automatically.
      return timeout(
        "etcd did not confirm the write, which may or may not be stored; read the object before retrying, and see the server log",
      );
    case "Compacted":
    case "FutureRevision":
    case "Corrupt":
    case "Locked":
    case "NoAccess":
    case "PrefixInUse":
    case "EtcdTooOld":
      return undefined;
  }
}
