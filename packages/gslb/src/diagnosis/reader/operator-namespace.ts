import type { KubeClient, RequestOptions } from "@meridian/controller";
import { configMapType, isForbidden, isNotFound } from "@meridian/kube";
import { fleetStateName } from "../../fleet/cluster-state.ts";

/** The default of `POD_NAMESPACE`, which the playground uses. */
export const defaultOperatorNamespace = "k8gb";

/**
 * Finds the namespaces in which an operator has stored its state. If RBAC forbids searching all of them, it tries the
 * usual ones, and returns those as `searched`. `isDenied` means that RBAC forbids all of those too.
 *
 * @throws ApiError
 */
export async function findOperatorNamespaces(
  client: KubeClient,
  options: RequestOptions = {},
): Promise<{
  readonly found: readonly string[];
  readonly searched?: readonly string[];
  readonly isDenied?: boolean;
}> {
  try {
    const { items } = await client.list(configMapType, {
      ...options,
      fieldSelector: `metadata.name=${fleetStateName}`,
    });
    return { found: items.map(({ metadata }) => metadata.namespace ?? "") };
  } catch (error) {
    if (!isForbidden(error)) throw error;
  }
  const searched = [...new Set([client.namespace, defaultOperatorNamespace, "meridian"])];
  let denials = 0;
  const ifHasState = async (namespace: string): Promise<readonly string[]> => {
    try {
      await client.get(configMapType, { namespace, name: fleetStateName }, options);
      return [namespace];
    } catch (error) {
      if (isForbidden(error)) denials += 1;
      else if (!isNotFound(error)) throw error;
      return [];
    }
  };
  const found = (await Promise.all(searched.map(ifHasState))).flat();
  return { found, searched, isDenied: denials === searched.length };
}
