import { join } from "node:path";
import { ClosingStack, untilAborted, type Runtime } from "@meridian/runtime";
import { tryParseJson } from "@meridian/runtime/internal";
import { nodeRuntime } from "@meridian/runtime/node";
import { storageOption } from "../../apiserver/storage-option.ts";
import { commandSummaries } from "../../cli/command-summaries.ts";
import type { Command, Invocation } from "../../cli/command.ts";
import type { Terminal } from "../../cli/terminal.ts";
import { FolderLock } from "../../data-folder/folder-lock.ts";
import { readTextIfPresent, replacePrivateFile } from "../../data-folder/private-file.ts";
import { pinoLogger } from "../../pino-logger.ts";
import { bringUp } from "../bring-up.ts";
import { chooseLayout } from "../choose-layout.ts";
import { examplesFolder, readExampleObjects, type ExampleObjects } from "../example-objects.ts";
import { clusterNames, type Addressing, type FleetLayout } from "../fleet-layout.ts";
import { Fleet } from "../fleet.ts";
import { clearLeftovers } from "../leftovers.ts";
import { dataOption } from "./data-option.ts";
import { parseUpOptions, type UpOptions } from "./up-options.ts";
import { upReport } from "./up-report.ts";

export const upCommand: Command = {
  ...commandSummaries.up,
  details: [
    "Each cluster is one process with a Kubernetes-compatible API server, the operator and its DNS server. A " +
      "parent DNS server delegates cloud.example.com to all clusters. The command applies the example manifests and " +
      "runs until Ctrl-C or SIGTERM. Objects persist between runs.",
    "When all servers are ready, it writes their addresses to fleet.json in the data folder. Some operator " +
      "settings, such as RECONCILE_REQUEUE_SECONDS, are taken from the environment.",
  ],
  examples: [
    { description: "Start the clusters eu, us and za", command: "meridian up" },
    {
      description: "Start five clusters whose objects are discarded on exit",
      command: "meridian up --clusters 5 --ephemeral --data /tmp/playground",
    },
    {
      description: "Try a cluster outage: leave killed clusters down",
      command: "meridian up --no-restart",
    },
  ],
  exitCodes: {
    0: "The playground was stopped",
    1: "The playground failed to start",
    130: "Interrupted during start-up",
  },
  docs: ["docs/quick-start.md", "docs/playground.md"],
  options: [
    {
      name: "clusters",
      value: "N",
      group: "Cluster options",
      help: `Number of clusters, named in this order: ${clusterNames.join(", ")}`,
      default: "3",
    },
    { name: "no-examples", group: "Cluster options", help: "Do not apply the example manifests" },
    {
      name: "no-restart",
      group: "Cluster options",
      help: 'Do not restart processes that exit; use "meridian start" to do so',
    },
    { ...dataOption, group: "Storage options" },
    storageOption,
    { name: "ephemeral", group: "Storage options", help: "Keep objects in memory only" },
    {
      name: "port",
      value: "PORT",
      group: "Network options",
      help: "Port of the DNS servers; 53 requires root",
      default: "5300",
    },
    {
      name: "single-address",
      group: "Network options",
      help: "Listen on 127.0.0.1 only, with a port for each server. Automatic if there are no other loopback addresses, as on macOS",
    },
    {
      name: "datapath",
      value: "MODE[,MODE]",
      group: "Network options",
      help: 'UDP datapath: auto, mmsg or dgram, as in "meridian dns". A list is assigned to the clusters in rotation',
      default: "dgram",
    },
    {
      name: "lab",
      value: "ADDR:PORT",
      group: "Console options",
      help: "Address of the console and the informer lab; beyond loopback, only the lab is served",
      default: "127.0.0.1:8090, or a free port",
    },
    { name: "no-lab", group: "Console options", help: "Do not serve the console and the informer lab" },
  ],
  async run(invocation: Invocation, terminal: Terminal): Promise<number> {
    const options = parseUpOptions(invocation);
    const closing = new ClosingStack();
    try {
      closing.use(await FolderLock.acquire(options.folder, "meridian up"));
      return await runFleet(terminal, { options, closing });
    } finally {
      await closing.close();
    }
  },
};

const layoutFileName = "layout.json";

async function runFleet(
  terminal: Terminal,
  { options, closing }: { readonly options: UpOptions; readonly closing: ClosingStack },
): Promise<number> {
  const log = pinoLogger({ format: "pretty", level: "error" });
  const runtime = nodeRuntime({ dataFolder: options.folder, log });
  await clearLeftovers(runtime.clock, options.folder);
  const examples = await readExamples(options, terminal);
  const layout = await findLayout(runtime, { options, closing, terminal });

  const fleet = await Fleet.prepare(runtime, {
    folder: options.folder,
    layout,
    storage: options.storage,
    datapaths: options.datapaths,
    restart: options.restart,
    environment: terminal.environment,
    progress: (line) => terminal.print(line),
    printError(line) {
      // A signal to the process group ends the children while the console is still closing.
      if (!terminal.stopping.aborted) terminal.printError(line);
    },
  });
  closing.defer(() => fleet.stop(terminal.forced));
  terminal.onReloadSignal(() => {
    for (const label of fleet.restartNow()) terminal.print(`starting ${label}`);
  });

  // Loaded lazily, so that the help does not load the console.
  const { startPlaygroundConsole } = await import("../../console/start-playground-console.ts");
  const served = await startPlaygroundConsole(runtime, {
    listen: options.lab,
    fleet,
    printError: (line) => terminal.printError(line),
  });
  if (served !== undefined) closing.use(served);
  if (served?.url !== undefined) terminal.print(`The console is at ${served.url}`);

  const count = layout.clusters.length;
  terminal.print(`Starting ${count} ${count === 1 ? "cluster" : "clusters"} in ${options.folder}`);
  const interrupted = untilAborted(terminal.stopping).then(() => "interrupted" as const);
  const started = bringUp(runtime, { fleet, terminal, examples, onServing: () => served?.startWatching() });
  if ((await Promise.race([started, interrupted])) === "interrupted") {
    started.catch(() => {}); // it fails because its processes are being stopped
    terminal.print("Interrupted during start-up; stopping");
    return 130;
  }
  await fleet.publish();
  served?.allowFaults();
  for (const line of await upReport(terminal, {
    fleet,
    served,
    folder: options.folder,
    examples: options.examples,
  })) {
    terminal.print(line);
  }
  await interrupted;
  terminal.print("Stopping");
  await closing.close();
  terminal.print("Stopped");
  return 0;
}

async function findLayout(
  runtime: Runtime,
  given: { readonly options: UpOptions; readonly closing: ClosingStack; readonly terminal: Terminal },
): Promise<FleetLayout> {
  const { options, closing, terminal } = given;
  const path = join(options.folder, layoutFileName);
  const previous = parseAddressing(await readTextIfPresent(path));
  const chosen = await chooseLayout(runtime.network, {
    clusterCount: options.clusterCount,
    singleAddress: options.singleAddress,
    dnsPort: options.dnsPort,
    previous,
  });
  closing.use(chosen.claim);
  for (const note of chosen.notes) terminal.printError(note);
  await replacePrivateFile(path, `${JSON.stringify(chosen.layout.addressing)}\n`);
  return chosen.layout;
}

/** Ignores a corrupt file, which only means that the previous addresses are not reused. */
function parseAddressing(text: string | undefined): Addressing | undefined {
  const value = tryParseJson(text ?? "") as Addressing | null | undefined;
  if (value?.kind === "own-addresses" && Number.isInteger(value.network)) return value;
  if (value?.kind === "single-address" && Number.isInteger(value.offset)) return value;
  return undefined;
}

async function readExamples(options: UpOptions, terminal: Terminal): Promise<ExampleObjects | undefined> {
  if (!options.examples) return undefined;
  const examples = await readExampleObjects(examplesFolder, clusterNames.slice(0, options.clusterCount));
  for (const { path, missing } of examples.skipped) {
    terminal.print(
      `Skipping examples/${path}: it refers to clusters that are not in this playground (${missing.join(", ")})`,
    );
  }
  return examples;
}
