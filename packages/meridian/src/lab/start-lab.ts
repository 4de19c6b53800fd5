import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import { labBodyBytesMax, startLabServer, type LabServer, type PageFiles } from "@meridian/console";
import { formatEndpoint, type Endpoint, type Runtime } from "@meridian/runtime";
import { closeOnFailure } from "../close-on-failure.ts";
import { labIdentities, labAuthorizer } from "./lab-authorizer.ts";

export interface LabOptions {
  /** Port 0 picks a free port. */
  readonly listen: Endpoint;
  readonly page: PageFiles;
  /** Host names to accept in addition to the listen address and `localhost`. */
  readonly hostNames?: readonly string[];
}

/** The informer lab with its own API server. */
export interface RunningLab extends AsyncDisposable {
  /** For example `http://127.0.0.1:8090/`. */
  readonly url: string;
}

/** Starts the informer lab and serves its page. @throws NetworkError if the address cannot be bound */
export async function startLab(runtime: Runtime, place: LabOptions): Promise<RunningLab> {
  return closeOnFailure(async (closing) => {
    const { handler } = closing.use(await openLab(runtime, place));
    const http = closing.use(
      await runtime.network.serveHttp({
        ...place.listen,
        handler,
        bodyBytesMax: labBodyBytesMax,
        connectionsMax: 256,
      }),
    );
    return { url: `http://${formatEndpoint(http.local)}/`, [Symbol.asyncDispose]: () => closing.close() };
  });
}

/** Starts an in-memory API server without background controllers, and the lab, which connects to it over loopback. */
export async function openLab(runtime: Runtime, place: Omit<LabOptions, "listen">): Promise<LabServer> {
  return closeOnFailure(async (closing) => {
    const storage = closing.use(await openMemoryStorage(runtime, { persistent: false }));
    const identities = labIdentities(runtime.random);
    const apiServer = closing.use(
      createApiServer(runtime, {
        storage,
        tokens: identities,
        authorizer: labAuthorizer,
        disabledControllers: [
          "garbage-collection",
          "namespaces",
          "event-expiry",
          "system-objects",
          "serviceaccount",
          "storage-protection",
          "service-allocations",
        ],
      }),
    );
    const api = closing.use(
      await runtime.network.serveHttp({
        address: "127.0.0.1",
        port: 0,
        handler: apiServer.handler,
        bodyBytesMax: requestBodyBytesMax,
      }),
    );
    await apiServer.ready;

    const tokens = new Map(identities.map(({ username, token }) => [username, token]));
    const lab = closing.use(
      await startLabServer(runtime, {
        apiServer: {
          origin: `http://${formatEndpoint(api.local)}`,
          tokenOf: (user) => tokens.get(user) ?? "",
        },
        page: place.page,
        hostNames: place.hostNames ?? [],
      }),
    );
    return { handler: lab.handler, [Symbol.asyncDispose]: () => closing.close() };
  });
}
