import { createOrUpdate, type KubeClient } from "@meridian/controller";
import { operatorPermissions } from "@meridian/gslb";
import { type KubeObject, namespaceType, parseApiVersion } from "@meridian/kube";

const group = "rbac.authorization.k8s.io";
/** The name of the ServiceAccount, the roles and the bindings, as in a Helm release named `meridian`. */
const name = "meridian";

/** The operator's ServiceAccount in `namespace`, as the API server names it. */
export function operatorUser(namespace: string): {
  readonly username: string;
  readonly groups: readonly string[];
} {
  return {
    username: `system:serviceaccount:${namespace}:${name}`,
    groups: ["system:serviceaccounts", `system:serviceaccounts:${namespace}`],
  };
}

/** Creates the operator's namespace, and creates or updates the RBAC objects that the Helm chart installs by default. */
export async function installRbac(client: KubeClient, namespace: string): Promise<void> {
  await createOrUpdate(client, namespaceType, {
    desired: { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } },
    mutate: (current) => current,
  });
  const permissions = operatorPermissions(namespace);
  const roles = [
    {
      kind: "ClusterRole",
      metadata: { name },
      rules: (["cluster", "gatewayapi", "istio", "openshift", "traefik", "contour"] as const).flatMap(
        (part) => permissions[part],
      ),
    },
    { kind: "Role", metadata: { name, namespace }, rules: permissions.namespace },
  ];
  const bindings = roles.map(({ kind, metadata }) => ({
    kind: `${kind}Binding`,
    metadata,
    roleRef: { apiGroup: group, kind, name },
    subjects: [{ kind: "ServiceAccount", name, namespace }],
  }));
  const objects: readonly KubeObject[] = [
    { apiVersion: "v1", kind: "ServiceAccount", metadata: { name, namespace } },
    ...[...roles, ...bindings].map((object) => ({ apiVersion: `${group}/v1`, ...object })),
  ];
  await Promise.all(
    objects.map((desired) => {
      const { apiVersion, kind, metadata } = desired;
      const names = { kind, plural: `${kind.toLowerCase()}s`, namespaced: metadata.namespace !== undefined };
      return createOrUpdate<KubeObject>(client, { ...parseApiVersion(apiVersion), ...names }, { desired });
    }),
  );
}
