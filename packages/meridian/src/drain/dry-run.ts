import { drainConfigMap, localDrains, readFleet, type Diagnosis } from "@meridian/gslb";
import { percent, type DrainChange, type DrainPreview } from "@meridian/gslb/diagnosis";
import { parseChoice, type Runtime } from "@meridian/runtime";
import type { Terminal } from "../cli/terminal.ts";
import { textTable } from "../cli/text-table.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { MeridianError } from "../meridian-error.ts";
import { checkNameServerDrain } from "./drain-name-server.ts";

/** The hosts listed per outcome. */
const hostsMax = 20;

/** Prints what a drain or an undrain would do. It only reads, so it needs no permission to store a drain. */
export async function dryRun(
  {
    nameServer,
    isStrict,
    ...change
  }: DrainChange & { readonly nameServer?: boolean; readonly isStrict?: boolean },
  {
    runtime,
    opened,
    terminal,
  }: {
    readonly runtime: Runtime;
    readonly opened: OpenedClusters;
    readonly terminal: Pick<Terminal, "print" | "printError">;
  },
): Promise<DrainPreview> {
  const view = await readFleet(runtime, clusterSources(opened));
  const traffic = checkedPreview(view, change, runtime.clock.now());
  const { lines = [], warnings = [] } =
    nameServer === true ? checkNameServerDrain(change.cluster, view.clusters(), { isStrict }) : {};
  const summary = [traffic.summary, ...lines].join(" ");
  const preview = { ...traffic, summary, warnings: [...traffic.warnings, ...warnings] };
  const hasNoHost = change.hosts !== undefined && preview.moves.length + preview.stays.length === 0;
  if (!hasNoHost) for (const line of previewLines(preview)) terminal.print(line);
  for (const warning of preview.warnings) terminal.printError(`warning: ${warning}`);
  if (hasNoHost)
    throw new MeridianError(
      "RequestFailed",
      "nothing to preview; check the spelling of --host, and name a wildcard host as *.DOMAIN",
    );
  return preview;
}

/** @throws MeridianError if no cluster could be read, or if the command itself would refuse the change */
export function checkedPreview(view: Diagnosis, change: DrainChange, now: number): DrainPreview {
  checkReadable(view);
  const read = view.clusters();
  const names = view.fleet().clusters.map(({ name }) => name);
  const cluster = parseChoice(change.cluster, names);
  if (cluster === undefined)
    throw new MeridianError("Usage", `CLUSTER ${change.cluster}: must be one of ${names.join(", ")}`);
  const { state, namespace = "" } = read.find(({ name }) => name === cluster) ?? read[0] ?? {};
  if (change.action === "drain" && state !== undefined) {
    const [local] = localDrains([drainConfigMap({ cluster }, namespace)], { ...state, now });
    if (local?.state === "refused")
      throw new MeridianError("RequestFailed", `the drain would have no effect: ${local.problem}`);
  }
  return view.preview(change);
}

/** @throws MeridianError if no cluster could be read */
export function checkReadable(view: Diagnosis): void {
  const { clusters, problems } = view.fleet();
  if (clusters.some(({ state }) => state === "reachable" || state === "stale")) return;
  throw new MeridianError(
    "RequestFailed",
    problems.map(({ message, remedy }) => `${message}. ${remedy}`).join(" ") ||
      "no cluster has been read yet",
  );
}

export function previewLines(preview: DrainPreview): readonly string[] {
  const rows = preview.shares.map(({ cluster, before, after }) => [cluster, percent(before), percent(after)]);
  return [
    `${preview.summary} This is a dry run, so nothing was changed.`,
    ...outcomeLines(preview),
    ...(rows.length === 0 ? [] : ["", ...textTable([["CLUSTER", "SHARE NOW", "SHARE AFTER"], ...rows], "")]),
  ];
}

/** A section for each group of hosts that move or stay. */
export function outcomeLines({ moves, stays }: DrainPreview): readonly string[] {
  const section = (title: string, hosts: readonly string[]): readonly string[] => [
    "",
    `${title}:`,
    ...hosts.slice(0, hostsMax).map((host) => `  ${host}`),
    ...(hosts.length > hostsMax ? [`  and ${hosts.length - hostsMax} more`] : []),
  ];
  return [
    ...moves.flatMap(({ from, to, note, hosts }) =>
      section(`From ${from.join(", ")} to ${to.join(", ")}${note === undefined ? "" : ` (${note})`}`, hosts),
    ),
    ...stays.flatMap(({ reason, text, hosts }) =>
      section(`${reason === "Unknown" ? "Unknown" : "Not moved"} (${text})`, hosts),
    ),
  ];
}
