import type { Logger } from "@meridian/runtime";
import type { Command } from "../cli/command.ts";
import { DnsService } from "../dns/dns-service.ts";
import { dnsRuntime } from "./dns.ts";
import { parseDnsOptions, zoneOptions } from "./dns-options.ts";

/** `meridian dns check`: whether a start or a reload would succeed. */
export const dnsCheckCommand: Command = {
  words: ["dns", "check"],
  positionals: [],
  summary: "check a configuration and its zones, keys, geo files and certificates without serving",
  details: [
    "Prints each zone, or each error with its file and line. Warnings go to standard error and leave the exit code at 0. Journals are read, never written.",
  ],
  options: zoneOptions,
  async run(invocation, terminal) {
    const runtime = dnsRuntime(terminal);
    const readSettings = parseDnsOptions(invocation, { listen: false, network: runtime.network });
    // A warning without fields is a finding in a file, and is printed like an error.
    const log: Logger = {
      ...runtime.log,
      warn: (message, fields) =>
        fields === undefined ? terminal.complain(`warning: ${message}`) : runtime.log.warn(message, fields),
    };
    for (const line of await DnsService.check({ ...runtime, log }, await readSettings()))
      terminal.print(line);
    return 0;
  },
};
