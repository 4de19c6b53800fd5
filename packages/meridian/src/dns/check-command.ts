import { DnsService } from "@meridian/dns/service";
import type { Logger } from "@meridian/runtime";
import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput, reported } from "../cli/output-option.ts";
import { dnsRuntime } from "./dns-command.ts";
import { parseDnsOptions, zoneOptions } from "./dns-options.ts";

export const dnsCheckCommand: Command = {
  ...commandSummaries["dns check"],
  usage: ["--config FILE", "--zone-file FILE [--origin NAME]"],
  details: [
    'Loads the zones, keys, certificates and geo files without serving them. Prints "OK" for each zone, or each ' +
      "error with its file and line. Warnings go to standard error. Update journals are read but never modified.",
  ],
  examples: [
    { description: "Check a configuration before a reload", command: "meridian dns check --config dns.yaml" },
    {
      description: "Check a zone file that has no $ORIGIN",
      command: "meridian dns check --zone-file example.org.zone --origin example.org",
    },
  ],
  exitCodes: { 0: "No errors; there may be warnings", 1: "A file is invalid or unreadable" },
  docs: ["docs/dns-server.md"],
  options: [...zoneOptions, outputOption],
  async run(invocation, terminal) {
    const runtime = dnsRuntime(terminal);
    const readSettings = parseDnsOptions(invocation, { listen: false, network: runtime.network });
    const reader = new OptionReader();
    const output = readOutput(invocation, reader);
    reader.finish();
    await reported(output, terminal, async (out) => {
      // A warning without fields is a finding in a file, and is printed like an error.
      const log: Logger = {
        ...runtime.log,
        warn: (message, fields) =>
          fields === undefined ? out.printError(`warning: ${message}`) : runtime.log.warn(message, fields),
      };
      for (const line of await DnsService.check({ ...runtime, log }, await readSettings())) out.print(line);
      return {};
    });
    return 0;
  },
};
