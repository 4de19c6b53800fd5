import { messageOf, type Runtime } from "@meridian/runtime";
import { labEndpoint, type LabListen } from "./lab-listen.ts";
import { readPage } from "./read-page.ts";
import { startLab, type RunningLab } from "./start-lab.ts";

/**
 * Starts the playground's lab. With the default address, it falls back to a free port. A failure is reported but not
 * thrown, because the playground is usable without the lab.
 */
export async function startPlaygroundLab(
  runtime: Runtime,
  options: { readonly listen: LabListen; readonly printError: (line: string) => void },
): Promise<RunningLab | undefined> {
  const { printError, listen } = options;
  if (listen === "off") return undefined;
  const page = await readPage();
  try {
    if (listen !== "default") return await startLab(runtime, { listen, page });
    return await startLab(runtime, { listen: labEndpoint, page }).catch((error: unknown) => {
      if ((error as { readonly code?: unknown }).code !== "AddressInUse") throw error;
      return startLab(runtime, { listen: { ...labEndpoint, port: 0 }, page });
    });
  } catch (error) {
    printError(`  failed to start the informer lab: ${messageOf(error)}`);
    return undefined;
  }
}
