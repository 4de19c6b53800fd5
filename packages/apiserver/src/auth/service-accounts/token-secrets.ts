import { readCore } from "../../admission/stored-objects.ts";
import type { ApiContext } from "../../context/api-context.ts";
import type { Reconciler } from "../../context/reconciler.ts";
import { collectionPrefix, refOf } from "../../objects/object-store.ts";
import type { ApiObject } from "../../resource/definition.ts";
import type { StoredRecord } from "../../storage/storage.ts";
import { ignoreOutdated } from "../../verbs/concurrent-writes.ts";
import { defaultDeleteOptions } from "../../verbs/delete-options.ts";
import { deleteObject } from "../../verbs/delete.ts";
import { updateObject } from "../../verbs/update-object.ts";
import { dataOf } from "./core-objects.ts";
import { issueLegacyToken } from "./tokens.ts";

const secretType = "kubernetes.io/service-account-token";
const nameAnnotation = "kubernetes.io/service-account.name";
const uidAnnotation = "kubernetes.io/service-account.uid";

/**
 * Fills in ServiceAccount token Secrets, and deletes them with their account. An item is the storage key of one Secret,
 * or the key prefix of a namespace's Secrets.
 */
export function tokenSecrets(context: ApiContext): Reconciler {
  const { storage } = context.objects;
  const secrets = context.registry.builtIn("", "secrets");
  const secretPrefix = collectionPrefix(secrets.definition);
  const accountPrefix = collectionPrefix(context.registry.builtIn("", "serviceaccounts").definition);

  async function recordsOf(item: string): Promise<readonly StoredRecord[]> {
    const records = item.endsWith("/")
      ? (await storage.list({ prefix: item })).records
      : [await storage.get(item)];
    return records.filter((record) => record !== undefined).filter(mayBeTokenSecret);
  }

  return {
    prefixes: [secretPrefix, accountPrefix],
    itemOf: (key) =>
      key.startsWith(secretPrefix)
        ? key
        : secretPrefix + key.slice(accountPrefix.length, key.lastIndexOf("/") + 1),
    allItems: async () => (await recordsOf(secretPrefix)).map(({ key }) => key),
    async reconcile(item, atStart) {
      // Generating the key or calling a webhook must not delay start-up.
      if (atStart) return "done";
      for (const record of await recordsOf(item)) {
        // A concurrent write triggers another reconcile.
        await reconcileSecret(context, context.objects.decode(secrets, record)).catch(ignoreOutdated);
      }
      return "done";
    },
  };
}

/** Most Secrets are of another type, and need not be decoded. */
function mayBeTokenSecret({ value }: StoredRecord): boolean {
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength).includes(secretType);
}

async function reconcileSecret(context: ApiContext, secret: ApiObject): Promise<void> {
  if (secret["type"] !== secretType) return;
  const secrets = context.registry.builtIn("", "secrets");
  const { namespace = "", name = "", annotations = {}, resourceVersion = "" } = secret.metadata;
  const ref = refOf(secret);
  const account = await readCore(context, "serviceaccounts", {
    namespace,
    name: annotations[nameAnnotation] ?? "",
  });
  const uid = account?.metadata.uid ?? "";
  const { token } = dataOf(secret);

  if (account === undefined || (annotations[uidAnnotation] ?? uid) !== uid) {
    // A token that this server did not issue is the user's data.
    if ((await context.signer.verify(Buffer.from(token ?? "", "base64").toString())) === undefined) return;
    const options = { ...defaultDeleteOptions, preconditions: { resourceVersion } };
    await deleteObject(context, secrets, { ref, options });
  } else if (!token) {
    const rootCa = await readCore(context, "configmaps", {
      namespace: "kube-system",
      name: "kube-root-ca.crt",
    });
    const values = { ...dataOf(rootCa), namespace, token: await issueLegacyToken(context, account, name) };
    const encoded = Object.entries(values).map(([key, text]) => [key, Buffer.from(text).toString("base64")]);
    const filled = {
      ...secret,
      metadata: { ...secret.metadata, annotations: { ...annotations, [uidAnnotation]: uid } },
      data: { ...dataOf(secret), ...Object.fromEntries(encoded) },
    };
    await updateObject(context, secrets, { ref, target: "object", change: () => filled });
  }
}
