import { formatTime } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput, reported } from "../cli/output-option.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { drain, knownCluster, undrain, type DrainSession } from "./drain-actions.ts";
import { guardDrain, viewOrReason } from "./drain-guard.ts";
import { expiryOf, readDuration, readScope } from "./drain-options.ts";
import { isActive, storedDrains } from "./drain-store.ts";
import { dryRun } from "./dry-run.ts";
import { actOnDrains } from "./open-drain-fleet.ts";

const dryRunOption = { name: "dry-run", help: "Show which hosts would move, and change nothing" };

export const drainCommand: Command = {
  ...commandSummaries.drain,
  details: [
    "Removes the cluster with the geo tag CLUSTER from every cluster's answers, except where that would leave a host " +
      "without A or AAAA records. k8gb peers ignore it. The drain is stored as a ConfigMap in the operator's namespace. Draining again replaces its expiry " +
      "and reason. Storing it in another cluster than CLUSTER requires the peer key.",
    "It first prints the warnings of a dry run. If a host would be left with only drained or unhealthy clusters, it " +
      "asks for confirmation on a terminal. In a script it goes on, unless --strict is given.",
    destinationText,
  ],
  examples: [
    { description: "Drain eu in the playground for half an hour", command: "meridian drain eu --for 30m" },
    { description: "See which hosts would move", command: "meridian drain eu --dry-run" },
    {
      description: "Drain one host in a real cluster",
      command:
        "meridian drain eu --context prod-eu --for 2h \\\n  --host app.cloud.example.com --reason maintenance",
    },
  ],
  exitCodes: {
    0: "The drain is stored, or the dry run succeeded",
    1: "The drain could not be stored, would have no effect, or was refused",
  },
  docs: ["docs/drain.md"],
  options: [
    {
      name: "for",
      value: "DURATION",
      help: "How long the drain lasts, such as 30m, 1h30m or 2d",
      default: "until undrained",
    },
    { name: "host", value: "HOST", multiple: true, help: "Host to drain", default: "all hosts" },
    { name: "reason", value: "TEXT", help: "Note to store with the drain" },
    { name: "strict", help: "Refuse if a host would be left with only drained or unhealthy clusters" },
    { name: "yes", short: "y", help: "Do not ask for confirmation on a terminal" },
    dryRunOption,
    outputOption,
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const scope = readScope(invocation, reader);
    const durationMs = readDuration(invocation, reader);
    const output = readOutput(invocation, reader);
    const destination = readDestination(invocation, reader);
    reader.finish();
    const change = { action: "drain", ...scope } as const;
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    const guard = {
      cluster: scope.cluster,
      isStrict: invocation.switches.has("strict"),
      confirm: invocation.switches.has("yes") ? undefined : terminal.confirm,
    };
    if (invocation.switches.has(dryRunOption.name)) {
      const preview = await reported(output, terminal, (out) =>
        dryRun(change, { runtime, opened, terminal: out }),
      );
      await guardDrain(preview, { ...guard, printError() {}, confirm: undefined });
      return 0;
    }
    const reading = viewOrReason(runtime, opened, guard);
    await reported(output, terminal, (out) =>
      actOnDrains(runtime.clock, opened, async (fleet) => {
        const cluster = knownCluster(scope.cluster, fleet);
        const view = await reading;
        const stored = storedDrains(fleet).flatMap((each) =>
          isActive(each, runtime.clock.now()) ? each.spec : [],
        );
        const preview = typeof view === "string" ? view : view.preview({ ...change, stored });
        const distinct = withoutRepeats(out);
        await guardDrain(preview, { ...guard, printError: distinct.printError });
        const now = runtime.clock.now();
        const until = expiryOf(durationMs, now);
        await drain(
          { ...scope, until, reason: lastText(invocation, "reason") },
          { fleet, terminal: distinct, now },
        );
        const details = {
          until: until && formatTime(until),
          preview: typeof preview === "string" ? undefined : preview,
        };
        return { done: true, ...scope, cluster, ...details };
      }),
    );
    return 0;
  },
};

/** The preview and the drain itself find some of the same warnings. */
function withoutRepeats(terminal: DrainSession["terminal"]): DrainSession["terminal"] {
  const printed = new Set<string>();
  return {
    print: (line) => terminal.print(line),
    printError(line) {
      if (!printed.has(line)) terminal.printError(line);
      printed.add(line);
    },
  };
}

export const undrainCommand: Command = {
  ...commandSummaries.undrain,
  details: [
    "Deletes the drains of the cluster with the geo tag CLUSTER, or removes the given hosts from them. It " +
      "searches every cluster that it connects to, and names any other cluster that stores such a drain.",
    destinationText,
  ],
  examples: [
    { description: "End every drain of eu in the playground", command: "meridian undrain eu" },
    {
      description: "End the drain of one host in a real cluster",
      command: "meridian undrain eu --context prod-eu --host app.cloud.example.com",
    },
  ],
  exitCodes: {
    0: "The cluster is not drained, or the dry run succeeded",
    1: "A drain remains, or a request failed",
  },
  docs: ["docs/drain.md"],
  options: [
    { name: "host", value: "HOST", multiple: true, help: "Host to undrain", default: "all hosts" },
    dryRunOption,
    outputOption,
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const scope = readScope(invocation, reader);
    const output = readOutput(invocation, reader);
    const destination = readDestination(invocation, reader);
    reader.finish();
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    if (invocation.switches.has(dryRunOption.name)) {
      await reported(output, terminal, (out) =>
        dryRun({ action: "undrain", ...scope }, { runtime, opened, terminal: out }),
      );
      return 0;
    }
    const { done } = await reported(output, terminal, (out) =>
      actOnDrains(runtime.clock, opened, async (fleet) => ({
        done: await undrain(scope, { fleet, terminal: out, now: runtime.clock.now() }),
        ...scope,
      })),
    );
    return done ? 0 : 1;
  },
};
