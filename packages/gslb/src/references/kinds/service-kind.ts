import { objectKey, type Service } from "@meridian/kube";
import { exposedAddressesAnnotation } from "../../resources/gslb-annotations.ts";
import { serviceObjects } from "../../resources/object-kind.ts";
import { externalAddresses } from "../exposed-services.ts";
import { nodeAddresses } from "../addresses/node-addresses.ts";
import {
  annotatedHost,
  addressesFrom,
  addressProblem,
  routed,
  teardownOf,
  type ObjectAddresses,
  type ReferenceKind,
} from "./reference-kind.ts";
import type { RecordedReads } from "../reference-source.ts";

/** A Service: an annotation of the Gslb names the host. */
export const serviceKind: ReferenceKind = {
  objects: serviceObjects,
  routing(service: Service, gslb) {
    const host = annotatedHost(gslb, "Service");
    if (host.is !== "found") return host;
    const { name = "", namespace = "" } = service.metadata;
    const frontend = { outage: teardownOf(service, externalAddresses(service)) };
    return routed([{ host: host.object, frontend, backends: [{ is: "service", namespace, name }] }]);
  },
  objectAddresses: (object, { reads }) => serviceAddresses(object, reads),
};

function serviceAddresses(service: Service, reads: RecordedReads): ObjectAddresses {
  const { type = "ClusterIP" } = service.spec ?? {};
  const addresses = externalAddresses(service);
  if (addresses.length > 0 || type === "LoadBalancer") return addressesFrom(addresses);
  if (type === "NodePort") return nodeAddresses(service, reads);
  return addressProblem(
    `Service ${objectKey(service.metadata)} is of type ${type}; it must be LoadBalancer or NodePort, or the annotation ${exposedAddressesAnnotation} or spec.externalIPs must list its addresses`,
  );
}
