import type { KubeClient, RequestOptions } from "@meridian/controller";
import { findOperatorNamespaces, fleetStateName } from "@meridian/gslb";
import { MeridianError } from "../meridian-error.ts";

/** Finds the namespace that has the operator's state. @throws MeridianError `RequestFailed`, ApiError */
export async function operatorNamespace(client: KubeClient, request: RequestOptions): Promise<string> {
  const { found, searched } = await findOperatorNamespaces(client, request);
  const where =
    searched === undefined
      ? "any namespace; check that the operator is running and supports drains"
      : `${searched.join(", ")}, and RBAC forbids searching all namespaces; check that you may get ConfigMaps in the operator's namespace`;
  if (found.length === 1) return found[0]!;
  throw new MeridianError(
    "RequestFailed",
    found.length === 0
      ? `cannot find the operator: the ConfigMap ${fleetStateName} cannot be read in ${where}, or specify --namespace`
      : `an operator has run in each of the namespaces ${found.join(", ")}; choose one with --namespace`,
  );
}
