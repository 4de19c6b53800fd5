import type { Command } from "../cli/command.ts";

/** Every command by its first word, in the order of the help. */
const loaders: readonly (readonly [string, () => Promise<Command>])[] = [
  ["up", async () => (await import("./up.ts")).upCommand],
  ["status", async () => (await import("./status.ts")).statusCommand],
  ["explain", async () => (await import("./explain.ts")).explainCommand],
  ["demo", async () => (await import("./demo-failover.ts")).demoFailoverCommand],
  ["start", async () => (await import("./start.ts")).startCommand],
  ["down", async () => (await import("./down.ts")).downCommand],
  ["operator", async () => (await import("./operator.ts")).operatorCommand],
  ["crds", async () => (await import("./crds.ts")).crdsCommand],
  // Subcommands come before their parent command, because the first match wins.
  ["dns", async () => (await import("./dns-check.ts")).dnsCheckCommand],
  ["dns", async () => (await import("./dns-keygen.ts")).dnsKeygenCommand],
  ["dns", async () => (await import("./dns.ts")).dnsCommand],
  ["apiserver", async () => (await import("./apiserver.ts")).apiserverCommand],
  ["lab", async () => (await import("./lab.ts")).labCommand],
  ["cluster", async () => (await import("./cluster.ts")).clusterCommand],
  ["parent", async () => (await import("./cluster.ts")).parentCommand],
];

/** Loads the commands that begin with a word. If there are none, loads all, for the help or the error message. */
export function loadCommands(firstWord: string | undefined): Promise<Command[]> {
  const matching = loaders.filter(([word]) => word === firstWord);
  return Promise.all((matching.length > 0 ? matching : loaders).map(([, load]) => load()));
}
