import { parse } from "node:path";
import { DnsService, type DnsSettings } from "@meridian/dns/service";
import { messageOf, untilAborted, type Logger, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command } from "../cli/command.ts";
import type { Terminal } from "../cli/terminal.ts";
import { pinoLogger } from "../pino-logger.ts";
import { parseDnsOptions, servingOptions, zoneOptions, type ReadDnsSettings } from "./dns-options.ts";

export const dnsCommand: Command = {
  ...commandSummaries.dns,
  usage: ["--config FILE [OPTIONS]", "--zone-file FILE --listen ADDR:PORT [OPTIONS]"],
  details: [
    "Serves zones over UDP and TCP until Ctrl-C or SIGTERM. Zone transfers, dynamic updates, DNSSEC and TLS are " +
      "set up in the configuration file. Server options override the same settings in that file.",
    "SIGHUP reloads the configuration and the files that it names. If any is invalid, the server logs the error " +
      "and keeps the previous configuration. If standard output is a terminal, SIGHUP stops the server; send " +
      "SIGUSR2 instead.",
  ],
  examples: [
    {
      description: "Serve one zone file",
      command: "meridian dns --zone-file example.org.zone --listen 127.0.0.1:5300",
    },
    {
      description: "Serve the zones of a configuration file, and log queries to standard output",
      command: "meridian dns --config dns.yaml --query-log -",
    },
  ],
  exitCodes: { 0: "The server was stopped", 1: "A file is invalid, or the server failed to start" },
  docs: ["docs/dns-server.md"],
  options: [...zoneOptions, ...servingOptions],
  server: true,
  async run(invocation, terminal) {
    const runtime = dnsRuntime(terminal);
    const readSettings = parseDnsOptions(invocation, { listen: true, network: runtime.network });
    const settings = await readSettings();
    await using service = await started(runtime, settings, terminal.stopping);
    if (service === undefined) return 0;
    for (const line of service.summary) {
      // If the query log goes to standard output, write nothing else there.
      if (settings.queryLog?.path === "-") runtime.log.info("started", { what: line });
      else terminal.print(line);
    }
    terminal.onReloadSignal(() => void reload(service, { readSettings, log: runtime.log }));
    await untilAborted(terminal.stopping);
    return 0;
  },
};

/** A runtime whose disk is rooted at `/`, because the settings can refer to files anywhere. */
export function dnsRuntime(terminal: Terminal): Runtime {
  const log = pinoLogger({ format: terminal.interactive ? "pretty" : "json", level: "info" });
  return nodeRuntime({ dataFolder: parse(process.cwd()).root, log });
}

/** Returns `undefined` if the command is stopped during start-up. */
async function started(
  runtime: Runtime,
  settings: DnsSettings,
  stopping: AbortSignal,
): Promise<DnsService | undefined> {
  try {
    return await DnsService.start(runtime, settings, stopping);
  } catch (error) {
    if (stopping.aborted && error === stopping.reason) return undefined;
    throw error;
  }
}

async function reload(
  service: DnsService,
  { readSettings, log }: { readonly readSettings: ReadDnsSettings; readonly log: Logger },
): Promise<void> {
  try {
    const settings = await service.reload(await readSettings());
    if (settings.length > 0) log.warn("some changed settings require a restart", { settings });
    log.info("configuration reloaded");
  } catch (error) {
    for (const problem of messageOf(error).split("\n"))
      log.error("reload failed; keeping the previous configuration", { problem });
  }
}
