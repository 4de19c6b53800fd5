import type { Cluster, Fleet, Problem } from "@meridian/gslb/diagnosis";
import { clusterChecks, error, passed, skipped, warning, type Check, type Result } from "./results.ts";

/** The check that a problem belongs to, by its reason. The default is `resources`. */
const checkOfReason = new Map(
  Object.entries({
    access: [
      "ClusterUnreadable",
      "ClusterStale",
      "DuplicateGeoTag",
      "NotInstalled",
      "SeveralOperators",
      "StateUnreadable",
    ],
    peers: ["PeerUnreachable", "PeerRelayed", "PeerFlapping", "TransferFailed", "ServersUnknown"],
    hosts: ["NoHealthyCluster", "HostOutsideZones"],
  }).flatMap(([check, reasons]) => reasons.map((reason) => [reason, check as Check])),
);
/** Other checks decide these from more evidence, such as real answers and a second look at the Lease. */
const checkedElsewhere = new Set([
  "AnswersDiffer",
  "OperatorDown",
  "NoOperator",
  "PartialAccess",
  "MissingPermissions",
  "PeerKeyMismatch",
  "PeerClockSkew",
]);
/** Warnings in `status`, but nothing can work until they are fixed. */
const fatal = new Set(["NotInstalled", "HostOutsideZones"]);

/** Turns the problems that `meridian status` shows into findings, except for hosts that DNS has shown to be down. */
export function checkFleet({ clusters, problems }: Fleet, dnsResults: readonly Result[]): readonly Result[] {
  const down = new Set(
    dnsResults.flatMap((each) => (each.check === "hosts" && each.status === "error" ? each.object : [])),
  );
  const isKnown = ({ reason, hosts = [], hostCount }: Problem): boolean =>
    (reason === "NoHealthyCluster" || reason === "Unhealthy") &&
    hostCount === hosts.length &&
    hosts.every((host) => down.has(host));
  return [
    ...clusters.flatMap(coverage),
    ...problems.filter((problem) => !checkedElsewhere.has(problem.reason) && !isKnown(problem)).map(finding),
  ];
}

function coverage({ name, state }: Cluster): readonly Result[] {
  const object = `cluster ${name}`;
  if (state === "reachable") return [passed("resources")];
  if (state === "stale")
    return (["peers", "resources"] as const).map((check) =>
      skipped(check, "its status may be out of date", object),
    );
  const reason = state === "unread" ? "no --context was given for it" : "it could not be read";
  return clusterChecks.map((check) => skipped(check, reason, object));
}

function finding({ severity, reason, cluster, message, remedy, hosts = [], hostCount = 0 }: Problem): Result {
  const object =
    cluster === undefined
      ? `${hosts.join(", ")}${hostCount > hosts.length ? " and others" : ""}`
      : `cluster ${cluster}`;
  const report = severity === "error" || fatal.has(reason) ? error : warning;
  return report(checkOfReason.get(reason) ?? "resources", { object, message, remedy });
}
