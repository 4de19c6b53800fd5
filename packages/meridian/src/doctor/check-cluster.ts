import { operatorLeaseName } from "@meridian/gslb";
import type { ClusterProbe } from "./probe-cluster.ts";
import { error, passed, skipped, warning, type Check, type Result } from "./results.ts";

/** The checks that need the state that a running Meridian operator publishes. */
const stateChecks: readonly Check[] = ["permissions", "peers", "peer-key", "clocks"];

/** The checks `access`, `operator`, `k8gb` and `permissions`, and the reason if the operator's own report cannot be used. */
export function checkCluster(probe: ClusterProbe): readonly Result[] {
  const object = `cluster ${probe.name}`;
  const unusable = whyStateIsUnusable(probe);
  return [
    ...checkAccess(probe, object),
    checkOperator(probe, object),
    ...checkK8gb(probe, object),
    ...checkPermissions(probe, object),
    ...(unusable === undefined
      ? [passed("permissions")]
      : stateChecks.map((check) => skipped(check, unusable, object))),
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

function checkPermissions(
  { liveness, published, missingPermissions }: ClusterProbe,
  object: string,
): readonly Result[] {
  // The fleet reader disregards the state of a running operator whose clock is behind.
  const reported = liveness.state === "running" ? (published?.missingPermissions ?? []) : [];
  const missing = [...new Set([...missingPermissions, ...reported])].join(", ");
  if (missing === "") return [];
  const remedy =
    "Upgrade the Helm release, or add them to the roles of the operator's ServiceAccount; see docs/security.md.";
  return [
    error("permissions", { object, message: `the operator lacks RBAC permissions: ${missing}`, remedy }),
  ];
}

function checkAccess({ denied }: ClusterProbe, object: string): readonly Result[] {
  if (denied.length === 0) return [passed("access")];
  const requests = denied.map(({ verb, resource }) => `${verb} ${resource}`).join(", ");
  return [
    error("access", {
      object,
      message: `you lack RBAC permissions that this command needs: ${requests}`,
      remedy: "Have the chart's viewer ClusterRole bound to your user; see docs/security.md.",
    }),
    skipped("resources", "you may not read everything that it needs", object),
  ];
}

function checkOperator(probe: ClusterProbe, object: string): Result {
  const { liveness, k8gb, namespace = "k8gb" } = probe;
  const inspect = (where: string): string =>
    `Run "kubectl -n ${where} get pods", and read the operator's log and events.`;
  if (runsOnlyK8gb(probe) && "found" in k8gb) {
    if (k8gb.found.some(({ available }) => available > 0)) {
      if (liveness.state !== "stopped") return passed("operator");
      const remedy = `If you went back to k8gb, delete the Lease ${namespace}/${operatorLeaseName}. ${inspect(namespace)}`;
      return warning("operator", {
        object,
        message: "k8gb is running, and Meridian's operator has stopped",
        remedy,
      });
    }
    const where = k8gb.found[0]!.namespace;
    return error("operator", {
      object,
      message: `k8gb's Deployment ${where}/k8gb has no available Pod`,
      remedy: inspect(where),
    });
  }
  if (liveness.state === "running") return passed("operator");
  const remedy =
    probe.missingPermissions.length > 0
      ? "Grant its missing RBAC permissions, which it may be waiting for."
      : inspect(namespace);
  if (liveness.state === "unknown") {
    const hasNeverRun =
      probe.state === undefined &&
      probe.published === undefined &&
      "found" in k8gb &&
      probe.denied.length === 0;
    if (!hasNeverRun) return skipped("operator", liveness.reason, object);
    const message =
      "found neither Meridian's ConfigMap meridian-fleet-state nor k8gb's Deployment, so no operator has started";
    return error("operator", {
      object,
      message,
      remedy: `${remedy} If it runs in another namespace, specify --namespace.`,
    });
  }
  const since = liveness.renewTime === undefined ? "" : ` since ${liveness.renewTime.replace(/\.\d+/, "")}`;
  return error("operator", {
    object,
    message: `the operator is not running: nothing has renewed the Lease ${namespace}/${operatorLeaseName}${since}`,
    remedy,
  });
}

function checkK8gb(probe: ClusterProbe, object: string): readonly Result[] {
  const { k8gb, liveness } = probe;
  if ("reason" in k8gb) return [skipped("k8gb", k8gb.reason, object)];
  if (k8gb.found.length === 0 || runsOnlyK8gb(probe)) return [passed("k8gb")];
  if (liveness.state !== "running")
    return [skipped("k8gb", "k8gb is installed, but whether Meridian runs too is unknown", object)];
  return k8gb.found.map(({ namespace, available }) =>
    (available > 0 ? error : warning)("k8gb", {
      object,
      message: `k8gb's Deployment ${namespace}/k8gb ${available > 0 ? "still runs" : "may start"} beside Meridian, and both write the same Gslbs and DNSEndpoints`,
      remedy: `Run "kubectl -n ${namespace} scale deployment k8gb --replicas=0". Do not uninstall k8gb, which deletes every Gslb; see docs/from-k8gb.md.`,
    }),
  );
}
