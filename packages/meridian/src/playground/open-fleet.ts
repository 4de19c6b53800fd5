import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { KubeClient, clientFromKubeconfig } from "@meridian/controller";
import { decodeText, type Runtime } from "@meridian/runtime";
import { lockHolder } from "../data-folder/folder-lock.ts";
import { readTextIfPresent } from "../data-folder/private-file.ts";
import { MeridianError } from "../meridian-error.ts";
import { decodeFleetFile, fleetFileName, type FleetFile, type FleetFileCluster } from "./fleet-file.ts";

/** Reads the `fleet.json` of a running fleet. @throws MeridianError `NotRunning` if there is none */
export async function openFleet(folder: string): Promise<FleetFile> {
  const path = join(resolve(folder), fleetFileName);
  const text = await readTextIfPresent(path);
  if (text !== undefined) return decodeFleetFile(text, path);
  const holder = await lockHolder(resolve(folder));
  throw new MeridianError(
    "NotRunning",
    holder === undefined
      ? `no playground is running in ${folder}; start one with "npx --no-install meridian up", or specify its folder with --data`
      : `the playground in ${folder} is still starting (process ${holder.pid}); try again in a moment`,
  );
}

export async function clusterClient(runtime: Runtime, cluster: FleetFileCluster): Promise<KubeClient> {
  return clientFromKubeconfig(runtime, decodeText(await readFile(cluster.kubeconfig)));
}
