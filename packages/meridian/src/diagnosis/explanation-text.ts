import { isDeepStrictEqual } from "node:util";
import type { ExplainedPeer } from "@meridian/gslb";
import type { AnswerGroup } from "@meridian/gslb/diagnosis";
import { textTable } from "../cli/text-table.ts";
import { noSuchName } from "../playground/probe.ts";
import { decisionRows, inputRows, peerRows, type Row } from "./explanation-rows.ts";
import type { ClusterSection, HostReport } from "./host-report.ts";

/** The answer and its reason, then one block per group of clusters that agree, or with `verbose` per cluster. */
export function explanationText(
  { answer, reason, groups, clusters, problems = [] }: HostReport,
  { now, verbose }: { readonly now: number; readonly verbose: boolean },
): readonly string[] {
  const strategies = clusters.flatMap(({ explanation }) => explanation?.strategy ?? []);
  const agree = strategies.every((strategy) => isDeepStrictEqual(strategy, strategies[0]));
  const warnings = agree ? [] : ["warning: the strategy differs between clusters"];
  const blocks = verbose
    ? clusters.map((cluster) => block([cluster], clusterRows(cluster, now)))
    : collapsedBlocks(groups, clusters, now);
  const errors = problems
    .filter(({ severity }) => severity === "error")
    .flatMap(({ message, remedy }) => [`error: ${message}`, `  fix: ${remedy}`]);
  return [...errors, answer, ...(reason === "" ? [] : [reason]), ...warnings, ...blocks.flat()];
}

const shownHostsMax = 10;

/** An error message that lists the known hosts, if at least one cluster is reachable and none of those knows the host. */
export function unknownHostText({ host, knownHosts }: HostReport): string | undefined {
  if (knownHosts === undefined) return undefined;
  const rest = knownHosts.length > shownHostsMax ? ' and others, which "meridian hosts" lists' : "";
  const shown = knownHosts.slice(0, shownHostsMax).join(", ") + rest;
  const list = knownHosts.length === 0 ? "no Gslb has a host yet" : `known hosts: ${shown}`;
  return `host ${host} not found in any cluster; ${list}`;
}

function collapsedBlocks(
  groups: readonly AnswerGroup[],
  clusters: readonly ClusterSection[],
  now: number,
): readonly (readonly string[])[] {
  const membersOf = (group: AnswerGroup): readonly ClusterSection[] =>
    clusters.filter(({ geoTag = "" }) => group.clusters.includes(geoTag));
  const others = clusters.filter(
    ({ geoTag = "" }) => !groups.some((group) => group.clusters.includes(geoTag)),
  );
  const withoutHost = others.filter(({ unreachable }) => unreachable === undefined);
  const collapse = (members: readonly ClusterSection[], group?: AnswerGroup): readonly string[] =>
    block(
      members,
      mergeRows(members, (cluster) => clusterRows(sharedPart(cluster, group), now)),
    );
  return [
    ...groups.map((group) => collapse(membersOf(group), group)),
    ...(withoutHost.length === 0 ? [] : [collapse(withoutHost)]),
    ...others.filter((cluster) => !withoutHost.includes(cluster)).map((cluster) => collapse([cluster])),
  ];
}

/** Leaves out what differs between clusters that agree: the decision's time and wording, and healthy peer views. */
function sharedPart(cluster: ClusterSection, group: AnswerGroup | undefined): ClusterSection {
  const { explanation } = cluster;
  if (explanation === undefined) return cluster;
  const { decision, peers } = explanation;
  const neutral = decision && group && { decision: { ...decision, at: "", reasons: group.reasons } };
  return { ...cluster, explanation: { ...explanation, ...neutral, peers: peers.filter(needsAttention) } };
}

function needsAttention({ views, via, heartbeat }: ExplainedPeer): boolean {
  const isCurrent = views.every(({ state }) => state === "fresh" || state === "empty");
  return !isCurrent || via !== undefined || heartbeat?.state === "restarting" || heartbeat?.flapping === true;
}

function clusterRows(
  {
    explanation,
    unreachable,
    failed,
    stale,
    problem = "no Gslb has this host",
    warnings = [],
    answers,
  }: ClusterSection,
  now: number,
): readonly Row[] {
  const rows = answers.map(({ client, type, addresses, outcome, server, timedOut }): Row => {
    // `outcome` is part of the JSON output, so it keeps its wording.
    const text = outcome === noSuchName ? "NXDOMAIN" : outcome;
    const from = timedOut ? ` from ${server}` : "";
    return [
      client === undefined ? "answer" : `for ${client}`,
      `${type} ${addresses.join(" ") || text}${from}`,
    ];
  });
  if (stale !== undefined) rows.unshift(["stale", stale]);
  for (const warning of warnings) rows.push(["warning", warning]);
  if (unreachable !== undefined)
    return [...rows, failed ? ["failed", unreachable] : ["operator", `unreachable: ${unreachable}`]];
  if (explanation === undefined) return [...rows, ["problem", problem]];
  // Without a published decision, as with k8gb, the records are all that is known of the answer.
  if (explanation.decision === undefined)
    for (const { type, records } of explanation.dns)
      if (records.length > 0) rows.push(["records", `${type} ${records.join(" ")}`]);
  const peers = explanation.peers.flatMap((peer) => peerRows(peer, now));
  return [...rows, ...decisionRows(explanation, now), ...inputRows(explanation), ...peers];
}

/** Lists each distinct row once. A row that only some of the clusters have starts with their names. */
function mergeRows(
  clusters: readonly ClusterSection[],
  rowsOf: (cluster: ClusterSection) => readonly Row[],
): readonly Row[] {
  const labels = new Map<string, Map<string, Set<string>>>();
  for (const cluster of clusters) {
    for (const [label, text] of rowsOf(cluster)) {
      const texts = labels.get(label) ?? new Map<string, Set<string>>();
      labels.set(label, texts.set(text, (texts.get(text) ?? new Set<string>()).add(cluster.name)));
    }
  }
  return [...labels].flatMap(([label, texts]) => {
    // After such a row, one without names would read as its continuation.
    let isNamed = false;
    return [...texts].map(([text, names]): Row => {
      isNamed ||= names.size < clusters.length;
      return [label, isNamed ? `in ${[...names].join(", ")}: ${text}` : text];
    });
  });
}

function block(clusters: readonly ClusterSection[], rows: readonly Row[]): readonly string[] {
  const names = clusters.map(({ name }) => name).join(", ");
  const cells = rows.map(([label, text], at) => [label === rows[at - 1]?.[0] ? "" : label, text]);
  const noun = clusters.every(({ geoTag }) => geoTag === undefined) ? "context" : "cluster";
  return ["", `${noun}${clusters.length === 1 ? "" : "s"} ${names}`, ...textTable(cells, "  ")];
}
