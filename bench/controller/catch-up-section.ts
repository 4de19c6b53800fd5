import type { Figure } from "../report/sample.ts";
import type { BenchServer } from "./bench-server.ts";
import { caseText } from "./controller-run.ts";
import type { ControllerRun } from "./controller-run.ts";
import type { SyncedClients } from "./synced-clients.ts";

export const catchUpFigures: readonly Figure[] = [
  { key: "eventsPerSecond", title: "events/s", digits: 0, compared: true },
  { key: "cpuMicrosecondsPerEvent", title: "µs CPU per event", digits: 1, compared: true },
  { key: "backMs", title: "time to catch up, ms", digits: 0, compared: false },
];

const backMsMax = 120_000;

/**
 * Disconnects all clients, updates every object once, and lets one client at a time catch up. The others stay paused,
 * so that they do not compete for CPU.
 */
export async function measureCatchUp(
  run: ControllerRun,
  server: BenchServer,
  clients: SyncedClients,
): Promise<void> {
  const events = run.mainSize;
  for (let round = 0; round < run.settings.rounds; round++) {
    const missing = clients.all.filter(
      ({ name }) => !run.journal.has(keyOf(server, { events, name, round })),
    );
    if (missing.length === 0) continue;
    clients.resume();
    await Promise.all(clients.all.map(({ process }) => process.ask(`expect ${events}`, "expecting")));
    clients.pause();
    for (const { proxy } of clients.all) proxy.cut();
    await server.burst(events);
    for (const { name, process } of clients.all) {
      const resumedMs = performance.now();
      process.resume();
      try {
        const seen = await process.next("seen", backMsMax);
        const backMs = performance.now() - resumedMs;
        await run.record({
          ...keyOf(server, { events, name, round }),
          values: {
            eventsPerSecond: (seen.events / seen.ms) * 1000,
            cpuMicrosecondsPerEvent: (seen.cpuMs / seen.events) * 1000,
            backMs,
          },
        });
      } catch (error) {
        run.fail(`${name}: ${error instanceof Error ? error.message : String(error)}`, "controller-catch-up");
      }
      process.pause();
    }
  }
}

function keyOf(
  server: BenchServer,
  { events, name, round }: { readonly events: number; readonly name: string; readonly round: number },
): { section: "controller-catch-up"; case: string; server: string; round: number } {
  return { section: "controller-catch-up", case: caseText(server, events), server: name, round };
}
