import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "@meridian/runtime";
import { isAlive } from "../data-folder/folder-lock.ts";
import { readTextIfPresent } from "../data-folder/private-file.ts";
import { decodeFleetFile, fleetFileName } from "./fleet-file.ts";

const timeoutMs = 10_000;
const pollMs = 50;

/**
 * Cleans up after a killed `meridian up`: waits for its children, which still hold ports and data, to exit, and removes
 * its stale `fleet.json`. The caller must hold the folder lock.
 */
export async function clearLeftovers(clock: Clock, folder: string): Promise<void> {
  const path = join(folder, fleetFileName);
  const text = await readTextIfPresent(path);
  if (text === undefined) return;
  const deadline = clock.monotonicMs() + timeoutMs;
  for (const pid of pidsIn(text, path)) {
    // The deadline limits the wait if the ID has been reused by another process.
    while ((await isAlive({ pid })) && clock.monotonicMs() < deadline) await clock.sleep(pollMs);
  }
  await rm(path, { force: true });
}

function pidsIn(text: string, path: string): readonly number[] {
  try {
    const fleet = decodeFleetFile(text, path);
    return [fleet.parent.pid, ...fleet.clusters.map((cluster) => cluster.pid)].filter((pid) => pid > 0);
  } catch {
    return [];
  }
}
