import { isIP } from "node:net";
import type { ServiceRangeOptions } from "@meridian/apiserver";
import { lastText, type Command, type Invocation } from "../cli/command.ts";
import type { OptionReader } from "../cli/option-values.ts";

const group = "Cluster network options";

export const networkOptions: Command["options"] = [
  {
    name: "service-cluster-ip-range",
    value: "CIDRS",
    group,
    help: "Range of cluster IPs; for dual-stack Services, two CIDRs separated by a comma",
    default: "10.96.0.0/16",
  },
  {
    name: "service-node-port-range",
    value: "MIN-MAX",
    group,
    help: "Range of node ports",
    default: "30000-32767",
  },
  {
    name: "advertise-address",
    value: "ADDR",
    group,
    help: "IP address to list in the endpoints of the Service default/kubernetes",
    default: "--address, or 127.0.0.1 if that is a wildcard",
  },
];

export interface NetworkOptions extends ServiceRangeOptions {
  readonly advertiseAddress?: string | undefined;
}

/** The ranges are checked later, by the API server library. */
export function parseNetworkOptions(invocation: Invocation, reader: OptionReader): NetworkOptions {
  const advertised = lastText(invocation, "advertise-address");
  if (advertised !== undefined && isIP(advertised) === 0) {
    reader.problem(`--advertise-address ${advertised}: must be an IP address, for example 192.0.2.1`);
  }
  const ports = lastText(invocation, "service-node-port-range");
  const bounds = /^(\d+)-(\d+)$/.exec(ports ?? "");
  if (ports !== undefined && bounds === null) {
    reader.problem(`--service-node-port-range ${ports}: must be MIN-MAX, for example 30000-32767`);
  }
  return {
    advertiseAddress: advertised,
    serviceCidrs: lastText(invocation, "service-cluster-ip-range")?.split(","),
    nodePortRange: bounds === null ? undefined : { min: Number(bounds[1]), max: Number(bounds[2]) },
  };
}
