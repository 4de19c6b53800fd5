import type { Command } from "./command.ts";

/** Every command by its first word. */
const loaders: readonly (readonly [string, () => Promise<Command>])[] = [
  ["up", async () => (await import("../playground/commands/up.ts")).upCommand],
  ["status", async () => (await import("../diagnosis/status-command.ts")).statusCommand],
  ["explain", async () => (await import("../diagnosis/explain-command.ts")).explainCommand],
  ["demo", async () => (await import("../playground/commands/demo-failover.ts")).demoFailoverCommand],
  ["start", async () => (await import("../playground/commands/start.ts")).startCommand],
  ["down", async () => (await import("../playground/commands/down.ts")).downCommand],
  ["operator", async () => (await import("../operator/operator-command.ts")).operatorCommand],
  ["console", async () => (await import("../console/console-command.ts")).consoleCommand],
  ["doctor", async () => (await import("../doctor/doctor-command.ts")).doctorCommand],
  ["drain", async () => (await import("../drain/drain-commands.ts")).drainCommand],
  ["undrain", async () => (await import("../drain/drain-commands.ts")).undrainCommand],
  ["failback", async () => (await import("../failback/failback-command.ts")).failbackCommand],
  ["hosts", async () => (await import("../diagnosis/hosts-command.ts")).hostsCommand],
  ["history", async () => (await import("../diagnosis/history-command.ts")).historyCommand],
  ["plan", async () => (await import("../plan/plan-command.ts")).planCommand],
  ["end-grace", async () => (await import("../grace/end-grace-command.ts")).endGraceCommand],
  ["fleet", async () => (await import("../fleets/fleet-commands.ts")).fleetSaveCommand],
  ["fleet", async () => (await import("../fleets/fleet-commands.ts")).fleetListCommand],
  ["fleet", async () => (await import("../fleets/fleet-commands.ts")).fleetDeleteCommand],
  ["crds", async () => (await import("../operator/crds-command.ts")).crdsCommand],
  ["types", async () => (await import("../crds/types-command.ts")).typesCommand],
  // Subcommands come before their parent command, because the first match wins.
  ["dns", async () => (await import("../dns/check-command.ts")).dnsCheckCommand],
  ["dns", async () => (await import("../dns/keygen-command.ts")).dnsKeygenCommand],
  ["dns", async () => (await import("../dns/dns-command.ts")).dnsCommand],
  ["apiserver", async () => (await import("../apiserver/migrate-command.ts")).migrateCommand],
  ["apiserver", async () => (await import("../apiserver/apiserver-command.ts")).apiserverCommand],
  ["witness", async () => (await import("../witness/witness-command.ts")).witnessCommand],
  ["lab", async () => (await import("../lab/lab-command.ts")).labCommand],
  [
    "completion",
    async () => (await import("./completion-command.ts")).completionCommand(() => loadCommands(undefined)),
  ],
  ["cluster", async () => (await import("../playground/commands/child-commands.ts")).clusterCommand],
  ["parent", async () => (await import("../playground/commands/child-commands.ts")).parentCommand],
];

/** Loads the commands that begin with a word. If there are none, loads all, for the help or the error message. */
export function loadCommands(firstWord: string | undefined): Promise<Command[]> {
  const matching = loaders.filter(([word]) => word === firstWord);
  return Promise.all((matching.length > 0 ? matching : loaders).map(([, load]) => load()));
}
