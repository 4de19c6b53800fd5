import { groupBy, type Cluster, type Fleet, type HostRow, type Problem } from "@meridian/gslb/diagnosis";
import { clusterChecks, passed, skipped, warning, type Check, type Result } from "./results.ts";

interface Rule {
  readonly check: Check;
  readonly causedBy?: readonly Check[];
  readonly explains?: readonly Check[];
  /** Set for a warning of `meridian status` that makes this command fail. */
  readonly status?: "error";
}

const linkFaults: readonly Check[] = ["operator", "delegation", "glue", "name-servers", "udp", "peer-key"];
const notDelegated: Rule = { check: "resources", causedBy: ["delegation", "glue"] };

/** How a problem is reported, by its reason. Any other belongs to `resources`. */
const rules = new Map<string, Rule>([
  ["ClusterUnreadable", { check: "access" }],
  ["ClusterStale", { check: "access" }],
  ["DuplicateGeoTag", { check: "access", explains: ["delegation", "glue", "answers", "peers", "resources"] }],
  ["WrongGeoTag", { check: "peers", causedBy: ["glue"] }],
  ["AnswersDiffer", { check: "answers" }],
  ["NotInstalled", { check: "access", status: "error" }],
  ["PartialAccess", { check: "access", status: "error" }],
  ["PartialRead", { check: "access" }],
  ["SeveralOperators", { check: "access" }],
  ["StateUnreadable", { check: "access" }],
  ["NoOperator", { check: "resources", causedBy: ["operator"] }],
  ["WrongNamespace", { check: "resources", causedBy: ["operator"] }],
  ["MissingPermissions", { check: "permissions" }],
  ["WritesRejected", { check: "permissions" }],
  ["KeysRefused", { check: "peers" }],
  ["ReplicaDiffers", { check: "answers" }],
  ["PeerUnreachable", { check: "peers", causedBy: linkFaults }],
  ["PeerRelayed", { check: "peers", causedBy: linkFaults }],
  ["ServersUnknown", { check: "peers", causedBy: ["delegation", "glue"] }],
  ["WitnessUnreachable", { check: "peers" }],
  ["PeerFlapping", { check: "peers" }],
  ["PeerTooLarge", { check: "peers" }],
  ["TransferFailed", { check: "peers", causedBy: [...linkFaults, "tcp"] }],
  ["NoHealthyCluster", { check: "hosts" }],
  ["HostOutsideZones", { check: "hosts", status: "error" }],
  ["NoProvider", notDelegated],
  ["OwnAddressUnknown", notDelegated],
  ["TooManyPeers", notDelegated],
  ["ProviderFailed", notDelegated],
]);
/** Other checks decide these from more evidence, such as real answers and a second read of the Lease. */
const checkedElsewhere = new Set(["OperatorDown", "PeerKeyMismatch", "PeerClockSkew"]);
const hostDownReasons = new Set(["NoHealthyCluster", "NoRecords", "Unhealthy"]);

/** Turns the problems that `meridian status` shows into findings, except for hosts that DNS has shown to be down. */
export function checkFleet(fleet: Fleet, dnsResults: readonly Result[]): readonly Result[] {
  const { clusters, unmatchedContexts = [], problems } = fleet;
  const down = new Set(
    dnsResults.flatMap((each) => (each.check === "hosts" && each.status === "error" ? each.object : [])),
  );
  const differing = dnsResults.flatMap((each) =>
    each.check === "answers" && "remedy" in each ? [each.object] : [],
  );
  const isReported = ({ severity, reason, hosts = [], hostCount }: Problem): boolean =>
    checkedElsewhere.has(reason) ||
    // Nothing is left to check, and the removal may be intended.
    reason === "HostRemoved" ||
    (reason === "AnswersDiffer" &&
      (severity !== "error" || hosts.some((host) => differing.includes(host)))) ||
    (hostDownReasons.has(reason) && hostCount === hosts.length && hosts.every((host) => down.has(host)));
  const unmatched = unmatchedContexts.map(({ name }) => name);
  return [
    ...[...clusters, ...unmatchedContexts].flatMap((cluster) => checkReadable(cluster, unmatched)),
    ...problems.filter((problem) => !isReported(problem)).map(finding),
  ];
}

/** One warning per weakness of the health checks, however many hosts share it. */
export function checkProbes(rows: readonly Pick<HostRow, "host" | "checkNotes">[]): readonly Result[] {
  const notes = rows.flatMap(({ host, checkNotes = [] }) => checkNotes.map((note) => ({ host, ...note })));
  return groupBy(notes, ({ cluster, message }) => `${cluster} ${message}`).map(
    ([{ host, cluster, message, remedy }, ...others]) =>
      warning("resources", {
        object: host,
        message: `in ${cluster}, ${message}${others.length > 0 ? ` (and ${others.length} more)` : ""}`,
        remedy,
      }),
  );
}

/** Replaces the general advice for different answers with that for their cause, where the clusters show it. */
export function withKnownCauses(
  dnsResults: readonly Result[],
  { problems }: Pick<Fleet, "problems">,
  rows: readonly Pick<HostRow, "host" | "differences">[],
): readonly Result[] {
  return dnsResults.map((result) => {
    if (result.check !== "answers" || result.status !== "error") return result;
    // A problem names only some of its hosts.
    const seen = rows.find(({ host }) => host === result.object)?.differences?.[0];
    const known = problems.find(
      ({ reason, hosts, difference }) =>
        reason === "AnswersDiffer" &&
        (seen
          ? difference?.cause === seen.cause && difference.geoTag === seen.geoTag
          : hosts?.includes(result.object)),
    );
    if (known === undefined) return result;
    const cause = known.difference?.cause === "Unexplained" ? "" : `; ${known.message}`;
    return { ...result, message: result.message + cause, remedy: known.remedy };
  });
}

/** Skips the checks of a cluster whose data is missing or stale. */
function checkReadable(
  { name, state, presumedContext }: Pick<Cluster, "name" | "state" | "presumedContext">,
  unmatchedContexts: readonly string[],
): readonly Result[] {
  const object = `cluster ${name}`;
  if (state === "reachable") return [passed("resources")];
  // To the fleet reader, an operator whose clock is behind looks stopped.
  if (state === "stale")
    return skipped(["permissions", "peers", "resources"], "its status may be out of date", {
      object,
      causedBy: ["operator", "clocks"],
    });
  // A context that cannot be read has no geo tag, so its error is under the context's name.
  const names = state === "unread" ? unmatchedContexts : [name, presumedContext ?? name];
  const reason = state === "unread" ? "no --context was given for it" : "it could not be read";
  return skipped(clusterChecks, reason, {
    object,
    scopes: names.map((each) => `cluster ${each}`),
    causedBy: ["access"],
  });
}

function finding({ severity, reason, cluster, message, remedy, hosts = [], hostCount = 0 }: Problem): Result {
  const sample = `${hosts.join(", ")}${hostCount > hosts.length ? " and others" : ""}`;
  return {
    status: severity,
    object: cluster === undefined ? sample || "hosts" : `cluster ${cluster}`,
    message: cluster === undefined && hostCount > 1 && hosts.length > 0 ? `${message}: ${sample}` : message,
    remedy,
    ...(rules.get(reason) ?? { check: "resources" }),
  };
}
