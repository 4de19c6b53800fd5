import { decodeText, type LocalSystem, type Runtime } from "@meridian/runtime";
import type { KubeClientOptions } from "../client-options.ts";
import { ControllerError } from "../../controller-error.ts";
import { TlsFiles } from "../tls-source.ts";
import { TokenFile } from "../token-file.ts";

/** Where the kubelet mounts the service account's token, CA and namespace. */
const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

/** Whether the process runs in a Pod, judging by `KUBERNETES_SERVICE_HOST` and `KUBERNETES_SERVICE_PORT`. */
export function isInCluster(system: Pick<LocalSystem, "environment">): boolean {
  return serverOf(system) !== undefined;
}

/**
 * Returns client options for the Pod's service account, like client-go's `rest.InClusterConfig`. The token and CA files
 * are reloaded when the kubelet rotates them. No proxy is used.
 *
 * @throws ControllerError `InvalidKubeconfig` outside a Pod
 */
export async function inClusterConnection(
  runtime: Pick<Runtime, "clock">,
  system: Pick<LocalSystem, "environment" | "readFile">,
): Promise<KubeClientOptions> {
  const origin = serverOf(system);
  if (origin === undefined) {
    throw new ControllerError(
      "InvalidKubeconfig",
      "not running in a Pod: KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set; use a kubeconfig",
    );
  }
  const namespace = await system
    .readFile(`${accountFolder}/namespace`)
    .then((content) => decodeText(content).trim())
    .catch(() => "");
  return {
    origin,
    namespace: namespace === "" ? "default" : namespace,
    credentials: new TokenFile(runtime.clock, system, `${accountFolder}/token`),
    tls: new TlsFiles(runtime.clock, system, { settings: {}, files: { caPem: `${accountFolder}/ca.crt` } }),
  };
}

function serverOf({ environment }: Pick<LocalSystem, "environment">): string | undefined {
  const host = environment["KUBERNETES_SERVICE_HOST"]?.trim() ?? "";
  const port = environment["KUBERNETES_SERVICE_PORT"]?.trim() ?? "";
  if (host === "" || port === "") return undefined;
  return `https://${host.includes(":") ? `[${host}]` : host}:${port}`;
}
