import type { ReplicaFault } from "../src/state/cluster-state.ts";
import { counted } from "../src/text/phrases.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { Problem } from "./fleet-model.ts";

type Description = Pick<Problem, "severity" | "message" | "remedy">;

/** The faults of a cluster's replicas, as its leader has published them. */
export function replicaProblems({ name, published }: ClusterFacts): readonly Problem[] {
  return (published?.replicaFaults ?? []).map((fault) => ({
    reason: fault.reason,
    cluster: name,
    ...describe(fault, name),
  }));
}

function describe({ reason, address, node, count = 0 }: ReplicaFault, cluster: string): Description {
  const replica = `the replica of ${cluster} at ${address}${node === undefined ? "" : ` on node ${node}`}`;
  const checkPods = "Check the operator's Pods and their nodes with kubectl get pods -o wide.";
  const checkApiServer = "Check that it reaches the API server. Its log and /readyz give the cause.";
  switch (reason) {
    case "ReplicaNotReady":
      return { severity: "warning", message: `${replica} is not ready`, remedy: checkPods };
    case "ReplicasMissing":
      return {
        severity: "warning",
        message: `${cluster} lacks ${counted(count, "replica")}`,
        remedy: checkPods,
      };
    case "ReplicasOnOneNode":
      return {
        severity: "warning",
        message: `all replicas of ${cluster} run on node ${node}`,
        remedy: "Once another node is available, spread them with kubectl rollout restart.",
      };
    case "ReplicaLostApiServer":
      return {
        severity: "warning",
        message: `${replica} cannot reach the API server`,
        remedy: checkApiServer,
      };
    case "ReplicaUnresponsive":
      return {
        severity: "error",
        message: `${replica} is ready, but does not answer the leader's DNS queries`,
        remedy: checkApiServer,
      };
    case "ReplicaDiffers":
      return {
        severity: "error",
        message: `${replica} has other answers or targets than the leader`,
        remedy:
          "Check that it reaches the same peers and health check addresses as the leader, or delete its Pod.",
      };
    default:
      return {
        severity: "warning",
        message: `${cluster} reports ${reason} for its replicas`,
        remedy: checkPods,
      };
  }
}
