import { join } from "node:path";
import type { Runtime } from "@meridian/runtime";
import { portOfKubeconfig } from "../data-folder/kubeconfig.ts";
import { readTextIfPresent } from "../data-folder/private-file.ts";

export interface ChosenPort {
  readonly port: number;
  /** The previous run's port, if there was one, and whether it was reused (`kept`) or unavailable (`lost`). */
  readonly last?: { readonly port: number; readonly outcome: "kept" | "lost" };
}

/**
 * Picks a free port, preferring the one from the data folder's previous run so that existing kubeconfigs stay valid,
 * even after a crash. The port is not reserved, so listen on it immediately.
 */
export async function choosePort(
  { network }: Pick<Runtime, "network">,
  { folder, address }: { readonly folder: string; readonly address: string },
): Promise<ChosenPort> {
  // The kubeconfig is written before the server starts, so the port must be known in advance.
  const take = async (port: number): Promise<number> => {
    const onConnection = (found: { destroy(): void }): void => found.destroy();
    await using listener = await network.listenTcp({ address, port, onConnection });
    return listener.local.port;
  };
  const kubeconfig = await readTextIfPresent(join(folder, "kubeconfig"));
  const last = kubeconfig === undefined ? undefined : portOfKubeconfig(kubeconfig);
  if (last === undefined) return { port: await take(0) };
  const kept = await take(last).catch(() => undefined);
  if (kept !== undefined) return { port: kept, last: { port: last, outcome: "kept" } };
  return { port: await take(0), last: { port: last, outcome: "lost" } };
}
