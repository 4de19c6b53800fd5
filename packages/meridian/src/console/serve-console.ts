import {
  consoleBodyBytesMax,
  startConsoleServer,
  type ConsoleFaults,
  type LabServer,
} from "@meridian/console";
import { DnsClient } from "@meridian/dns";
import { FleetReader } from "@meridian/gslb";
import { formatEndpoint, type Endpoint, type Runtime } from "@meridian/runtime";
import { closeOnFailure } from "../close-on-failure.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { readPage } from "../lab/read-page.ts";
import { isSameSecret } from "../same-secret.ts";
import { fleetBackend } from "./fleet-backend.ts";

export interface ConsoleOptions {
  readonly listen: Endpoint;
  /** The caller closes them after the console. */
  readonly opened: OpenedClusters;
  readonly token?: string;
  readonly faults?: ConsoleFaults;
}

export interface RunningConsole extends AsyncDisposable {
  /** With the token, if there is one. */
  readonly url: string;
  /** Starts to watch the clusters. Until then the page shows them as connecting. */
  startWatching(): void;
}

/** @throws NetworkError if the address cannot be bound */
export async function serveConsole(runtime: Runtime, options: ConsoleOptions): Promise<RunningConsole> {
  const { listen, opened, token, faults } = options;
  return closeOnFailure(async (closing) => {
    const page = await readPage();
    const view = new FleetReader(runtime, clusterSources(opened));
    const dnsClient = closing.use(new DnsClient(runtime));
    // The lab runs an API server, so it is loaded and started by its first request.
    let lab: Promise<LabServer> | undefined;
    closing.defer(async () => (await lab?.catch(() => undefined))?.[Symbol.asyncDispose]());
    const server = startConsoleServer(runtime, {
      backend: fleetBackend({ clock: runtime.clock, opened, view, dnsClient, faults }),
      page,
      isToken: token === undefined ? undefined : (given) => isSameSecret(given, token),
      async lab(request) {
        lab ??= import("../lab/start-lab.ts").then(({ openLab }) => openLab(runtime, { page }));
        return (await lab).handler(request);
      },
    });
    const stopping = new AbortController();
    let watching: Promise<void> | undefined;
    closing.defer(async () => {
      server[Symbol.dispose]();
      stopping.abort();
      await watching;
    });
    const http = closing.use(
      await runtime.network.serveHttp({
        ...listen,
        handler: server.handler,
        bodyBytesMax: consoleBodyBytesMax,
        connectionsMax: 256,
      }),
    );
    return {
      url: `http://${formatEndpoint(http.local)}/${token === undefined ? "" : `${token}/`}`,
      startWatching: () => void (watching ??= view.run(stopping.signal)),
      [Symbol.asyncDispose]: () => closing.close(),
    };
  });
}
