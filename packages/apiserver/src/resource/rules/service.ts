import {
  isJsonArray,
  type JsonObject,
  validateDns1123Label,
  validateDns1123Subdomain,
  validateQualifiedName,
} from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import {
  checkLoadBalancerStatus,
  checkOnePerFamily,
  familyOf,
  validateCidr,
  validateEndpointIp,
} from "./addresses.ts";
import { checkLabels, checkPort, checkPortOrName, checkUnique, protocols, validateIp } from "./checks.ts";
import { defaulter, derived, each, when, withDefaults } from "./defaults.ts";
import { type Field, validator } from "./field.ts";

/** Whether a Service's spec accepts traffic from outside the cluster, and so has an `externalTrafficPolicy`. */
export function isExternal(spec: { readonly type?: unknown; readonly externalIPs?: unknown }): boolean {
  const { type, externalIPs } = spec;
  if (type === "ClusterIP") return isJsonArray(externalIPs) && externalIPs.length > 0;
  return type === "NodePort" || type === "LoadBalancer";
}

const isLoadBalancer = (spec: JsonObject): boolean => spec["type"] === "LoadBalancer";

/** Cluster IPs, IP families and node ports are assigned by the admission plugin in `service-allocation/`. */
export const serviceRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      type: "ClusterIP",
      clusterIPs: derived(({ clusterIP }) => (clusterIP ? [clusterIP] : undefined)),
      ports: each({ protocol: "TCP", targetPort: (target, port) => target || port["port"] }),
      sessionAffinity: "None",
      sessionAffinityConfig: (config, { sessionAffinity }) => {
        if (sessionAffinity === "None") return undefined;
        return withDefaults(config ?? {}, { clientIP: { timeoutSeconds: 10_800 } });
      },
      externalTrafficPolicy: when(isExternal, "Cluster"),
      internalTrafficPolicy: (policy, { type }) =>
        type === "ExternalName" ? undefined : (policy ?? "Cluster"),
      allocateLoadBalancerNodePorts: when(isLoadBalancer, true),
    },
    status: { loadBalancer: { ingress: each({ ipMode: derived(({ ip }) => (ip ? "VIP" : undefined)) }) } },
  }),
  validate: validator((service) => {
    const spec = service.at("spec");
    spec.at("type").oneOf(["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"]);
    checkLabels(spec.at("selector"));
    checkServicePorts(spec);
    if (spec.at("type").text === "ExternalName") checkExternalName(spec);
    else checkClusterIps(spec);
    for (const address of spec.at("externalIPs").items) address.matches(validateEndpointIp);
    checkTrafficPolicies(spec);
    checkLoadBalancer(spec, service.at("status.loadBalancer"));
  }),
};

/** Checks the fields that the ports of a Service and of Endpoints share. */
export function checkNamedPorts(ports: readonly Field[]): void {
  for (const port of ports) {
    if (ports.length > 1) port.at("name").require();
    port.at("name").ifPresent?.matches(validateDns1123Label);
    checkPort(port.at("port"));
    port.at("protocol").oneOf(protocols);
    port.at("appProtocol").ifPresent?.matches(validateQualifiedName);
  }
}

function checkServicePorts(spec: Field): void {
  const type = spec.at("type").text;
  if (type !== "ExternalName" && spec.at("clusterIPs").item(0).text !== "None") spec.at("ports").require();
  const ports = spec.at("ports").items;
  checkNamedPorts(ports);
  checkUnique(ports.flatMap((port) => port.at("name").ifPresent ?? []));
  checkUnique(ports, (port) => `${port.at("port").number}/${port.at("protocol").text}`);
  const nodePorts = new Set<string>();
  for (const port of ports) {
    checkPortOrName(port.at("targetPort"));
    const nodePort = port.at("nodePort");
    if (nodePort.isEmpty) continue;
    if (type === "ClusterIP") nodePort.forbidden("may not be used when `type` is 'ClusterIP'");
    const key = `${nodePort.number}/${port.at("protocol").text}`;
    if (nodePorts.has(key)) nodePort.duplicate();
    nodePorts.add(key);
  }
}

function checkExternalName(spec: Field): void {
  for (const name of ["clusterIPs", "ipFamilies", "ipFamilyPolicy"]) {
    spec.at(name).ifPresent?.forbidden("may not be set for ExternalName services");
  }
  spec
    .at("externalName")
    .require()
    ?.matches((text) => validateDns1123Subdomain(text.replace(/\.$/, "")));
}

function checkClusterIps(spec: Field): void {
  const primary = spec.at("clusterIP");
  const list = spec.at("clusterIPs");
  const families = spec.at("ipFamilies");
  const policy = spec.at("ipFamilyPolicy");
  const type = spec.at("type").text;
  policy.oneOf(["PreferDualStack", "RequireDualStack", "SingleStack"]);
  for (const family of families.items) family.oneOf(["IPv4", "IPv6"]);
  checkUnique(families.items);
  if (policy.text === "SingleStack" && Math.max(list.items.length, families.items.length) > 1) {
    policy.invalid("must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified");
  }

  if (!list.isEmpty && list.item(0).text !== primary.text) {
    list.invalid(
      primary.isEmpty
        ? "must be empty when `clusterIP` is not specified"
        : "first value must match `clusterIP`",
    );
  } else if (primary.text === "None") {
    if (list.items.length > 1) list.invalid("'None' must be the first and only value");
    if (type === "NodePort" || type === "LoadBalancer") {
      list.item(0).invalid(`may not be set to 'None' for ${type} services`);
    }
  } else {
    checkOnePerFamily(list, validateIp);
    for (const [index, address] of list.items.entries()) {
      const family = families.item(index);
      if (family.isSet && validateIp(address.text).length === 0 && familyOf(address.text) !== family.text) {
        address.invalid(`expected an ${family.text} value as indicated by \`ipFamilies[${index}]\``);
      }
    }
  }

  // A secondary address may be added or removed, but none may be replaced.
  for (const address of list.items) {
    if (address.old.isSet && address.changed) address.invalid("may not change once set", list.value);
  }
}

function checkTrafficPolicies(spec: Field): void {
  spec.at("sessionAffinity").oneOf(["ClientIP", "None"]);
  spec.at("sessionAffinityConfig.clientIP.timeoutSeconds").between(1, 86_400);
  spec.at("internalTrafficPolicy").oneOf(["Cluster", "Local"]);
  spec.at("trafficDistribution").oneOf(["PreferClose", "PreferSameZone", "PreferSameNode"]);

  const policy = spec.at("externalTrafficPolicy");
  const type = spec.at("type").text;
  if (isExternal({ type, externalIPs: spec.at("externalIPs").value })) policy.oneOf(["Cluster", "Local"]);
  else policy.ifPresent?.invalid("may only be set for externally-accessible services");

  const healthCheck = spec.at("healthCheckNodePort");
  if (type !== "LoadBalancer" || policy.text !== "Local") {
    healthCheck.ifPresent?.invalid(
      "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
    );
  } else if (healthCheck.changed && !healthCheck.old.isEmpty) healthCheck.forbidden("field is immutable");
}

function checkLoadBalancer(spec: Field, status: Field): void {
  const className = spec.at("loadBalancerClass");
  const ranges = spec.at("loadBalancerSourceRanges").reportedAt("spec.LoadBalancerSourceRanges");
  for (const range of ranges.items) range.matches((text) => validateCidr(text.trim()));
  if (spec.at("type").text !== "LoadBalancer") {
    for (const field of [className, ranges.ifPresent, spec.at("allocateLoadBalancerNodePorts")]) {
      if (field?.isSet) field.forbidden("may only be used when `type` is 'LoadBalancer'");
    }
    status.at("ingress").ifPresent?.forbidden("may only be used when `spec.type` is 'LoadBalancer'");
    return;
  }
  className.ifPresent?.matches(validateQualifiedName);
  if (className.changed && !spec.at("type").changed) className.invalid("may not change once set");
  checkLoadBalancerStatus(status);
}
