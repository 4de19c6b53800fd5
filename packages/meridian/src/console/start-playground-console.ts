import type { ConsoleFaults } from "@meridian/console";
import { messageOf, type Endpoint, type Runtime } from "@meridian/runtime";
import { closeOnFailure } from "../close-on-failure.ts";
import { openPlayground } from "../clusters/open-clusters.ts";
import { labEndpoint, type LabListen } from "../lab/lab-listen.ts";
import { readPage } from "../lab/read-page.ts";
import { MeridianError } from "../meridian-error.ts";
import { PlaygroundFaults } from "../playground/faults.ts";
import type { Fleet } from "../playground/fleet.ts";
import { isLoopback } from "./loopback.ts";
import { serveConsole } from "./serve-console.ts";

export interface PlaygroundConsole extends AsyncDisposable {
  /** Absent if only the lab is served. */
  readonly url?: string;
  readonly labUrl: string;
  /** Call it when the clusters' API servers respond. */
  startWatching(): void;
  /** Call it when the start is complete. */
  allowFaults(): void;
}

/**
 * Starts the playground's console. With the default address, it falls back to a free port. A failure is reported but
 * not thrown, because the playground is usable without the console.
 */
export async function startPlaygroundConsole(
  runtime: Runtime,
  options: { readonly listen: LabListen; readonly fleet: Fleet; readonly printError: (line: string) => void },
): Promise<PlaygroundConsole | undefined> {
  const { printError, listen, fleet } = options;
  if (listen === "off") return undefined;
  try {
    if (listen !== "default")
      return await (isLoopback(listen) ? serve(runtime, fleet, listen) : serveLabOnly(runtime, listen));
    return await serve(runtime, fleet, labEndpoint).catch((error: unknown) => {
      if ((error as { readonly code?: unknown }).code !== "AddressInUse") throw error;
      return serve(runtime, fleet, { ...labEndpoint, port: 0 });
    });
  } catch (error) {
    printError(`failed to start the console and the informer lab: ${messageOf(error)}`);
    return undefined;
  }
}

async function serve(runtime: Runtime, fleet: Fleet, listen: Endpoint): Promise<PlaygroundConsole> {
  return closeOnFailure(async (closing) => {
    const opened = closing.use(await openPlayground(runtime, fleet.describe()));
    // During start-up, a cluster that is not up yet is not a fault, and stopping one would fail the start.
    let isReady = false;
    const injector = new PlaygroundFaults(runtime, fleet);
    const faults: ConsoleFaults = {
      list: async () => (isReady ? await injector.list() : []),
      async set(fault, isActive) {
        if (!isReady)
          throw new MeridianError("NotRunning", "the playground is still starting; try again in a moment");
        await injector.set(fault, isActive);
      },
    };
    const served = closing.use(await serveConsole(runtime, { listen, opened, faults }));
    return {
      url: served.url,
      labUrl: `${served.url}lab`,
      startWatching: () => served.startWatching(),
      allowFaults: () => void (isReady = true),
      [Symbol.asyncDispose]: () => closing.close(),
    };
  });
}

/** The playground's console has no authentication and can change the clusters, so other machines get only the lab. */
async function serveLabOnly(runtime: Runtime, listen: Endpoint): Promise<PlaygroundConsole> {
  const { startLab } = await import("../lab/start-lab.ts");
  const lab = await startLab(runtime, { listen, page: await readPage() });
  return {
    labUrl: lab.url,
    startWatching() {},
    allowFaults() {},
    [Symbol.asyncDispose]: () => lab[Symbol.asyncDispose](),
  };
}
