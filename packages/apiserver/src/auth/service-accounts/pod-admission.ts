import { forbidden, generatedName } from "@meridian/kube";
import { readCore } from "../../admission/stored-objects.ts";
import { type AdmissionPlugin, isFor } from "../../context/admission-plugin.ts";
import type { ApiContext } from "../../context/api-context.ts";
import type { ApiObject } from "../../resource/definition.ts";

const volumePrefix = "kube-api-access-";
const mountPath = "/var/run/secrets/kubernetes.io/serviceaccount";

/** The content of the volume from which in-cluster clients read their credentials. */
const projected = {
  sources: [
    { serviceAccountToken: { expirationSeconds: 3607, path: "token" } },
    { configMap: { name: "kube-root-ca.crt", items: [{ key: "ca.crt", path: "ca.crt" }] } },
    {
      downwardAPI: {
        items: [{ path: "namespace", fieldRef: { apiVersion: "v1", fieldPath: "metadata.namespace" } }],
      },
    },
  ],
  defaultMode: 0o644,
};

/** The fields that a Pod inherits from its ServiceAccount. */
interface Inherited {
  readonly automountServiceAccountToken?: boolean;
  readonly imagePullSecrets?: readonly unknown[];
}

interface PodSpec extends Inherited {
  readonly serviceAccountName?: string;
  readonly volumes?: readonly { readonly name?: string; readonly projected?: unknown }[];
  readonly initContainers?: readonly Container[];
  readonly containers?: readonly Container[] | null;
}

interface Container {
  readonly volumeMounts?: readonly { readonly mountPath?: string }[];
}

/** Gives a new Pod its ServiceAccount, that account's image pull secrets and a token volume. */
export function serviceAccountAdmission(context: ApiContext): AdmissionPlugin {
  return (request) => {
    if (request.operation !== "CREATE" || !isFor(request, "", "pods")) return undefined;
    const { namespace } = request;

    /** Returns `undefined` for a mirror Pod, which represents a kubelet's static Pod and has no account. */
    async function accountOf(pod: ApiObject): Promise<Inherited | undefined> {
      const { name: podName, generateName = "", annotations } = pod.metadata;
      const refusal = (reason: string): Error =>
        forbidden({ group: "", plural: "pods" }, podName ?? generateName, reason);
      const given = specOf(pod).serviceAccountName;
      if (annotations?.["kubernetes.io/config.mirror"] !== undefined) {
        if (given) throw refusal("a mirror pod may not reference service accounts");
        return undefined;
      }
      const name = given || "default";
      const account = await readCore(context, "serviceaccounts", { namespace, name });
      // A controller creates the default account shortly after its namespace, with nothing to inherit.
      if (account !== undefined || name === "default") return (account ?? {}) as Inherited;
      throw refusal(
        `error looking up service account ${namespace}/${name}: serviceaccount "${name}" not found`,
      );
    }

    return {
      async mutate(pod) {
        const account = await accountOf(pod);
        if (account === undefined) return pod;
        const spec = withAccount(specOf(pod), account);
        const mounts = spec.automountServiceAccountToken ?? account.automountServiceAccountToken ?? true;
        const newName = (): string => generatedName(volumePrefix, () => context.runtime.random.float());
        return { ...pod, spec: mounts ? withTokenVolume(spec, newName) : spec };
      },
      // A webhook may have changed the account.
      validate: async (pod) => {
        await accountOf(pod);
      },
    };
  };
}

function specOf(pod: ApiObject): PodSpec {
  return pod["spec"] ?? {};
}

function withAccount(spec: PodSpec, { imagePullSecrets = [] }: Inherited): PodSpec {
  const name = spec.serviceAccountName || "default";
  const names = { serviceAccountName: name, serviceAccount: name };
  const inherits = !spec.imagePullSecrets?.length && imagePullSecrets.length > 0;
  return { ...spec, ...names, ...(inherits && { imagePullSecrets }) };
}

/** Mounts the token in every container that has nothing at the token's path. */
function withTokenVolume(spec: PodSpec, newName: () => string): PodSpec {
  const { volumes = [], initContainers, containers } = spec;
  const lacksToken = ({ volumeMounts = [] }: Container): boolean =>
    !volumeMounts.some((mount) => mount.mountPath === mountPath);
  if (!containers?.some(lacksToken) && !initContainers?.some(lacksToken)) return spec;

  const existing = volumes.find((volume) => volume.name?.startsWith(volumePrefix))?.name;
  const mount = { name: existing ?? newName(), readOnly: true, mountPath };
  const mounted = (container: Container): Container =>
    lacksToken(container)
      ? { ...container, volumeMounts: [...(container.volumeMounts ?? []), mount] }
      : container;
  return {
    ...spec,
    volumes: existing === undefined ? [...volumes, { name: mount.name, projected }] : volumes,
    ...(initContainers && { initContainers: initContainers.map(mounted) }),
    ...(containers && { containers: containers.map(mounted) }),
  };
}
