/** The objects that kube-apiserver creates for itself. */
import { formatTime, type JsonObject } from "@meridian/kube";
import type { Endpoint } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { Reconciler } from "../context/reconciler.ts";
import { ipRange } from "../context/service-ranges.ts";
import type { ApiObject } from "../resource/definition.ts";
import { familyOf } from "../resource/rules/addresses.ts";
import { systemPriorities } from "../resource/rules/nodes.ts";
import { updateObject } from "../verbs/update-object.ts";
import { ensureObject, type ProvidedObject, resourceOf, storageKeyOf } from "./ensure-object.ts";

const name = "kubernetes";
const namespace = "default";
const endpointsType = { apiVersion: "v1", kind: "Endpoints" };

interface Subset {
  readonly addresses?: readonly { readonly ip: string }[];
  readonly ports?: readonly JsonObject[];
}

/** `advertised` is this server's address, which becomes an endpoint of the Service `default/kubernetes`. */
export function systemObjects(context: ApiContext, advertised: Endpoint | undefined): Reconciler {
  const { cidrs } = context.serviceRanges;
  const provided: readonly ProvidedObject[] = [
    { object: { apiVersion: "v1", kind: "Namespace", metadata: { name: "kube-node-lease" } } },
    {
      object: {
        apiVersion: "networking.k8s.io/v1",
        kind: "ServiceCIDR",
        metadata: { name },
        spec: { cidrs },
      },
    },
    { object: kubernetesService(ipRange(cidrs[0] ?? "").at(0), advertised?.port ?? 443) },
    kubernetesEndpoints(advertised),
    ...[...systemPriorities].map(([name, value]) => ({
      object: { apiVersion: "scheduling.k8s.io/v1", kind: "PriorityClass", metadata: { name }, value },
    })),
  ];
  const keys = [...provided, kubernetesSlice([])].map(({ object }) => storageKeyOf(context, object));
  // There is one item, because the objects are few and rarely change.
  const item = "system objects";
  return {
    prefixes: keys,
    itemOf: (key) => (keys.includes(key) ? item : undefined),
    allItems: () => Promise.resolve([item]),
    reconcile: async (_, atStart) => {
      const results = await Promise.allSettled(provided.map((each) => ensureObject(context, each, atStart)));
      await Promise.all([mirrorEndpoints(context), markCidrReady(context)]);
      for (const result of results) if (result.status === "rejected") throw result.reason;
      return "done";
    },
  };
}

function kubernetesService(clusterIP: string, targetPort: number): ApiObject {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, namespace, labels: { component: "apiserver", provider: "kubernetes" } },
    spec: { clusterIP, ports: [{ name: "https", port: 443, targetPort }] },
  };
}

/**
 * Each server keeps its own address in the list. A server that starts clears the list, and those that are still running
 * add themselves again. That removes stopped servers without the periodic writes that leases would need.
 */
function kubernetesEndpoints(advertised: Endpoint | undefined): ProvidedObject {
  const metadata = { name, namespace, labels: { "endpointslice.kubernetes.io/skip-mirror": "true" } };
  if (advertised === undefined) return { object: { ...endpointsType, metadata } };
  const { address: ip, port } = advertised;
  const own = { addresses: [{ ip }], ports: [{ name: "https", port, protocol: "TCP" }] };
  return {
    object: { ...endpointsType, metadata, subsets: [own] },
    repair: (current, atStart) => {
      const subsets = atStart ? [] : subsetsOf(current);
      const isListed = subsets.some(
        ({ addresses, ports }) => addresses?.[0]?.ip === ip && ports?.[0]?.["port"] === port,
      );
      return isListed ? current : { ...current, subsets: [...subsets, own] };
    },
  };
}

/** An EndpointSlice has one address type and one set of ports, so it lists the servers that match the first. */
function kubernetesSlice(subsets: readonly Subset[]): ProvidedObject {
  const ports = subsets[0]?.ports ?? [];
  const ips = subsets
    .filter((subset) => subset.ports?.[0]?.["port"] === ports[0]?.["port"])
    .flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip));
  const endpointsOf = (family: unknown): readonly JsonObject[] =>
    ips
      .filter((ip) => familyOf(ip) === family)
      .map((ip) => ({ addresses: [ip], conditions: { ready: true } }));
  const addressType = familyOf(ips[0] ?? "");
  return {
    object: {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { name, namespace, labels: { "kubernetes.io/service-name": name } },
      addressType,
      endpoints: endpointsOf(addressType),
      ports,
    },
    repair: (current) => ({ ...current, endpoints: endpointsOf(current["addressType"]), ports }),
  };
}

async function mirrorEndpoints(context: ApiContext): Promise<void> {
  const stored = await context.objects.read(resourceOf(context, endpointsType), { name, namespace });
  if (stored !== undefined) await ensureObject(context, kubernetesSlice(subsetsOf(stored.object)), false);
}

function subsetsOf(endpoints: ApiObject): readonly Subset[] {
  return (endpoints["subsets"] ?? []) as readonly Subset[];
}

/** kube-controller-manager sets the condition of other ServiceCIDRs, and of this one while it is being deleted. */
async function markCidrReady(context: ApiContext): Promise<void> {
  const resource = context.registry.builtIn("networking.k8s.io", "servicecidrs");
  const stored = await context.objects.read(resource, { name });
  if (stored === undefined || (stored.object["status"] as JsonObject | undefined)?.["conditions"]) return;
  const lastTransitionTime = formatTime(context.runtime.clock.now());
  const ready = {
    type: "Ready",
    status: "True",
    reason: "",
    message: "The default range is ready",
    lastTransitionTime,
  };
  await updateObject({ ...context, admission: [] }, resource, {
    ref: { name },
    target: "status",
    change: (current) => ({ ...current, status: { conditions: [ready] } }),
  });
}
