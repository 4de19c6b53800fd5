import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command, OptionDefinition } from "../cli/command.ts";

const options: readonly OptionDefinition[] = [
  {
    name: "zones",
    value: "ZONES",
    variable: "MERIDIAN_WITNESS_ZONES",
    help: "The load-balanced zones, separated by commas (required)",
  },
  {
    name: "peers",
    value: "PEERS",
    variable: "MERIDIAN_PEERS",
    help: "The clusters' DNS servers, as geotag=address or geotag=address:port, separated by commas (required)",
  },
  {
    name: "key-file",
    value: "FILE",
    variable: "MERIDIAN_WITNESS_KEY_FILE",
    help: "The TSIG key file with the peer key (required)",
  },
  {
    name: "listen",
    value: "ADDR:PORT",
    multiple: true,
    default: ":5353",
    help: "Address on which the clusters query the witness, over UDP and TCP",
  },
  {
    name: "health-check-networks",
    value: "NETWORKS",
    variable: "MERIDIAN_HEALTH_CHECK_NETWORKS",
    help: "Networks in which the clusters' addresses may be probed; without any, the witness only relays",
  },
  {
    name: "health-check-concurrency",
    value: "COUNT",
    variable: "MERIDIAN_HEALTH_CHECK_CONCURRENCY",
    default: "32",
    help: "Maximum number of checks in progress",
  },
  {
    name: "health-check-allow",
    value: "OPTIONS",
    variable: "MERIDIAN_HEALTH_CHECK_ALLOW",
    help: "Options that checks may use: any of body and proxy-protocol",
  },
];

export const witnessCommand: Command = {
  ...commandSummaries.witness,
  server: true,
  usage: ["--zones ZONES --peers PEERS --key-file FILE [OPTIONS]"],
  details: [
    "Relays each cluster's targets to the clusters that cannot reach it, and probes their addresses from outside. It " +
      "needs no Kubernetes, answers no clients and stores nothing. List its address in MERIDIAN_WITNESSES in every cluster.",
    "It runs until Ctrl-C or SIGTERM. SIGHUP reloads the key file; if standard output is a terminal, send SIGUSR2 instead.",
  ],
  examples: [
    {
      description: "Relay between two clusters",
      command:
        "meridian witness --zones cloud.example.com --key-file peers.key \\\n  --peers eu=192.0.2.53,us=198.51.100.53",
    },
  ],
  exitCodes: { 0: "The witness was stopped", 1: "The key file is invalid, or the witness failed to start" },
  docs: ["docs/witness.md"],
  options,
  async run(invocation, terminal) {
    // Loaded lazily, so that the help does not load the DNS server.
    const { runWitness } = await import("./run-witness.ts");
    return runWitness(invocation, terminal, options);
  },
};
