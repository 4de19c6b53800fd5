import path from "node:path";
import { fileURLToPath } from "node:url";
import { output } from "../../test/support/command.ts";
import { summary } from "../summary.ts";
import type { BenchRun } from "./bench-run.ts";
import { hostsText } from "./bench-zone.ts";
import type { RunningServer } from "./running-server.ts";
import type { Figure } from "../report/sample.ts";
import type { ServerDriver } from "./server-driver.ts";
import { ServerSet } from "./server-set.ts";
import type { UpdateJob, UpdateTimes } from "./update-client.ts";

export const updateFigures: readonly Figure[] = [
  { key: "seenMs", title: "visible, ms", digits: 2, compared: true },
  { key: "seenMsMax", title: "visible, max ms", digits: 2, compared: false },
  { key: "acceptedMs", title: "accepted, ms", digits: 2, compared: false },
  { key: "cpuMicrosecondsPerUpdate", title: "µs CPU/update", digits: 0, compared: true },
];

const latencyRunChanges = 20;
const cpuRunChanges = 100;
const client = path.join(path.dirname(fileURLToPath(import.meta.url)), "update-client.js");

/**
 * For each zone size, measures how long a signed UPDATE of one name takes to appear in answers, and the server's CPU
 * per update. Each round reports the median of 20 updates.
 */
export async function measureUpdates(run: BenchRun): Promise<void> {
  const drivers: ServerDriver[] = [];
  for (const driver of run.drivers) {
    if (await driver.can.updates()) drivers.push(driver);
    else run.remark(`${driver.name}: skipped in dns-update, does not support dynamic updates`);
  }
  for (const hosts of run.settings.sizes) {
    const key = (server: string, round: number) =>
      ({ section: "dns-update", case: hostsText(hosts), server, round }) as const;
    const rounds = Array.from({ length: run.settings.rounds }, (_, round) => round);
    if (drivers.every(({ name }) => rounds.every((round) => run.journal.has(key(name, round))))) continue;
    await using servers = await ServerSet.start(run, drivers, { hosts, updates: true });
    // Round -1 is a warm-up that opens journals and triggers JIT compilation.
    for (const round of [-1, ...rounds]) {
      for (const name of servers.names.filter((server) => !run.journal.has(key(server, round)))) {
        const values = await servers.whileResumed(name, (server) =>
          measureRound(run, server, { hosts, round }),
        );
        if (values === undefined || round < 0) continue;
        await run.record({ ...key(name, round), values });
        console.error(
          `dns-update ${hostsText(hosts)}, round ${round + 1}: ${name} ${values["seenMs"]!.toFixed(2)} ms`,
        );
      }
    }
  }
}

async function measureRound(
  run: BenchRun,
  server: RunningServer,
  { hosts, round }: { readonly hosts: number; readonly round: number },
): Promise<Record<string, number> | undefined> {
  const job = { port: server.port, hosts, firstHost: (round + 1) * latencyRunChanges };
  // Avoid addresses that a host already has, which would look like an instant update. The CPU run makes up to 10
  // passes.
  const firstChange = 30 * (round + 1);
  const changes = Math.min(latencyRunChanges, hosts);
  const seen = await runClient(run, { ...job, changes, firstChange, watch: true });
  const cpuBefore = await server.cpuSeconds();
  const cpuRun = await runClient(run, {
    ...job,
    changes: cpuRunChanges,
    firstChange: firstChange + 5,
    watch: false,
  });
  const cpu = (await server.cpuSeconds()) - cpuBefore;
  const refused = [seen, cpuRun].some(({ rcodes }) => Object.keys(rcodes).some((rcode) => rcode !== "0"));
  if (refused) {
    run.fail(
      `${server.name}: refused updates, rcodes ${JSON.stringify(seen.rcodes)} ${JSON.stringify(cpuRun.rcodes)}`,
    );
    return undefined;
  }
  const times = summary(seen.seenMs);
  return {
    seenMs: times.p50,
    seenMsMax: times.max,
    acceptedMs: summary(seen.acceptedMs).p50,
    cpuMicrosecondsPerUpdate: (cpu / cpuRunChanges) * 1e6,
  };
}

async function runClient(run: BenchRun, job: UpdateJob): Promise<UpdateTimes> {
  const [program, ...args] = [...run.placement.realTime("1"), process.execPath, client, JSON.stringify(job)];
  return JSON.parse(await output(program, args, { timeoutMs: 120_000 })) as UpdateTimes;
}
