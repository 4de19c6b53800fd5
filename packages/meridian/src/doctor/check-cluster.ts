import { operatorLeaseName } from "@meridian/gslb";
import type { ClusterProbe } from "./probe-cluster.ts";
import { error, passed, skipped, warning, type Check, type Result } from "./results.ts";

/** The checks that need the state that a running Meridian operator publishes. */
const stateChecks: readonly Check[] = ["permissions", "peers", "peer-key", "clocks"];

/** The checks `operator` and `k8gb`, and whether the others can run. `checkFleet` reports missing permissions. */
export function checkCluster(probe: ClusterProbe): readonly Result[] {
  const object = `cluster ${probe.name}`;
  const unusable = whyStateIsUnusable(probe);
  return [
    ...(probe.denied.length === 0
      ? [passed("access")]
      : skipped(["access", "resources"], "you lack RBAC permissions", { object, causedBy: ["access"] })),
    ...checkOperator(probe, object),
    ...checkK8gb(probe, object),
    ...(unusable === undefined
      ? [passed("permissions")]
      : skipped(stateChecks, unusable, { object, causedBy: ["operator"] })),
  ];
}

/** Why the published state says nothing about the present, or `undefined` if it does. */
export function whyStateIsUnusable(probe: ClusterProbe): string | undefined {
  if (runsOnlyK8gb(probe)) return "it runs k8gb, which publishes no state";
  if (probe.liveness.state === "stopped") return "its operator is not running";
  return probe.published === undefined
    ? "the operator's state in the ConfigMap meridian-fleet-state is missing or unreadable"
    : undefined;
}

/** After a return to k8gb, Meridian's Lease and ConfigMap may be left behind. */
function runsOnlyK8gb({ k8gb, liveness, state }: ClusterProbe): boolean {
  const lacksMeridian = liveness.state === "stopped" || (liveness.state === "unknown" && state === undefined);
  return "found" in k8gb && k8gb.found.length > 0 && lacksMeridian;
}

/** Always names the context: in another cluster, the same command could stop the only operator. */
function kubectl({ context }: ClusterProbe, namespace: string, args: string): string {
  return `"kubectl ${context === undefined ? "" : `--context ${context} `}-n ${namespace} ${args}"`;
}

function checkOperator(probe: ClusterProbe, object: string): readonly Result[] {
  const { liveness, k8gb, namespace = "k8gb" } = probe;
  if (liveness.state === "running") return [passed("operator")];
  const inspect = (where: string): string =>
    probe.context === undefined
      ? 'Run "meridian start".'
      : `Run ${kubectl(probe, where, "get pods")}, and read the operator's log and events.`;
  if (runsOnlyK8gb(probe) && "found" in k8gb) {
    if (k8gb.found.every(({ available }) => available === 0)) {
      const where = k8gb.found[0]!.namespace;
      const message = `k8gb's Deployment ${where}/k8gb has no available Pod`;
      return [error("operator", { object, message, remedy: inspect(where) })];
    }
    if (liveness.state !== "stopped") return [passed("operator")];
    const message = "k8gb is running, and Meridian's operator has stopped";
    const remedy = `If you went back to k8gb, run ${kubectl(probe, namespace, `delete lease ${operatorLeaseName}`)}. Otherwise, check Meridian's Pods.`;
    return [warning("operator", { object, message, remedy })];
  }
  if (liveness.state === "stopped") {
    const since = liveness.renewTime === undefined ? "" : ` since ${liveness.renewTime.replace(/\.\d+/, "")}`;
    const message = `the operator is not running: nothing has renewed the Lease ${namespace}/${operatorLeaseName}${since}`;
    return [error("operator", { object, message, remedy: inspect(namespace), causedBy: ["permissions"] })];
  }
  const hasNeverRun =
    probe.state === undefined &&
    probe.published === undefined &&
    "found" in k8gb &&
    probe.denied.length === 0;
  if (!hasNeverRun) return skipped(["operator"], liveness.reason, { object });
  return [
    error("operator", {
      object,
      message:
        "found neither Meridian's ConfigMap meridian-fleet-state nor k8gb's Deployment, so no operator has started",
      remedy: `${inspect(namespace)} If it runs in another namespace, specify --namespace.`,
      causedBy: ["access", "permissions"],
    }),
  ];
}

function checkK8gb(probe: ClusterProbe, object: string): readonly Result[] {
  const { k8gb, liveness } = probe;
  if ("reason" in k8gb) return skipped(["k8gb"], k8gb.reason, { object });
  if (k8gb.found.length === 0 || runsOnlyK8gb(probe)) return [passed("k8gb")];
  if (liveness.state !== "running")
    return skipped(["k8gb"], "k8gb is installed, but whether Meridian runs too is unknown", { object });
  return k8gb.found.map(({ namespace, available }) =>
    (available > 0 ? error : warning)("k8gb", {
      object,
      message: `k8gb's Deployment ${namespace}/k8gb ${available > 0 ? "still runs" : "may start"} beside Meridian, and both write the same Gslbs and DNSEndpoints`,
      remedy: `Run ${kubectl(probe, namespace, "scale deployment k8gb --replicas=0")}. Do not uninstall k8gb, which deletes every Gslb; see docs/from-k8gb.md.`,
    }),
  );
}
