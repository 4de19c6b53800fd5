import { setTimeout as sleep } from "node:timers/promises";
import type { Figure } from "../report/sample.ts";
import type { BenchServer } from "./bench-server.ts";
import { caseText } from "./controller-run.ts";
import type { ControllerRun } from "./controller-run.ts";
import type { SyncedClient, SyncedClients } from "./synced-clients.ts";

export const halfOpenFigures: readonly Figure[] = [
  { key: "noticedMs", title: "time to reconnect, ms", digits: 0, compared: true },
  { key: "eventsAgainMs", title: "time to the next event, ms", digits: 0, compared: true },
];

const pollMs = 20;
const writeMs = 200;
/** Time for data that was in flight when the connection stalled to arrive. */
const inFlightMs = 500;
/** How long to wait for events after the last client has reconnected. */
const graceMs = 6_000;

/**
 * Silently stalls all open connections and measures when each client reconnects. New connections work, and objects keep
 * changing a few times a second.
 */
export async function measureHalfOpen(
  run: ControllerRun,
  server: BenchServer,
  clients: SyncedClients,
): Promise<void> {
  const key = { section: "controller-half-open", case: caseText(server, run.mainSize) } as const;
  if (clients.all.every(({ name }) => run.journal.has({ ...key, server: name, round: 0 }))) return;
  clients.resume();
  await Promise.all(clients.all.map(({ process }) => process.ask("record", "recording")));
  const stopping = new AbortController();
  const writing = writeSlowly(server, { objects: run.mainSize, signal: stopping.signal });
  await sleep(inFlightMs);
  const accepted = new Map(clients.all.map(({ name, proxy }) => [name, proxy.accepted]));
  const startedMs = performance.now();
  const startedAt = (performance.timeOrigin + startedMs) * 1000;
  for (const { proxy } of clients.all) proxy.stall();
  const noticed = await whenNoticed(clients.all, { accepted, startedMs, timeoutMs: run.settings.halfOpenMs });
  stopping.abort();
  await writing;
  for (const { name, process } of clients.all) {
    const { arrivals } = await process.ask("recorded", "recorded");
    const again = arrivals.find(([, at]) => at > startedAt + inFlightMs * 1000)?.[1];
    const noticedMs = noticed.get(name);
    if (noticedMs === undefined)
      run.remark(
        `${name}: the half-open connection was not detected within ${run.settings.halfOpenMs} ms`,
        key.section,
      );
    await run.record({
      ...key,
      server: name,
      round: 0,
      values: {
        ...(noticedMs === undefined ? {} : { noticedMs }),
        ...(again === undefined ? {} : { eventsAgainMs: (again - startedAt) / 1000 }),
      },
    });
  }
  clients.pause();
}

/** Returns when each client reconnected. Waits until all have and the grace period has passed, or until the timeout. */
async function whenNoticed(
  clients: readonly SyncedClient[],
  about: {
    readonly accepted: ReadonlyMap<string, number>;
    readonly startedMs: number;
    readonly timeoutMs: number;
  },
): Promise<ReadonlyMap<string, number>> {
  const noticed = new Map<string, number>();
  let endMs = about.startedMs + about.timeoutMs;
  while (performance.now() < endMs) {
    for (const { name, proxy } of clients) {
      if (noticed.has(name) || proxy.accepted === about.accepted.get(name)) continue;
      noticed.set(name, performance.now() - about.startedMs);
      if (noticed.size === clients.length) endMs = Math.min(endMs, performance.now() + graceMs);
    }
    await sleep(pollMs);
  }
  return noticed;
}

async function writeSlowly(
  server: BenchServer,
  { objects, signal }: { readonly objects: number; readonly signal: AbortSignal },
): Promise<void> {
  for (let index = 0; !signal.aborted; index = (index + 1) % objects) {
    await server.update(index);
    await sleep(writeMs);
  }
}
