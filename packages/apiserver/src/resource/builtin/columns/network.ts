import type { ApiObject } from "../../definition.ts";
import { objectsAt, sizeAt, textAt, textOf } from "../cells.ts";
import {
  age,
  type Columns,
  firstThree,
  labels,
  list,
  none,
  selector,
  text,
  textsAt,
  unset,
  wide,
} from "./column.ts";

/** The columns of Services and of the networking kinds. */
export const networkColumns: Readonly<Record<string, Columns>> = {
  Service: {
    Type: text("spec.type"),
    "Cluster-IP": text("spec.clusterIP", none),
    "External-IP": externalAddresses,
    "Port(s)": (service) =>
      objectsAt(service, "spec", "ports")
        .map(
          ({ nodePort, port, protocol }) =>
            `${textOf(port)}${nodePort ? `:${textOf(nodePort)}` : ""}/${textOf(protocol)}`,
        )
        .join(",") || none,
    Age: age,
    Selector: wide(labels("spec.selector")),
  },
  Endpoints: { Endpoints: readyEndpoints, Age: age },
  EndpointSlice: {
    AddressType: text("addressType"),
    Ports: (slice) =>
      firstThree(
        objectsAt(slice, "ports").map(({ name, port }) => textOf(port ?? name ?? "*")),
        unset,
      ),
    Endpoints: (slice) => firstThree(textsAt(slice, "endpoints.*.addresses.*"), unset),
    Age: age,
  },
  Ingress: {
    Class: text("spec.ingressClassName", none),
    Hosts: (ingress) => firstThree(textsAt(ingress, "spec.rules.*.host"), "*"),
    Address: (ingress) => loadBalancerAddresses(ingress).join(","),
    Ports: (ingress) => (sizeAt(ingress, "spec", "tls") > 0 ? "80, 443" : "80"),
    Age: age,
  },
  IngressClass: {
    Controller: text("spec.controller"),
    Parameters: (of) => {
      const [kind, group, name] = ["kind", "apiGroup", "name"].map((field) =>
        textAt(of, "spec", "parameters", field),
      );
      return name === "" ? none : `${kind}${group && `.${group}`}/${name}`;
    },
    Age: age,
  },
  NetworkPolicy: { "Pod-Selector": selector("spec.podSelector"), Age: age },
  ServiceCIDR: { CIDRs: list("spec.cidrs.*"), Age: age },
  IPAddress: {
    ParentRef: (of) => {
      const [resource, group, namespace, name] = ["resource", "group", "namespace", "name"].map((field) =>
        textAt(of, "spec", "parentRef", field),
      );
      return `${resource}${group && `.${group}`}/${namespace && `${namespace}/`}${name}`;
    },
  },
};

function externalAddresses(service: ApiObject): string {
  const type = textAt(service, "spec", "type");
  const fixed = textsAt(service, "spec.externalIPs.*");
  if (type === "ExternalName") return textAt(service, "spec", "externalName");
  if (type === "LoadBalancer") return [...loadBalancerAddresses(service), ...fixed].join(",") || "<pending>";
  return fixed.join(",") || none;
}

function loadBalancerAddresses(of: ApiObject): readonly string[] {
  const ingress = objectsAt(of, "status", "loadBalancer", "ingress");
  return [...new Set(ingress.map(({ hostname, ip }) => textOf(ip ?? hostname)))].sort();
}

function readyEndpoints(endpoints: ApiObject): string {
  const subsets = objectsAt(endpoints, "subsets");
  let count = 0;
  // There can be millions of combinations, so those that cannot be shown are only counted.
  const first = subsets.flatMap((subset) => {
    const ips = textsAt(subset, "addresses.*.ip");
    const ports = sizeAt(subset, "ports") === 0 ? undefined : textsAt(subset, "ports.*.port");
    count += ips.length * (ports?.length ?? 1);
    if (ports === undefined) return ips;
    return ports
      .slice(0, 3)
      .flatMap((port) =>
        ips.slice(0, 3).map((ip) => (ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`)),
      );
  });
  return firstThree(first, subsets.length === 0 ? none : "", count);
}
