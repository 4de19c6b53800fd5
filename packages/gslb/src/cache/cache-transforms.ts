import type { EndpointSlice, ObjectMeta, Service } from "@meridian/kube";
import { indexedMax, isExposed } from "../references/exposed-services.ts";
import { checkedAnnotationsMax, ownAnnotations } from "../resources/gslb-annotations.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";

export const serviceNameLabel = "kubernetes.io/service-name";

/**
 * All namespaces share one watch for each kind, so the spec of a larger Ingress or route is not decoded when it arrives.
 * Only the Gslbs that read it decode it, in their namespace's share of the time.
 */
export const routeEventBytesMax: number = 16 * 1024;

/** Drops the Service fields that are never read, since clusters have many Services. Never write the result back. */
export function trimService({ apiVersion, kind, metadata, spec, status }: Service): Service {
  const { type, clusterIP, clusterIPs, ipFamilies, externalTrafficPolicy, externalIPs, externalName } =
    spec ?? {};
  const { deletionTimestamp } = metadata;
  const labels = firstLabels(metadata.labels);
  const { loadBalancer } = status ?? {};
  const annotations = ownAnnotations({ metadata }, checkedAnnotationsMax);
  const ports = spec?.ports?.map(({ name, port, targetPort, protocol }) => ({
    port,
    ...omitUndefined({ name, targetPort, protocol: protocol === "TCP" ? undefined : protocol }),
  }));
  const selector = isExposed(spec) ? firstLabels(spec?.selector) : undefined;
  return {
    apiVersion,
    kind,
    metadata: { ...identity(metadata), ...omitUndefined({ labels, annotations, deletionTimestamp }) },
    spec: omitUndefined({
      type,
      clusterIP,
      clusterIPs,
      ipFamilies,
      externalTrafficPolicy,
      externalIPs,
      externalName,
      ports,
      selector,
    }),
    ...(loadBalancer === undefined ? {} : { status: { loadBalancer } }),
  };
}

/** Every Gslb behind a proxy may decode the Service, and a map with very many keys is slow to decode. */
function firstLabels(labels: ObjectMeta["labels"]): ObjectMeta["labels"] {
  const names = Object.keys(labels ?? {});
  if (names.length <= indexedMax) return labels;
  return Object.fromEntries(names.slice(0, indexedMax).map((name) => [name, labels![name]!]));
}

/** Keeps only the readiness, first address, node and Pod of each endpoint, and the ports. */
export function trimEndpointSlice(slice: EndpointSlice): EndpointSlice {
  const { apiVersion, kind, metadata, addressType, endpoints, ports } = slice;
  const service = metadata.labels?.[serviceNameLabel];
  const labels = service === undefined ? undefined : { [serviceNameLabel]: service };
  // Only the DNS Service's Pod names are needed, and few other Services have a UDP port.
  const keepsPods = ports?.some(({ protocol }) => protocol === "UDP") === true;
  return {
    apiVersion,
    kind,
    addressType,
    metadata: { ...identity(metadata), ...omitUndefined({ labels }) },
    endpoints: (endpoints ?? []).map(({ addresses, conditions, nodeName, targetRef }) => ({
      // The Kubernetes API gives no meaning to addresses after the first.
      addresses: (addresses ?? []).slice(0, 1),
      ...(conditions?.ready === undefined
        ? {}
        : {
            conditions: omitUndefined({
              ready: conditions.ready,
              terminating: conditions.terminating || undefined,
            }),
          }),
      ...omitUndefined({ nodeName }),
      ...(keepsPods && targetRef?.name !== undefined && { targetRef: { name: targetRef.name } }),
    })),
    ports: (ports ?? []).map(({ name, port, protocol }) => omitUndefined({ name, port, protocol })),
  };
}

/** The metadata that identifies an object and its version. */
export function identity({
  name,
  namespace,
  uid,
  resourceVersion,
  generation,
  creationTimestamp,
}: ObjectMeta): ObjectMeta {
  return omitUndefined({ name, namespace, uid, resourceVersion, generation, creationTimestamp });
}

/** The `namespace/name` of the Service that a slice belongs to. */
export function serviceKeyOf(slice: EndpointSlice): [string] | undefined {
  const name = slice.metadata.labels?.[serviceNameLabel];
  return name === undefined || name === "" ? undefined : [`${slice.metadata.namespace ?? ""}/${name}`];
}
