import { loadavg } from "node:os";
import { realControlPlaneAbsence } from "../../test/support/real-control-plane.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import type { ReportFrame } from "../report/report-text.ts";
import { writeSection } from "../report/result-files.ts";
import type { ResultFiles } from "../report/result-files.ts";
import { SampleJournal } from "../report/sample-journal.ts";
import type { Figure, Reference } from "../report/sample.ts";
import { reportedCases } from "../report/section-report.ts";
import { benchClients } from "./bench-clients.ts";
import type { BenchClient } from "./bench-clients.ts";
import type { BenchServer } from "./bench-server.ts";
import { catchUpFigures, measureCatchUp } from "./catch-up-section.ts";
import { ControllerRun } from "./controller-run.ts";
import type { ControllerSettings } from "./controller-run.ts";
import { halfOpenFigures, measureHalfOpen } from "./half-open-section.ts";
import { liveFigures, measureLive } from "./live-section.ts";
import { MeridianBenchServer } from "./meridian-bench-server.ts";
import { KubeBenchServer } from "./kube-bench-server.ts";
import { measureReconcile, reconcileFigures } from "./reconcile-section.ts";
import { controllerSectionNames } from "./section-names.ts";
import type { ControllerSectionName } from "./section-names.ts";
import { SyncedClients } from "./synced-clients.ts";
import { measureSync, syncFigures } from "./sync-section.ts";

export interface ControllerBenchOptions extends BenchRunOptions<ControllerSettings> {
  readonly sections: readonly ControllerSectionName[];
  /** Names of the clients to measure. Default: all. */
  readonly clients: readonly string[] | undefined;
}

interface Section {
  readonly title: string;
  readonly figures: readonly Figure[];
  readonly references: readonly Reference[];
}

const clientGo = [
  { server: "client-go, JSON", sign: "/j" },
  { server: "client-go, protobuf", sign: "/p" },
];

const sections: Readonly<Record<ControllerSectionName, Section>> = {
  "controller-sync": {
    title: "Initial sync and cache memory, one client at a time",
    figures: syncFigures,
    references: clientGo,
  },
  "controller-catch-up": {
    title: "Catching up on one change to every object, one client at a time",
    figures: catchUpFigures,
    references: clientGo,
  },
  "controller-live": {
    title: "Live updates, all clients at once",
    figures: liveFigures,
    references: clientGo,
  },
  "controller-half-open": {
    title: "Detecting a half-open connection, all clients at once",
    figures: halfOpenFigures,
    references: clientGo,
  },
  "controller-reconcile": {
    title: "Reconcile throughput, with all keys queued at the start",
    figures: reconcileFigures,
    references: [{ server: "controller-runtime", sign: "/c" }],
  },
};

/**
 * Compares Meridian's informer and controller with client-go, controller-runtime and `@kubernetes/client-node`, against
 * kube-apiserver with etcd and against Meridian's API server. Results are written as they are measured.
 *
 * @returns the failures: clients that did not start or lost data, and with CI=true also missing dependencies
 */
export async function runControllerBench(options: ControllerBenchOptions): Promise<readonly string[]> {
  const { settings, smoke, resume } = options;
  const journal = await SampleJournal.open(options.journalFile, {
    settings: JSON.stringify({ ...settings, smoke, clients: options.clients }),
    resume,
  });
  const load = (loadavg()[0] ?? 0).toFixed(1);
  const skipped: string[] = [];
  const clients = await presentClients(options, skipped);
  const needsServers = options.sections.some((name) => name !== "controller-reconcile");
  const servers = needsServers ? await startServers(skipped) : [];
  try {
    const versions: Record<string, string> = {};
    for (const client of clients) versions[client.name] = await client.version();
    let done = false;
    const run = new ControllerRun({
      settings,
      journal,
      clients,
      servers,
      save: (name) =>
        writeSection(resultFiles(options), name, {
          command: options.command,
          measured: new Date().toISOString(),
          complete: done,
          conditions: `${settings.rounds} ${settings.rounds === 1 ? "round" : "rounds"} (${settings.largeRounds} for the larger sizes); initial load average ${load}`,
          versions,
          remarks: run.remarksOf(name),
          cases: reportedCases(journal.samples, { section: name, ...sections[name] }),
        }),
    });
    for (const reason of skipped) {
      if (process.env["CI"] === "true") run.fail(reason);
      else run.remark(reason);
    }
    await measure(run, options.sections);
    done = true;
    for (const name of options.sections) await run.save(name);
    return run.failures;
  } finally {
    for (const server of servers) await server[Symbol.asyncDispose]();
  }
}

async function measure(run: ControllerRun, wanted: readonly ControllerSectionName[]): Promise<void> {
  const isWanted = (name: ControllerSectionName): boolean => wanted.includes(name);
  const withSyncedClients = ["controller-catch-up", "controller-live", "controller-half-open"] as const;
  for (const server of withSyncedClients.some(isWanted) ? run.servers : []) {
    await using clients = await SyncedClients.start(run, server);
    if (isWanted("controller-catch-up")) await measureCatchUp(run, server, clients);
    if (isWanted("controller-live")) await measureLive(run, server, clients);
    // Detecting a dead connection depends only on the client, so one server is enough.
    if (isWanted("controller-half-open") && server === run.servers[0])
      await measureHalfOpen(run, server, clients);
  }
  // Runs after the other sections that use a server, because it adds objects.
  if (isWanted("controller-sync")) await measureSync(run);
  if (isWanted("controller-reconcile")) await measureReconcile(run);
}

async function presentClients(
  { clients: wanted }: ControllerBenchOptions,
  skipped: string[],
): Promise<readonly BenchClient[]> {
  const present: BenchClient[] = [];
  for (const client of benchClients.filter(({ name }) => wanted?.includes(name) ?? true)) {
    const skipReason = await client.skipReason();
    if (skipReason === undefined) present.push(client);
    else skipped.push(`${client.name}: skipped, ${skipReason}`);
  }
  return present;
}

async function startServers(skipped: string[]): Promise<readonly BenchServer[]> {
  const skipReason = await realControlPlaneAbsence();
  if (skipReason !== undefined) skipped.push(`kube-apiserver: skipped, ${skipReason}`);
  const real = skipReason === undefined ? [await KubeBenchServer.start()] : [];
  return [...real, await MeridianBenchServer.start()];
}

const resultFiles = ({
  resultFolder,
  machine,
}: ControllerBenchOptions): ResultFiles<ControllerSectionName> => ({
  resultFolder,
  machine,
  name: "controller",
  frame: frame(machine),
  order: controllerSectionNames,
  sectionOf: (name) => ({ ...sections[name], subject: "client" }),
});

const frame = (machine: string): ReportFrame => ({
  title: "Informer and controller benchmark",
  reading: [
    `Machine: ${machine}. For a summary, see [Performance](../../docs/performance.md#controller-library).`,
    "",
    "- Each table is one run against one server. Cells show the median (min–max) of the rounds; of two rounds, the lower value.",
    "- `/j` and `/p` are the ratios to client-go with JSON and with protobuf, and `/c` is the ratio to controller-runtime, in",
    "  the same run. To compare runs, use these ratios.",
    "- CPU is the user and system time of the client's process.",
    "- Objects are ConfigMaps with 1 KB of data, or about 1.5 KB of JSON with the metadata. All clients keep `managedFields`.",
    "- Meridian caches bytes and decodes on demand. With `decoding`, a handler reads every object.",
    "- With `stream`, the initial state comes from a streaming list (a watch).",
    "- Meridian and client-go request compressed lists by default. These objects compress about 20 to 1.",
  ],
});
