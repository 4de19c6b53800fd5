import { clientFromEnvironment, isApiError, type KubeClient } from "@meridian/controller";
import { fleetStateName } from "@meridian/gslb";
import { configMapType, isForbidden, isNotFound, type ConfigMap } from "@meridian/kube";
import { ClosingStack, silentLogger, type Runtime } from "@meridian/runtime";
import { nodeLocalSystem, nodeRuntime } from "@meridian/runtime/node";
import { MeridianError } from "../meridian-error.ts";
import type { FleetFile } from "../playground/fleet-file.ts";
import { clusterClient, openFleet } from "../playground/open-fleet.ts";
import { probeApiServer } from "../playground/probe.ts";
import type { Destination } from "./drain-options.ts";
import { readStore, type DrainFleet, type DrainStore } from "./drain-store.ts";

/** The default of `POD_NAMESPACE`, which the playground uses. */
const defaultNamespace = "k8gb";
const deadlineMs = 10_000;

/** Connects to the destination and runs `action`. @throws MeridianError, ControllerError */
export async function withDrainFleet<T>(
  destination: Destination,
  action: (fleet: DrainFleet, runtime: Runtime) => Promise<T>,
): Promise<T> {
  const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
  const closing = new ClosingStack();
  try {
    if (destination.kind === "playground") {
      const fleet = await openFleet(destination.folder).catch(suggestRealCluster);
      return await action(await playgroundFleet(runtime, fleet, closing), runtime);
    }
    const { kubeconfig, context, namespace } = destination;
    const options = { system: nodeLocalSystem(), userAgent: "meridian", kubeconfig, context, deadlineMs };
    const client = closing.use(await clientFromEnvironment(runtime, options));
    return await action(await realFleet(client, namespace), runtime);
  } catch (error) {
    throw withRemedy(error);
  } finally {
    await closing.close();
  }
}

/** Reads the playground's drains for display. The clients in the result are closed. */
export async function readPlaygroundDrains(runtime: Runtime, fleet: FleetFile): Promise<DrainFleet> {
  const closing = new ClosingStack();
  try {
    return await playgroundFleet(runtime, fleet, closing);
  } finally {
    await closing.close();
  }
}

async function playgroundFleet(
  runtime: Runtime,
  fleet: FleetFile,
  closing: ClosingStack,
): Promise<DrainFleet> {
  const opened = fleet.clusters.map(async (cluster): Promise<readonly DrainStore[]> => {
    const client = closing.use(await clusterClient(runtime, cluster));
    if (!(await probeApiServer(client)).ok) return [];
    return [{ ...(await readStore(client, defaultNamespace)), geoTag: cluster.geoTag }];
  });
  const stores = (await Promise.all(opened)).flat();
  const geoTags = fleet.clusters.map(({ geoTag }) => geoTag);
  return {
    stores,
    geoTags,
    unreachable: geoTags.filter((tag) => !stores.some(({ geoTag }) => geoTag === tag)),
  };
}

/** @param namespace the operator's namespace. Default: the one that has the operator's state. */
export async function realFleet(client: KubeClient, namespace: string | undefined): Promise<DrainFleet> {
  const store = await readStore(client, namespace ?? (await operatorNamespace(client)));
  return { stores: [store], geoTags: store.state?.geoTags, unreachable: [] };
}

async function operatorNamespace(client: KubeClient): Promise<string> {
  let found: readonly string[];
  let searched = "any namespace; check that the operator is running and supports drains";
  try {
    const { items } = await client.list<ConfigMap>(configMapType, {
      fieldSelector: `metadata.name=${fleetStateName}`,
    });
    found = items.map(({ metadata }) => metadata.namespace ?? "");
  } catch (error) {
    if (!isForbidden(error)) throw error;
    const candidates = [...new Set([client.namespace, defaultNamespace, "meridian"])];
    found = (await Promise.all(candidates.map((namespace) => ifHasState(client, namespace)))).flat();
    searched = `${candidates.join(", ")}, and RBAC forbids searching all namespaces; check that you may get ConfigMaps in the operator's namespace`;
  }
  if (found.length === 1) return found[0]!;
  throw new MeridianError(
    "RequestFailed",
    found.length === 0
      ? `cannot find the operator: the ConfigMap ${fleetStateName} cannot be read in ${searched}, or specify --namespace`
      : `an operator has run in each of the namespaces ${found.join(", ")}; choose one with --namespace`,
  );
}

async function ifHasState(client: KubeClient, namespace: string): Promise<readonly string[]> {
  try {
    await client.get(configMapType, { namespace, name: fleetStateName });
    return [namespace];
  } catch (error) {
    if (isForbidden(error) || isNotFound(error)) return [];
    throw error;
  }
}

function suggestRealCluster(error: unknown): never {
  if (!(error instanceof MeridianError) || error.code !== "NotRunning") throw error;
  throw new MeridianError(
    "NotRunning",
    `${error.message}; for a real cluster, specify --context or --kubeconfig`,
  );
}

function withRemedy(error: unknown): unknown {
  if (!isApiError(error)) return error;
  const { code, reason, namespace, message } = error;
  let remedy = "try again";
  if (code === 403)
    remedy = `you need get, list, create, update and delete on ConfigMaps in the namespace ${namespace}; docs/drain.md has the Role`;
  else if (code === 401 || reason === "CredentialUnavailable")
    remedy = "log in again, or check the kubeconfig's credentials";
  else if (code === 404) remedy = "check --namespace";
  else if (code === 0 || code >= 500)
    remedy =
      "check the kubeconfig and the network; if this API server is down, use the --context of another cluster that has the peer key";
  return new MeridianError("RequestFailed", `${message}; ${remedy}`, { cause: error });
}
