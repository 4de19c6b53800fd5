import type { KubeClient, RequestOptions } from "@meridian/controller";
import { configMapType, isForbidden, isNotFound } from "@meridian/kube";
import { fleetStateName } from "../../src/state/cluster-state.ts";

/** The default of `POD_NAMESPACE`, which the playground uses. */
export const defaultOperatorNamespace = "k8gb";

/** The result of a search for the operator's namespace. */
export interface OperatorSearch {
  /** The namespaces in which an operator has stored its state. */
  readonly found: readonly string[];
  /** The namespaces that were tried one by one. Absent if all could be searched. */
  readonly searched?: readonly string[];
  /** Whether RBAC forbids reading the state in each of `searched`. */
  readonly isDenied?: boolean;
}

/** The operator's namespace, if exactly one was found. */
export function soleNamespace({ found }: OperatorSearch): string | undefined {
  return found.length === 1 ? found[0] : undefined;
}

/**
 * Searches all namespaces for an operator's state, or the usual ones if RBAC forbids that.
 *
 * @throws ApiError
 */
export async function findOperatorNamespaces(
  client: KubeClient,
  options: RequestOptions = {},
): Promise<OperatorSearch> {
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
