import type { LocalSystem, Runtime } from "@meridian/runtime";
import { KubeClient } from "../kube-client.ts";
import {
  clientFromKubeconfig,
  clientSettings,
  type KubeconfigOptions,
} from "./connection-from-kubeconfig.ts";
import { inClusterConnection, isInCluster } from "./in-cluster.ts";
import { loadKubeconfig } from "./load-kubeconfig.ts";

/** Options for `clientFromEnvironment`. */
export interface EnvironmentOptions extends KubeconfigOptions {
  readonly system: LocalSystem;
  /** An explicit kubeconfig path, such as from `--kubeconfig`. Overrides all other sources. */
  readonly kubeconfig?: string | undefined;
}

/**
 * Creates a client from the first of: the `kubeconfig` option, the `KUBECONFIG` variable, the Pod's service account,
 * and `~/.kube/config`.
 *
 * ```ts
 * await using client = await clientFromEnvironment(runtime, { system: nodeLocalSystem() });
 * ```
 *
 * @throws ControllerError `InvalidKubeconfig`, `UnsupportedCredential`
 */
export async function clientFromEnvironment(
  runtime: Pick<Runtime, "clock" | "network">,
  options: EnvironmentOptions,
): Promise<KubeClient> {
  const { system, kubeconfig: path } = options;
  const named =
    path !== undefined ||
    (system.environment["KUBECONFIG"]?.trim() ?? "") !== "" ||
    options.context !== undefined;
  if (!named && isInCluster(system)) {
    const connection = await inClusterConnection(runtime, system);
    return new KubeClient(runtime, { ...connection, ...clientSettings(options) });
  }
  return clientFromKubeconfig(runtime, await loadKubeconfig(system, { path }), options);
}
