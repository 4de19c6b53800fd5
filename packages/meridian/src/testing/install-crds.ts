import { ApiError, waitFor, type KubeClient } from "@meridian/controller";
import { customResourceDefinitionType as type, findCondition } from "@meridian/kube";
import type { CustomResourceDefinition } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { crdError, type FoundCrd } from "../crds/read-crds.ts";

/** Creates CRDs and waits until they are served. @throws MeridianError `BadFile` if the server rejects one */
export async function installCrds(
  runtime: Runtime,
  client: KubeClient,
  crds: readonly FoundCrd[],
): Promise<void> {
  for (const found of crds) {
    try {
      await client.create(type, found.crd, { fieldValidation: "Strict" });
    } catch (error) {
      if (!(error instanceof ApiError) || error.status === undefined) throw error;
      throw crdError(found, `was rejected: ${error.status.message}`, error);
    }
  }
  for (const found of crds) {
    const until = (stored: CustomResourceDefinition | undefined): boolean => {
      const conditions = stored?.status?.conditions;
      const names = findCondition(conditions, "NamesAccepted");
      if (names?.status === "False")
        throw crdError(found, `conflicts with another CRD in spec.names: ${names.message}`);
      return findCondition(conditions, "Established")?.status === "True";
    };
    await waitFor(runtime, client, { type, name: found.crd.metadata.name ?? "", until });
  }
}
