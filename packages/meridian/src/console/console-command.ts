import { untilAborted } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { parseEndpoint } from "../cli/endpoint-option.ts";
import { OptionReader } from "../cli/option-values.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { pinoLogger } from "../pino-logger.ts";
import { isLoopback } from "./loopback.ts";

/** A new port for each run, so that no earlier local server can have left a service worker on the origin. */
const listenDefault = "127.0.0.1:0";

export const consoleCommand: Command = {
  ...commandSummaries.console,
  details: [
    "Serves the console on loopback and prints its URL. It reads and drains the clusters with your credentials, so " +
      "the URL contains a token that is new for each run; do not share it. Runs until Ctrl-C or SIGTERM.",
    `${destinationText} "meridian up" already serves the playground's console, which can also inject faults.`,
  ],
  examples: [
    { description: "Watch two real clusters", command: "meridian console --context eu --context us" },
    {
      description: "Use a fixed port, for an SSH tunnel",
      command: "meridian console --context eu --listen 127.0.0.1:8091",
    },
  ],
  exitCodes: {
    0: "The console was stopped",
    1: "The kubeconfig is invalid, the port is in use, or no playground is running",
  },
  docs: ["docs/console.md"],
  options: [
    {
      name: "listen",
      value: "ADDR:PORT",
      help: "Loopback address to listen on; port 0 picks a free port",
      default: listenDefault,
    },
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const text = lastText(invocation, "listen") ?? listenDefault;
    const listen = parseEndpoint(text, reader);
    if (listen !== undefined && !isLoopback(listen))
      reader.problem(
        `--listen ${text}: must be a loopback address, because the console acts with your credentials over plain HTTP; to use it from another machine, forward its port with "ssh -L"`,
      );
    const destination = readDestination(invocation, reader);
    reader.finish();
    if (listen === undefined) return 2; // unreachable: `finish` has thrown
    const { serveConsole } = await import("./serve-console.ts");
    const log = pinoLogger({ format: terminal.interactive ? "pretty" : "json", level: "error" });
    const runtime = nodeRuntime({ dataFolder: ".", log });
    await using opened = await openClusters(runtime, destination, terminal);
    const token = Buffer.from(runtime.random.bytes(24)).toString("base64url");
    await using served = await serveConsole(runtime, { listen, opened, token });
    served.startWatching();
    terminal.print(`The console is at ${served.url}`);
    await untilAborted(terminal.stopping);
    return 0;
  },
};
