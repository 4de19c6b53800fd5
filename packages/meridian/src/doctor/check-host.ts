import { groupBy } from "@meridian/gslb/diagnosis";
import { dataOf } from "../playground/probe.ts";
import {
  addressesOf,
  answersDiffer,
  failureOf,
  policiesOf,
  splitServers,
  variesByQuery,
  type HostProbe,
  type HostResponses,
} from "./host-answers.ts";
import { responseText, serverLabel } from "./name-server.ts";
import { error, passed, skipped, warning, type Result } from "./results.ts";

/** k8gb's default polling interval, plus time for the reconcile. */
const k8gbPropagationMs = 40_000;
const shownAddressesMax = 16;

/** The checks `hosts` and `answers`: whether a host has addresses, and the same ones at every name server. */
export function checkHost(probe: HostProbe): readonly Result[] {
  const { host, responses } = probe;
  const failures = responses.flatMap(({ server, answer, otherAnswers = [] }) => {
    const failure =
      failureOf(answer) ?? otherAnswers.map(failureOf).find((each) => each?.state === "refused");
    if (failure === undefined) return [];
    return error("answers", {
      object: host,
      message: `${serverLabel(server)} serves the zone, but the query for the host failed (${responseText(failure)})`,
      remedy: "Check the log of that cluster's DNS Pods, and the network path for packet loss.",
    });
  });
  const answered = responses.filter(({ answer }) => failureOf(answer) === undefined);
  if (answered.length === 0)
    return [
      ...failures,
      ...skipped(["hosts", "answers"], "no name server can answer for it", { object: host }),
    ];
  return [...failures, checkHealth(host, answered), ...checkAgreement({ ...probe, responses: answered })];
}

function checkHealth(host: string, responses: readonly HostResponses[]): Result {
  const remedy =
    "Check the Pods' readiness and the Gslb's status in each cluster, or run meridian explain with the host and each --context.";
  const isDeclared = policiesOf(responses).length > 0;
  const hasSetting = (key: string): boolean =>
    policiesOf(responses).some((policy) => policy.includes(`"${key}=`));
  const [alias] = responses.flatMap(({ answer }) => dataOf(answer.A, "CNAME"));
  if (alias !== undefined && hasSetting("fallback-name"))
    return warning("hosts", {
      object: host,
      message: `no cluster is healthy, so it is an alias of ${alias}`,
      remedy,
    });
  if (responses.some(({ answer }) => addressesOf(answer).length > 0)) {
    // With `meridian/when-all-down`, an answer does not prove that a cluster is healthy.
    const isDown = responses.every(
      ({ localTargets }) => failureOf(localTargets) === undefined && addressesOf(localTargets).length === 0,
    );
    if (!hasSetting("all-down") || !isDown) return passed("hosts");
    const message =
      "none of the queried clusters is healthy, so the answer may come from meridian/when-all-down";
    return warning("hosts", { object: host, message, remedy });
  }
  if (hasSetting("internal"))
    return warning("hosts", {
      object: host,
      message: "has no public addresses; its answers for internal clients were not checked",
      remedy,
    });
  const exists =
    isDeclared || responses.some(({ answer: { A } }) => A.state === "answered" && A.outcome !== "nxdomain");
  if (exists)
    return error("hosts", {
      object: host,
      message: "has no addresses: no cluster has a ready endpoint and an address for it",
      remedy,
    });
  // k8gb also returns NXDOMAIN for a host without healthy targets.
  const isAmbiguous = responses.some(({ server }) => server.isK8gb);
  return error("hosts", {
    object: host,
    message: `does not exist (NXDOMAIN): no Gslb provides it${isAmbiguous ? ", or no cluster has a ready endpoint" : ""}`,
    remedy: `Check the spelling, the Gslb and the hosts of the object that it refers to${isAmbiguous ? ", and the Pods' readiness" : ""}.`,
  });
}

function checkAgreement({ host, responses, waitMs }: HostProbe): readonly Result[] {
  const split = splitServers(responses);
  if (responses.length === 1 && split.length === 0)
    return skipped(["answers"], "only one name server answers, so there is nothing to compare");
  if (!answersDiffer(responses) && split.length === 0) return [passed("answers")];
  if (responses.some(hasChanged) && !variesByQuery(responses))
    return skipped(["answers"], "its answers changed while they were compared; run again, or raise --wait", {
      object: host,
    });
  // Which cluster differs means nothing while that depends on the replica.
  if (split.length > 0) return split.map((each) => replicasDiffer(host, each));
  const isNxdomain = ({ answer: { A } }: HostResponses): boolean =>
    A.state === "answered" && A.outcome === "nxdomain";
  const answerText = (each: HostResponses): string =>
    addressesOf(each.answer).join(" ") || (isNxdomain(each) ? "NXDOMAIN" : "no addresses");
  const answers = groupBy(responses, answerText)
    .map(
      (group) =>
        `${shortened(answerText(group[0]))} from ${group.map(({ server }) => serverLabel(server)).join(", ")}`,
    )
    .join("; ");
  const message = `answers still differ after ${waitMs / 1000} s: ${answers}`;
  // k8gb also returns NXDOMAIN for a host without healthy targets.
  const remedy = responses.some((each) => isNxdomain(each) && !each.server.isK8gb)
    ? "Create the Gslb in the cluster that answers NXDOMAIN, or give all clusters the same peer key. If the Gslb exists or the key is shared, meridian status there shows why the host is not served."
    : "Check that the clusters reach each other's DNS servers, and that each has the Gslb with the same strategy.";
  if (responses.some(({ server }) => server.isK8gb) && waitMs < k8gbPropagationMs) {
    const wait = `k8gb polls its peers every 30 s, so run again with --wait ${k8gbPropagationMs / 1000}.`;
    return [warning("answers", { object: host, message, remedy: `${wait} ${remedy}` })];
  }
  return [error("answers", { object: host, message, remedy })];
}

function hasChanged({ answer, earlier }: HostResponses): boolean {
  const seen = [...earlier, answer].filter((each) => failureOf(each) === undefined);
  return new Set(seen.map((each) => addressesOf(each).join())).size > 1;
}

function replicasDiffer(host: string, { server, answer, otherAnswers = [] }: HostResponses): Result {
  const answers = [answer, ...otherAnswers]
    .filter((each) => failureOf(each) === undefined)
    .map((each) => addressesOf(each).join(" ") || "no addresses");
  return error("answers", {
    object: host,
    message: `the replicas behind ${serverLabel(server)} answer differently: ${[...new Set(answers)].sort().map(shortened).join("; ")}`,
    remedy: "Check that every DNS Pod of that cluster reaches its API server and the other clusters.",
  });
}

/** A host can have thousands of addresses. */
function shortened(answerText: string): string {
  const addresses = answerText.split(" ");
  const omitted = addresses.length - shownAddressesMax;
  return omitted > 0 ? `${addresses.slice(0, shownAddressesMax).join(" ")} and ${omitted} more` : answerText;
}
