import { labelSelectorFromSpec, objectKey, type Service } from "@meridian/kube";
import { exposedAddressesAnnotation } from "../../resources/gslb-annotations.ts";
import { excludedLabel, nodeObjects, type Node } from "../../resources/node.ts";
import { unavailableKind } from "../find-object.ts";
import { addressesFrom, addressesOfMissing, type ObjectAddresses } from "../kinds/reference-kind.ts";
import type { RecordedReads } from "../reference-source.ts";

/**
 * The addresses of a NodePort Service: those of the ready nodes, in the Service's IP families. With
 * `externalTrafficPolicy: Local`, only nodes with a ready endpoint count, because the others drop the traffic. Internal
 * addresses are used only if none of these nodes has an external one.
 */
export function nodeAddresses(service: Service, reads: RecordedReads): ObjectAddresses {
  const unavailable = unavailableKind(reads, nodeObjects);
  if (unavailable !== undefined) {
    const reached = addressesOfMissing(unavailable);
    const advice = `list the addresses of Service ${objectKey(service.metadata)} in the Gslb's annotation ${exposedAddressesAnnotation}`;
    return { ...reached, problems: reached.problems.map((problem) => `${problem}; ${advice}`) };
  }
  const { spec, metadata } = service;
  const isLocal = spec?.externalTrafficPolicy === "Local";
  const nodes = isLocal ? nodesBehind(objectKey(metadata), reads) : reads.select(nodeObjects, everyNode);
  const ready = nodes.filter(takesTraffic);
  const families = spec?.ipFamilies ?? ["IPv4", "IPv6"];
  const addressesOf = (type: string): readonly string[] =>
    ready
      .flatMap(({ status }) => status?.addresses ?? [])
      .filter((each) => each.type === type && families.includes(each.address.includes(":") ? "IPv6" : "IPv4"))
      .map(({ address }) => address);
  const external = addressesOf("ExternalIP");
  const addresses = external.length > 0 ? external : addressesOf("InternalIP");
  if (addresses.length > 0) return addressesFrom(addresses.map((ip) => ({ ip })));
  const which = isLocal ? " with a ready endpoint (externalTrafficPolicy is Local)" : "";
  const lacking = `NodePort Service ${objectKey(metadata)} has no address: no ready node${which} has an ${families.join(" or ")} address`;
  return { ...addressesFrom([]), lacking };
}

const everyNode = labelSelectorFromSpec({});

function nodesBehind(serviceKey: string, reads: RecordedReads): readonly Node[] {
  return reads.readyNodes(serviceKey).flatMap((name) => reads.get(nodeObjects, name) ?? []);
}

function takesTraffic({ metadata, status }: Node): boolean {
  const isReady = (status?.conditions ?? []).some(
    (condition) => condition.type === "Ready" && condition.status === "True",
  );
  return isReady && metadata.labels?.[excludedLabel] === undefined;
}
