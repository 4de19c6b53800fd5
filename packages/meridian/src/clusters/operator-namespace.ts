import type { KubeClient } from "@meridian/controller";
import { fleetStateName } from "@meridian/gslb";
import { configMapType, isForbidden, isNotFound, type ConfigMap } from "@meridian/kube";
import { MeridianError } from "../meridian-error.ts";

/** The default of `POD_NAMESPACE`, which the playground uses. */
export const defaultNamespace = "k8gb";

/** Finds the namespace that has the operator's state. @throws MeridianError `RequestFailed`, ApiError */
export async function operatorNamespace(client: KubeClient): Promise<string> {
  let found: readonly string[];
  let searched = "any namespace; check that the operator is running and supports drains";
  try {
    const { items } = await client.list<ConfigMap>(configMapType, {
      fieldSelector: `metadata.name=${fleetStateName}`,
    });
    found = items.map(({ metadata }) => metadata.namespace ?? "");
  } catch (error) {
    if (!isForbidden(error)) throw error;
    const candidates = [...new Set([client.namespace, defaultNamespace, "meridian"])];
    found = (await Promise.all(candidates.map((namespace) => ifHasState(client, namespace)))).flat();
    searched = `${candidates.join(", ")}, and RBAC forbids searching all namespaces; check that you may get ConfigMaps in the operator's namespace`;
  }
  if (found.length === 1) return found[0]!;
  throw new MeridianError(
    "RequestFailed",
    found.length === 0
      ? `cannot find the operator: the ConfigMap ${fleetStateName} cannot be read in ${searched}, or specify --namespace`
      : `an operator has run in each of the namespaces ${found.join(", ")}; choose one with --namespace`,
  );
}

async function ifHasState(client: KubeClient, namespace: string): Promise<readonly string[]> {
  try {
    await client.get(configMapType, { namespace, name: fleetStateName });
    return [namespace];
  } catch (error) {
    if (isForbidden(error) || isNotFound(error)) return [];
    throw error;
  }
}
