import type { ApiContext } from "../context/api-context.ts";
import { permanentNamespaces } from "../resource/rules/namespace.ts";
import { ensureObject } from "./ensure-object.ts";

/** Creates the default namespaces if they do not exist. */
export async function createPermanentNamespaces(context: ApiContext): Promise<void> {
  const objects = permanentNamespaces.map((name) => ({
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name },
  }));
  await Promise.all(objects.map((object) => ensureObject(context, { object }, true)));
}
