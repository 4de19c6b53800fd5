import { controllerOf, deepEqual, ownerReferenceTo, type OwnerReference } from "@meridian/kube";
import { localDnsTypeLabels, type DnsEndpoint, type DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isDeletingOrMigrating, isLegacy, typeOfGslb } from "../resources/legacy-gslb.ts";
import { isGslbReference, isPredecessor } from "../resources/owner.ts";
import { dnsEndpointType } from "../resources/resource-types.ts";

/** The DNSEndpoint of a Gslb. It has the Gslb's name and is garbage collected with it. */
export function desiredEndpoint(gslb: Gslb, records: readonly DnsEndpointRecord[]): DnsEndpoint {
  const { name = "", namespace = "" } = gslb.metadata;
  return {
    apiVersion: `${dnsEndpointType.group}/${dnsEndpointType.version}`,
    kind: dnsEndpointType.kind,
    metadata: {
      name,
      namespace,
      labels: localDnsTypeLabels,
      annotations: localDnsTypeLabels,
      ownerReferences: [ownerReferenceTo(gslb, typeOfGslb(gslb))],
    },
    spec: { endpoints: records },
  };
}

/**
 * Applies the records to a stored DNSEndpoint, and returns the same object if nothing differs. Metadata that others
 * added is kept, and so is an existing controller reference. The Gslb becomes the controller if there is none, or if it
 * replaces that controller.
 */
export function withRecords(
  stored: DnsEndpoint,
  gslb: Gslb,
  records: readonly DnsEndpointRecord[],
): DnsEndpoint {
  const owners = stored.metadata.ownerReferences ?? [];
  const kept = owners.filter((owner) => !isReplaced(owner, gslb));
  const isControlled = kept.some(({ controller }) => controller === true);
  // An orphan deletion removes the reference while the Gslb still exists, and that must not be undone.
  const isTerminating = gslb.metadata.deletionTimestamp !== undefined;
  const metadata = {
    ...stored.metadata,
    labels: { ...stored.metadata.labels, ...localDnsTypeLabels },
    annotations: { ...stored.metadata.annotations, ...localDnsTypeLabels },
    ...(isTerminating || (isControlled && kept.length === owners.length)
      ? {}
      : { ownerReferences: isControlled ? kept : [...kept, ownerReferenceTo(gslb, typeOfGslb(gslb))] }),
  };
  const next: DnsEndpoint = { ...stored, metadata, spec: { ...stored.spec, endpoints: records } };
  return deepEqual(next, stored) ? stored : next;
}

/** Whether a stored DNSEndpoint has the desired value in every field that the operator writes. */
export function isUpToDate(
  stored: DnsEndpoint,
  gslb: Gslb,
  records: readonly DnsEndpointRecord[] | undefined,
): boolean {
  if (records === undefined || endpointProblem(stored, gslb) !== undefined) return false;
  return withRecords(stored, gslb, records) === stored;
}

/**
 * Whether a Gslb has, or should get, a DNSEndpoint. One that was garbage collected from a terminating Gslb must not be
 * recreated, and a legacy Gslb must not create one that its successor will create.
 */
export function hasEndpoint(gslb: Gslb, stored: DnsEndpoint | undefined): boolean {
  return stored === undefined ? !isDeletingOrMigrating(gslb) : endpointProblem(stored, gslb) === undefined;
}

/** Why the Gslb may not write a stored DNSEndpoint, or `undefined` if it may. */
export function endpointProblem(stored: DnsEndpoint | undefined, gslb: Gslb): string | undefined {
  const controller = stored === undefined ? undefined : controllerOf(stored);
  if (controller === undefined || controller.uid === gslb.metadata.uid) return undefined;
  const { namespace = "", name = "" } = gslb.metadata;
  if (isReplaced(controller, gslb)) return undefined;
  return `DNSEndpoint ${namespace}/${name} is controlled by ${controller.kind} ${controller.name}; delete it or rename the Gslb`;
}

/** Whether the owner is the Gslb's legacy version, or a deleted Gslb of the same name, whose garbage collection can take any time. */
function isReplaced(owner: OwnerReference, gslb: Gslb): boolean {
  const { name, uid } = gslb.metadata;
  const isSameName = isGslbReference(owner) && owner.name === name && isLegacy(owner) === isLegacy(gslb);
  return isSameName ? owner.uid !== uid : isPredecessor(owner, gslb);
}
