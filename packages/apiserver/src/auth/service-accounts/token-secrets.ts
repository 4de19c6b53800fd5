import { listAndWatch } from "../../background/list-and-watch.ts";
import { retrying } from "../../background/retrying.ts";
import { collectionPrefix, refOf } from "../../objects/object-store.ts";
import type { ApiObject } from "../../resource/definition.ts";
import type { StoredRecord } from "../../storage/storage.ts";
import type { ApiContext } from "../../verbs/api-context.ts";
import { defaultDeleteOptions } from "../../verbs/delete-options.ts";
import { deleteObject } from "../../verbs/delete.ts";
import { updateObject } from "../../verbs/update-object.ts";
import { coreResource, dataOf, readCoreObject } from "./core-objects.ts";
import { issueLegacyToken } from "./tokens.ts";

const secretType = "kubernetes.io/service-account-token";
const nameAnnotation = "kubernetes.io/service-account.name";
const uidAnnotation = "kubernetes.io/service-account.uid";

/** Fills in ServiceAccount token Secrets and deletes them with their account, until the server closes. */
export async function runTokenSecrets(context: ApiContext): Promise<void> {
  await Promise.all([followSecrets(context), followAccounts(context)]);
}

async function followSecrets(context: ApiContext): Promise<void> {
  const { definition } = coreResource(context, "secrets");
  for await (const step of listAndWatch(context, collectionPrefix(definition))) {
    await reconcileAll(
      context,
      step.kind === "state"
        ? step.records
        : step.events.flatMap((event) => (event.type === "put" ? event.record : [])),
    );
  }
}

async function followAccounts(context: ApiContext): Promise<void> {
  const accounts = collectionPrefix(coreResource(context, "serviceaccounts").definition);
  const { definition } = coreResource(context, "secrets");
  for await (const step of listAndWatch(context, accounts)) {
    // A relist may have skipped a deletion in any namespace.
    const namespaces =
      step.kind === "state"
        ? [undefined]
        : step.events.map(
            (event) => (event.type === "put" ? event.record : event).key.slice(accounts.length).split("/")[0],
          );
    for (const namespace of new Set(namespaces)) {
      const prefix = collectionPrefix(definition, namespace);
      await reconcileAll(context, (await context.objects.storage.list({ prefix })).records);
    }
  }
}

async function reconcileAll(context: ApiContext, records: readonly StoredRecord[]): Promise<void> {
  for (const record of records) {
    // Most Secrets are of another type, and need not be decoded.
    const { buffer, byteOffset, byteLength } = record.value;
    if (!Buffer.from(buffer, byteOffset, byteLength).includes(secretType)) continue;
    const secret = context.objects.decode(coreResource(context, "secrets"), record);
    if (secret["type"] === secretType) await retrying(context, record.key, () => reconcile(context, secret));
  }
}

async function reconcile(context: ApiContext, secret: ApiObject): Promise<void> {
  const secrets = coreResource(context, "secrets");
  const { namespace = "", name = "", annotations = {}, resourceVersion = "" } = secret.metadata;
  const ref = refOf(secret);
  const account = await readCoreObject(context, "serviceaccounts", {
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
    const rootCa = await readCoreObject(context, "configmaps", {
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
