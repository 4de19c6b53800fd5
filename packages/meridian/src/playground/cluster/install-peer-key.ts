import type { KubeClient } from "@meridian/controller";
import { dnsKeysLabel, peerKeyName } from "@meridian/gslb";
import { isAlreadyExists, namespaceType, secretType, type Namespace, type Secret } from "@meridian/kube";

/**
 * Creates the Secret with the fleet's TSIG key, and its namespace. An existing Secret is left unchanged, because the
 * user may have replaced the key.
 */
export async function installPeerKey(
  client: Pick<KubeClient, "create">,
  { namespace, keyFile }: { readonly namespace: string; readonly keyFile: string },
): Promise<void> {
  await client
    .create<Namespace>(namespaceType, {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: namespace },
    })
    .catch(ignoreAlreadyExists);
  await client
    .create<Secret>(secretType, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: peerKeyName, namespace, labels: { [dnsKeysLabel]: "tsig" } },
      stringData: { "peers.key": keyFile },
    })
    .catch(ignoreAlreadyExists);
}

function ignoreAlreadyExists(error: unknown): void {
  if (!isAlreadyExists(error)) throw error;
}
