import type { KubeClient } from "@meridian/controller";
import type { ResourceType } from "@meridian/kube";

const webhookType: ResourceType<{ metadata: { name: string }; webhooks: readonly object[] }> = {
  group: "admissionregistration.k8s.io",
  version: "v1",
  kind: "ValidatingWebhookConfiguration",
  plural: "validatingwebhookconfigurations",
  namespaced: false,
};
const name = "down";

/** Registers an admission webhook that nothing serves, so that creates and updates of these resources fail. */
export async function createDownWebhook(client: KubeClient, resources: readonly string[]): Promise<void> {
  const webhook = {
    name: "down.example.com",
    clientConfig: { url: "https://127.0.10.200:9" },
    rules: [{ apiGroups: ["*"], apiVersions: ["*"], operations: ["CREATE", "UPDATE"], resources }],
    sideEffects: "None",
    admissionReviewVersions: ["v1"],
  };
  await client.create(webhookType, { metadata: { name }, webhooks: [webhook] });
}

export async function deleteDownWebhook(client: KubeClient): Promise<void> {
  await client.delete(webhookType, { name });
}
