import { readFleet, type ManifestPlan, type PlanManifest } from "@meridian/gslb";
import { checkManifests } from "@meridian/gslb/internal/commands";
import { silentLogger, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command, type Invocation } from "../cli/command.ts";
import { jsonLines } from "../cli/json-lines.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput } from "../cli/output-option.ts";
import type { Terminal } from "../cli/terminal.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import {
  destinationOptions,
  readDestination,
  withoutNamespace,
  type Destination,
} from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { problemExitCode } from "../diagnosis/exit-codes.ts";
import { checkReadable } from "../drain/dry-run.ts";
import { MeridianError } from "../meridian-error.ts";
import { isOutage, planReport, planText } from "./plan-text.ts";
import { readManifests } from "./read-manifests.ts";

const group = "Options that compare the manifests with clusters";

export const planCommand: Command = {
  ...commandSummaries.plan,
  usage: ["-f PATH [OPTIONS]"],
  details: [
    "Validates Gslbs and annotated Ingresses, without a cluster. With --context, --fleet, --kubeconfig or --data, it also " +
      "shows which hosts would appear, vanish or move, and which policies would differ between clusters. It changes nothing.",
  ],
  examples: [
    { description: "Validate a chart", command: "helm template shop ./chart | meridian plan -f -" },
    {
      description: "See what a folder would do to two clusters",
      command: "meridian plan -f apps/ --context eu --context us --prune",
    },
  ],
  exitCodes: {
    0: "The manifests are valid; hosts may appear or move",
    1: "A manifest has an error, or a file or cluster could not be read",
    [problemExitCode]:
      "A host would vanish or lose its last healthy cluster, or a policy would differ between clusters",
  },
  docs: ["docs/guards.md"],
  options: [
    {
      name: "filename",
      short: "f",
      value: "PATH",
      multiple: true,
      help: "A file, a folder with its subfolders, or - for standard input (required)",
    },
    {
      name: "namespace",
      short: "n",
      value: "NAME",
      help: "Namespace of objects that name none",
      default: "default",
    },
    outputOption,
    ...destinationOptions.flatMap(({ default: _default, ...option }) =>
      option.name === "namespace" ? [] : { ...option, group },
    ),
    {
      name: "apply-to",
      value: "GEOTAG",
      multiple: true,
      group,
      help: "Cluster that would get the manifests",
      default: "all",
    },
    {
      name: "prune",
      group,
      help: "Assume that other Gslbs and annotated Ingresses in the manifests' namespaces are deleted",
    },
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const output = readOutput(invocation, reader);
    const paths = invocation.text.get("filename") ?? [];
    if (paths.length === 0 || paths.includes(""))
      reader.problem("--filename is missing or empty; give a file, a folder, or - for standard input");
    const isOnline = ["context", "kubeconfig", "data"].some((name) => invocation.text.has(name));
    const destination = isOnline ? readDestination(withoutNamespace(invocation), reader) : undefined;
    if (!isOnline && (invocation.switches.has("prune") || invocation.text.has("apply-to")))
      reader.problem("--prune and --apply-to need clusters; add --context or --fleet");
    reader.finish();

    const { manifests, findings } = await readManifests(
      paths,
      lastText(invocation, "namespace") || "default",
    );
    // The usual cause is a failed command earlier in the pipeline.
    if (manifests.length + findings.length === 0)
      throw new MeridianError(
        "BadFile",
        `--filename ${paths.join(", ")}: no Kubernetes objects found; check the path, or the command that renders them`,
      );
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    const checked = checkManifests(manifests, runtime.clock.now());
    const plan =
      destination === undefined
        ? { clusters: [], findings: checked.findings, hosts: [], policyDifferences: [], warnings: [] }
        : await compare(manifests, { runtime, invocation, destination, terminal });
    const report = planReport(
      { ...plan, findings: [...findings, ...plan.findings] },
      checked.gslbs.size + checked.rejected,
    );
    for (const line of output === "json" ? jsonLines(report) : planText(report)) terminal.print(line);
    if (output === "text") for (const warning of report.warnings) terminal.printError(`warning: ${warning}`);
    if (!report.valid) return 1;
    return report.policyDifferences.length > 0 || report.hosts.some(isOutage) ? problemExitCode : 0;
  },
};

/** @throws MeridianError if a cluster that would get the manifests has no current data */
async function compare(
  manifests: readonly PlanManifest[],
  {
    runtime,
    invocation,
    destination,
    terminal,
  }: {
    readonly runtime: Runtime;
    readonly invocation: Invocation;
    readonly destination: Destination;
    readonly terminal: Terminal;
  },
): Promise<ManifestPlan> {
  await using opened = await openClusters(runtime, destination, terminal);
  const view = await readFleet(runtime, clusterSources(opened));
  checkReadable(view);
  const { clusters, unmatchedContexts = [] } = view.fleet();
  const given = [...clusters, ...unmatchedContexts].filter(({ state }) => state !== "unread");
  const reader = new OptionReader();
  const names = given.map(({ name }) => name);
  const applyTo = invocation.text
    .get("apply-to")
    ?.flatMap((text) => reader.oneOf(text, "apply-to", names) ?? []);
  reader.finish();
  const broken = given.find(({ name, state }) => state !== "reachable" && (applyTo?.includes(name) ?? true));
  if (broken !== undefined)
    throw new MeridianError(
      "RequestFailed",
      `cannot plan for ${broken.name}: ${broken.stateReason}; omit its context, or choose other clusters with --apply-to`,
    );
  return await view.plan({
    manifests,
    applyTo,
    prunedNamespaces: invocation.switches.has("prune") ? [...new Set(manifests.flatMap(namespaceOf))] : [],
  });
}

/** Other kinds may be cluster-scoped, and then have a namespace only because it is the default. */
const applicationKinds = new Set([
  "Gslb",
  "Ingress",
  "Service",
  "Deployment",
  "StatefulSet",
  "DaemonSet",
  "ConfigMap",
]);

function namespaceOf({ object: { kind, metadata } }: PlanManifest): readonly string[] {
  if (kind === "Namespace") return [metadata.name ?? ""];
  return applicationKinds.has(kind) ? [metadata.namespace ?? ""] : [];
}
