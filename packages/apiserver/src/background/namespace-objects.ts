/** The objects that every namespace has. kube-controller-manager may provide them too; the first to create one wins. */
import type { ApiContext } from "../context/api-context.ts";
import type { Reconciler } from "../context/reconciler.ts";
import { collectionPrefix } from "../objects/object-store.ts";
import { ensureObject, type ProvidedObject, resourceOf } from "./ensure-object.ts";

export function defaultServiceAccounts(context: ApiContext): Reconciler {
  return inEveryNamespace(context, {
    object: { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default" } },
  });
}

export function rootCaConfigMaps(context: ApiContext, caPem: string): Reconciler {
  const data = { "ca.crt": caPem };
  const annotations = {
    "kubernetes.io/description": "The CA certificates that verify this cluster's API server.",
  };
  return inEveryNamespace(context, {
    object: {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "kube-root-ca.crt", annotations },
      data,
    },
    repair: (current, atStart) => {
      const bundle = (current["data"] as Partial<typeof data> | undefined)?.["ca.crt"] ?? "";
      // Another publisher may have a different bundle. Replacing that only at startup avoids a write loop.
      return bundle.includes(atStart ? caPem.trim() : "-----BEGIN CERTIFICATE-----")
        ? current
        : { ...current, data };
    },
  });
}

function inEveryNamespace(context: ApiContext, template: ProvidedObject): Reconciler {
  const { objects } = context;
  const namespaces = context.registry.builtIn("", "namespaces");
  const namespacePrefix = collectionPrefix(namespaces.definition);
  const prefix = collectionPrefix(resourceOf(context, template.object).definition);
  const suffix = `/${template.object.metadata.name}`;
  return {
    prefixes: [namespacePrefix, prefix],
    itemOf: (key) => {
      if (key.startsWith(namespacePrefix)) return key.slice(namespacePrefix.length);
      return key.endsWith(suffix) ? key.slice(prefix.length, -suffix.length) : undefined;
    },
    allItems: async () => {
      const { records } = await objects.storage.list({ prefix: namespacePrefix });
      return records.map(({ key }) => key.slice(namespacePrefix.length));
    },
    reconcile: async (namespace, atStart) => {
      const stored = await objects.read(namespaces, { name: namespace });
      if (stored === undefined || stored.object.metadata.deletionTimestamp !== undefined) return "done";
      const object = { ...template.object, metadata: { ...template.object.metadata, namespace } };
      await ensureObject(context, { ...template, object }, atStart);
      return "done";
    },
  };
}
