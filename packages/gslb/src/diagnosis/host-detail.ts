import { canonicalName } from "../decide/dns-name.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { HostDetail, HostInCluster } from "./fleet-model.ts";
import { answersFor } from "./host-answers.ts";
import { hostChain, publishedExplanation, type EndpointCounts } from "./host-chain.ts";
import { hostHeadline } from "./host-headline.ts";
import { hostRow } from "./host-row.ts";
import { gslbProblems, hostProblems, worstFirst } from "./problems.ts";

const knownHostsMax = 50;

/** The host that answers for a name: the name itself, or else the closest wildcard above it. */
export function matchingHost(name: string, isKnown: (host: string) => boolean): string {
  const labels = canonicalName(name).split(".");
  const candidates = labels.map((_, index) =>
    [...(index > 0 ? ["*"] : []), ...labels.slice(index)].join("."),
  );
  return candidates.find(isKnown) ?? canonicalName(name);
}

/** @param extra the endpoint counts by cluster, and all hosts of the fleet */
export function hostDetail(
  host: string,
  facts: readonly ClusterFacts[],
  extra: { readonly counts: ReadonlyMap<string, EndpointCounts>; readonly hosts: Iterable<string> },
): HostDetail {
  const row = hostRow(host, facts);
  const clusters = facts.map((cluster): HostInCluster => {
    const { name, state, stateReason } = cluster;
    const local = cluster.host(host);
    const explanation = local && publishedExplanation(local, cluster, extra.counts.get(name));
    const chain = explanation === undefined ? [] : hostChain(explanation);
    return {
      cluster: name,
      state,
      role: row?.roles[name] ?? "unknown",
      chain,
      ...omitUndefined({ stateReason, explanation }),
    };
  });
  const answers = answersFor(host, facts);
  const explanations = clusters.flatMap(({ cluster, explanation }) =>
    explanation && answers.some((answer) => answer.cluster.name === cluster)
      ? [{ cluster, explanation }]
      : [],
  );
  const common = { host, ...hostHeadline(host, explanations), clusters };
  if (row === undefined)
    return { ...common, problems: [], knownHosts: [...extra.hosts].sort().slice(0, knownHostsMax) };
  const faults = answers.flatMap(({ cluster, local }) =>
    gslbProblems(
      cluster,
      local.faults.filter(({ hosts }) => hosts.includes(host)),
    ),
  );
  return { ...common, row, problems: worstFirst([...hostProblems([row]), ...faults]) };
}
