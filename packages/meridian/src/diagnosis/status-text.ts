import {
  percent,
  type Cluster,
  type Fleet,
  type FleetDelay,
  type FleetDrain,
  type Problem,
  type RemovedHosts,
} from "@meridian/gslb/diagnosis";
import { textTable } from "../cli/text-table.ts";
import { hostsText, sampleText } from "../drain/drain-text.ts";
import type { ServerStatus } from "../playground/server-status.ts";

/**
 * The playground's servers, the clusters, the problems, the drains and the failback delays. Scripts select a playground server by the first
 * column, so no other line starts with a bare geo tag.
 */
export function statusText(fleet: Fleet, servers: readonly ServerStatus[] | undefined): readonly string[] {
  const sections = [
    servers === undefined ? [] : serverLines(servers),
    [fleet.summary],
    clusterLines(fleet),
    fleet.problems.flatMap((problem) =>
      problem.partOf === undefined ? [...problemLines(problem), ...partLines(problem, fleet)] : [],
    ),
    drainLines(fleet.drains),
    delayLines(fleet.delays ?? []),
    removalLines(fleet.removed ?? []),
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : ["", ...lines])).slice(1);
}

/** Why a cluster is not current, and what to do about it. */
export function stateWithRemedy(
  { name, stateReason, state }: Pick<Cluster, "name" | "state" | "stateReason">,
  { problems }: Fleet,
): string {
  const { remedy } =
    problems.find((problem) => problem.cluster === name && stateReasons.has(problem.reason)) ?? {};
  return `${stateReason ?? state}${remedy === undefined ? "" : `. ${remedy}`}`;
}

const stateReasons: ReadonlySet<string> = new Set([
  "DuplicateGeoTag",
  "ClusterUnreadable",
  "ClusterStale",
  "OperatorDown",
]);

function serverLines(servers: readonly ServerStatus[]): readonly string[] {
  const rows = servers.map(({ name, pid, alive, dns, apiServer }) => [
    name,
    `${pid}${alive ? "" : " (exited)"}`,
    `${dns.at} ${dns.detail}`,
    apiServer === undefined ? "" : `${apiServer.at} ${apiServer.detail}`,
  ]);
  return textTable([["NAME", "PID", "DNS SERVER", "API SERVER"], ...rows], "");
}

function clusterLines(fleet: Fleet): readonly string[] {
  const rows = fleet.clusters.map((cluster) => {
    const { name, state, share, hosts, version = "-" } = cluster;
    const peers = fleet.links.filter(({ from }) => from === name);
    const reached = peers.filter((link) => link.state !== "down" && link.state !== "unknown");
    const isRead = state === "reachable" || state === "stale";
    return [
      `cluster/${name}`,
      cluster.duplicateOf === undefined ? state : "duplicate",
      cluster.duplicateOf === undefined ? percent(share) : "-",
      isRead ? `${hosts.healthy}/${hosts.declared}` : "-",
      state === "reachable" && peers.length > 0 ? `${reached.length}/${peers.length}` : "-",
      version,
      notesOf(cluster, fleet).join("; "),
    ];
  });
  for (const context of fleet.unmatchedContexts ?? []) {
    const note =
      context.state === "failed" ? (context.stateReason ?? "") : "no operator has reported its geo tag";
    rows.push([`context/${context.name}`, context.state, "-", "-", "-", "-", note]);
  }
  const hasNotes = rows.some((row) => row.at(-1) !== "");
  return textTable(
    [["CLUSTER", "STATE", "ANSWERS", "HEALTHY", "PEERS", "VERSION", hasNotes ? "NOTES" : ""], ...rows],
    "",
  );
}

function notesOf(cluster: Cluster, fleet: Fleet): readonly string[] {
  const { state, stateReason, drained, moving, flapping, detail, presumedContext } = cluster;
  const notes: string[] = [];
  if (drained !== undefined)
    notes.push(`${moving ?? "drained"}${drained === "all" ? "" : " for some hosts"}`);
  if (cluster.overBudgetGslbs !== undefined)
    notes.push(`Gslbs over the memory budget: ${cluster.overBudgetGslbs}`);
  if (flapping) notes.push("flapping");
  if (detail === "basic") notes.push("publishes no decisions: k8gb or an older version");
  if (state === "unread")
    notes.push(
      `known only from its peers; ${fleet.unmatchedContexts ? "a context below may lead to it" : "add its --context"}`,
    );
  else if (stateReason !== undefined) notes.push(stateReason);
  else if (presumedContext !== undefined)
    notes.push(`read through context ${presumedContext} (presumably this cluster)`);
  return notes;
}

function problemLines({
  severity,
  reason,
  message,
  remedy,
  hosts = [],
  hostCount = 0,
  since,
  mayBeOlder,
}: Problem): readonly string[] {
  return [
    `${severity}: ${message} (${reason})`,
    ...(hosts.length === 0 ? [] : [`  hosts: ${sampleText(hosts, hostCount)}`]),
    ...(since === undefined ? [] : [`  since: ${since}${mayBeOlder ? " or earlier" : ""}`]),
    `  fix: ${remedy}`,
  ];
}

/** The summary counts a cluster's outage as one problem, so its other symptoms are printed under it. */
function partLines({ reason, cluster }: Problem, { problems }: Fleet): readonly string[] {
  return problems
    .filter((part) => part.partOf === reason && part.cluster === cluster)
    .flatMap((part) => [`  also: ${part.message} (${part.reason})`, `    fix: ${part.remedy}`]);
}

function drainLines(drains: readonly FleetDrain[]): readonly string[] {
  const rows = drains.map(
    ({ cluster, hosts, until = "no expiry", source, reason = "", by, since, nameServer }) => [
      `drain/${cluster}`,
      `${hostsText(hosts)}${nameServer ? ", name server" : ""}`,
      until,
      source,
      since ?? "-",
      by ?? "-",
      reason,
    ],
  );
  const moves = drains.flatMap(({ cluster, hosts, move }) =>
    move === undefined
      ? []
      : [[`move/${cluster}`, hostsText(hosts), move.direction, `${move.percent}%`, move.endsAt ?? "-"]],
  );
  if (rows.length === 0) return [];
  return [
    ...textTable([["DRAIN", "HOSTS", "UNTIL", "STORED AS", "SINCE", "BY", "REASON"], ...rows], ""),
    ...(moves.length === 0
      ? []
      : [
          "",
          ...textTable([["GRADUAL MOVE", "HOSTS", "DIRECTION", "OF USUAL TRAFFIC", "ENDS"], ...moves], ""),
        ]),
  ];
}

function delayLines(delays: readonly FleetDelay[]): readonly string[] {
  if (delays.length === 0) return [];
  const rows = delays.map(({ cluster, hosts, hostCount, isManual, until = isManual ? "manual" : "-" }) => [
    `delay/${cluster}`,
    sampleText(hosts, hostCount),
    until,
  ]);
  return [
    ...textTable([["FAILBACK DELAY", "HOSTS", "UNTIL"], ...rows], ""),
    'To end a delay now, run "meridian failback HOST".',
  ];
}

function removalLines(removed: readonly RemovedHosts[]): readonly string[] {
  const rows = removed.slice(0, 10).map(({ at, hosts, hostCount }) => [at, sampleText(hosts, hostCount)]);
  return rows.length === 0 ? [] : ["Recently removed:", ...textTable(rows, "  ")];
}
