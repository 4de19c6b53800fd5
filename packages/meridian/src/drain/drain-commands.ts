import { parseNameServerDrain } from "@meridian/gslb/internal/commands";
import { formatTime } from "@meridian/kube";
import { silentLogger, type Clock } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput, reported } from "../cli/output-option.ts";
import type { Terminal } from "../cli/terminal.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters, type OpenedClusters } from "../clusters/open-clusters.ts";
import { drain, knownCluster, undrain, type DrainSession } from "./drain-actions.ts";
import { guardDrain, viewOrReason } from "./drain-guard.ts";
import { expiryOf, readDuration, readScope } from "./drain-options.ts";
import { drainsInForce, overlapping, storedDrains } from "./drain-store.ts";
import { waitForMove, type StoredChange } from "./drain-wait.ts";
import { dryRun } from "./dry-run.ts";
import { actOnDrains } from "./open-drain-fleet.ts";

const dryRunOption = { name: "dry-run", help: "Show which hosts would move, and change nothing" };
const moveOptions = [
  {
    name: "over",
    value: "DURATION",
    help: "Move the traffic in steps over this time, such as 10m",
    default: "at once",
  },
  { name: "wait", help: "Show progress, and return when the traffic has moved and the TTL has passed" },
];

export const drainCommand: Command = {
  ...commandSummaries.drain,
  details: [
    "Removes the cluster with the geo tag CLUSTER from every cluster's answers, except where that would leave a host " +
      "without A or AAAA records. k8gb peers ignore it. The drain is stored as a ConfigMap in the operator's namespace. Draining again replaces its expiry " +
      "and reason. Storing it in another cluster than CLUSTER requires the peer key.",
    "It first prints the warnings of a dry run. If a host would be left with only drained or unhealthy clusters, it " +
      "asks for confirmation on a terminal. In a script it goes on, unless --strict is given.",
    "--name-server is refused unless another delegated name server answers and is not drained. With --strict, it is " +
      "also refused if the cluster has no DNS provider to remove the record.",
    destinationText,
  ],
  examples: [
    { description: "Drain eu in the playground for half an hour", command: "meridian drain eu --for 30m" },
    {
      description: "Drain eu in steps, and wait until that is complete",
      command: "meridian drain eu --over 10m --wait",
    },
    { description: "See which hosts would move", command: "meridian drain eu --dry-run" },
    {
      description: "Drain one host in a real cluster",
      command:
        "meridian drain eu --context prod-eu --for 2h \\\n  --host app.cloud.example.com --reason maintenance",
    },
  ],
  exitCodes: {
    0: "The drain is stored, or the dry run succeeded",
    1: "The drain could not be stored, would have no effect, or was refused; or --wait failed or was interrupted",
  },
  docs: ["docs/drain.md"],
  options: [
    {
      name: "for",
      value: "DURATION",
      help: "How long the drain lasts, such as 30m, 1h30m or 2d",
      default: "until undrained",
    },
    ...moveOptions,
    { name: "host", value: "HOST", multiple: true, help: "Host to drain", default: "all hosts" },
    {
      name: "name-server",
      help: "Also remove the cluster's NS record, so that resolvers stop querying its DNS server",
    },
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
    const overMs = reader.duration(invocation, "over");
    if (overMs !== undefined && durationMs !== undefined && durationMs <= overMs)
      reader.problem(
        "--for counts from now, so the drain would expire before it is complete; make --for longer than --over",
      );
    const nameServer = invocation.switches.has("name-server");
    if (nameServer && scope.hosts !== undefined)
      reader.problem(
        "--name-server and --host are both given, but a name server serves all hosts; omit one of them",
      );
    const output = readOutput(invocation, reader);
    const destination = readDestination(invocation, reader);
    reader.finish();
    const change = { action: "drain", ...scope, overMs, nameServer } as const;
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    const guard = {
      cluster: scope.cluster,
      isStrict: invocation.switches.has("strict"),
      confirm: invocation.switches.has("yes") ? undefined : terminal.confirm,
    };
    if (invocation.switches.has(dryRunOption.name)) {
      const preview = await reported(output, terminal, (out) =>
        dryRun({ ...change, isStrict: guard.isStrict }, { runtime, opened, terminal: out }),
      );
      await guardDrain(preview, { ...guard, printError() {}, confirm: undefined });
      return 0;
    }
    const reading = viewOrReason(runtime, opened, guard);
    const { done } = await reported(output, terminal, (out) =>
      actOnDrains(runtime.clock, opened, async (fleet) => {
        const cluster = knownCluster(scope.cluster, fleet);
        const view = await reading;
        const stored = drainsInForce(fleet, runtime.clock.now()).map(({ spec }) => spec);
        const preview = typeof view === "string" ? view : view.preview({ ...change, stored });
        const distinct = withoutRepeats(out);
        await guardDrain(preview, { ...guard, printError: distinct.printError });
        const now = runtime.clock.now();
        const until = expiryOf(durationMs, now);
        const written = await drain(
          {
            ...scope,
            until,
            overMs,
            nameServer,
            isStrict: guard.isStrict,
            reason: lastText(invocation, "reason"),
          },
          { fleet, terminal: distinct, now },
        );
        const details = {
          until: until && formatTime(until),
          nameServer: nameServer || undefined,
          preview: typeof preview === "string" ? undefined : preview,
        };
        const isDone =
          !invocation.switches.has("wait") ||
          (await wait(
            { ...change, cluster, written },
            { clock: runtime.clock, opened, output, terminal, out },
          ));
        return { done: isDone, ...scope, cluster, ...details, overSeconds: overMs && overMs / 1000 };
      }),
    );
    return done ? 0 : 1;
  },
};

/** With JSON output, progress goes to standard error, because the result is printed only at the end. */
function wait(
  change: StoredChange,
  {
    clock,
    opened,
    output,
    terminal,
    out,
  }: {
    readonly clock: Clock;
    readonly opened: OpenedClusters;
    readonly output: "text" | "json";
    readonly terminal: Terminal;
    readonly out: DrainSession["terminal"];
  },
): Promise<boolean> {
  return waitForMove(change, {
    clock,
    read: () => actOnDrains(clock, opened, (fleet) => Promise.resolve(fleet)),
    progress: (line) => (output === "json" ? terminal.printError(line) : terminal.print(line)),
    printError: (line) => out.printError(line),
    signal: terminal.stopping,
  });
}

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
    "With --over, the drains are not deleted, but expire at the end of the move.",
    destinationText,
  ],
  examples: [
    { description: "End every drain of eu in the playground", command: "meridian undrain eu" },
    { description: "Give eu its traffic back in steps", command: "meridian undrain eu --over 10m" },
    {
      description: "End the drain of one host in a real cluster",
      command: "meridian undrain eu --context prod-eu --host app.cloud.example.com",
    },
  ],
  exitCodes: {
    0: "The cluster is not drained, its gradual undrain has started, or the dry run succeeded",
    1: "A drain remains, a request failed, or --wait failed or was interrupted",
  },
  docs: ["docs/drain.md"],
  options: [
    ...moveOptions,
    { name: "host", value: "HOST", multiple: true, help: "Host to undrain", default: "all hosts" },
    dryRunOption,
    outputOption,
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const scope = readScope(invocation, reader);
    const overMs = reader.duration(invocation, "over");
    const change = { action: "undrain", ...scope, overMs } as const;
    const output = readOutput(invocation, reader);
    const destination = readDestination(invocation, reader);
    reader.finish();
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    if (invocation.switches.has(dryRunOption.name)) {
      await reported(output, terminal, (out) => dryRun(change, { runtime, opened, terminal: out }));
      return 0;
    }
    const { done } = await reported(output, terminal, (out) =>
      actOnDrains(runtime.clock, opened, async (fleet) => {
        const { clock } = runtime;
        const { done: isStored, written } = await undrain(
          { ...scope, overMs },
          { fleet, terminal: out, now: clock.now() },
        );
        const nameServer =
          scope.hosts === undefined &&
          overlapping(storedDrains(fleet), scope, clock.now()).some(
            ({ object }) => parseNameServerDrain(object).isRequested,
          );
        const waits = isStored && invocation.switches.has("wait");
        return {
          done: waits
            ? await wait({ ...change, nameServer, written }, { clock, opened, output, terminal, out })
            : isStored,
          ...scope,
          overSeconds: overMs && overMs / 1000,
        };
      }),
    );
    return done ? 0 : 1;
  },
};
