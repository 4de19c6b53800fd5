import type { KubeClient } from "@meridian/controller";
import { isAlreadyExists, isForbidden, isNotFound, namespaceType, type Namespace } from "@meridian/kube";

/**
 * Creates the namespace for the operator's own objects if it is missing. In a real cluster the operator's Pod runs in
 * it, so the operator needs no RBAC permission to read or create namespaces.
 */
export async function ensureNamespace(client: KubeClient, name: string, signal: AbortSignal): Promise<void> {
  try {
    await client.get<Namespace>(namespaceType, { name }, { signal });
    return;
  } catch (error) {
    if (isForbidden(error)) return;
    if (!isNotFound(error)) throw error;
  }
  try {
    await client.create<Namespace>(
      namespaceType,
      { apiVersion: "v1", kind: "Namespace", metadata: { name } },
      { signal },
    );
  } catch (error) {
    if (!isForbidden(error) && !isAlreadyExists(error)) throw error;
  }
}
