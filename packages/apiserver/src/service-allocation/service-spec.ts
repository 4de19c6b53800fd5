/** The parts of a Service's spec that depend on its previous state or on the cluster's IP families. Pure. */
import { deepEqual, invalidValue, formatIpAddress, parseIpAddress, type StatusCause } from "@meridian/kube";
import type { ApiObject } from "../resource/definition.ts";
import { familyOf } from "../resource/rules/addresses.ts";
import { isExternal } from "../resource/rules/service.ts";

export interface ServicePort {
  name?: string;
  port?: number;
  nodePort?: number | undefined;
}

/** A mutable copy of a spec. Fields that are `undefined` are left out of the Service. */
export interface ServiceSpec {
  type?: string;
  selector?: Readonly<Record<string, string>>;
  ports?: ServicePort[] | undefined;
  clusterIP?: string | undefined;
  clusterIPs?: readonly string[] | undefined;
  ipFamilies?: readonly string[] | undefined;
  ipFamilyPolicy?: string | undefined;
  externalTrafficPolicy?: string | undefined;
  healthCheckNodePort?: number | undefined;
  allocateLoadBalancerNodePorts?: boolean | undefined;
  loadBalancerClass?: string | undefined;
}

/** A cluster IP in canonical form, or a node port. */
export type Allocation = string | number;

export function specOf(service: ApiObject): ServiceSpec {
  const spec = { ...(service["spec"] as ServiceSpec | undefined) };
  if (spec.ports !== undefined) spec.ports = spec.ports.map((port) => ({ ...port }));
  return spec;
}

export function withSpec(service: ApiObject, spec: ServiceSpec): ApiObject {
  const withoutUnset = (fields: object): object =>
    Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
  return {
    ...service,
    spec: withoutUnset({ ...spec, ports: spec.ports?.map(withoutUnset) }),
    ...(!isLoadBalancer(spec) && { status: { ...(service["status"] as object), loadBalancer: {} } }),
  };
}

export function canonicalIp(text: string): string | undefined {
  const address = parseIpAddress(text);
  return address && formatIpAddress(address);
}

/** The cluster IPs and node ports that a stored Service uses. */
export function allocationsOf(service: ApiObject | undefined): readonly Allocation[] {
  if (service === undefined) return [];
  const { clusterIPs = [], ports = [], healthCheckNodePort } = specOf(service);
  const values = [
    ...clusterIPs.map(canonicalIp),
    ...ports.map(({ nodePort }) => nodePort),
    healthCheckNodePort,
  ];
  return [...new Set(values.flatMap((value) => value || []))];
}

const isLoadBalancer = (spec: ServiceSpec): boolean => spec.type === "LoadBalancer";
const hasIpFamilies = (spec: ServiceSpec): boolean => spec.type !== "ExternalName";
const mayHaveNodePorts = (spec: ServiceSpec): boolean => spec.type === "NodePort" || isLoadBalancer(spec);

export function needsClusterIps(spec: ServiceSpec): boolean {
  return hasIpFamilies(spec) && spec.clusterIP !== "None";
}

export function needsNodePorts(spec: ServiceSpec): boolean {
  return mayHaveNodePorts(spec) && spec.allocateLoadBalancerNodePorts !== false;
}

export function needsHealthCheckPort(spec: ServiceSpec): boolean {
  return isLoadBalancer(spec) && spec.externalTrafficPolicy === "Local";
}

/** Fields that only some Services may have. Those that are `kept` survive an update that omits them. */
const conditionalFields = [
  { applies: hasIpFamilies, kept: true, fields: ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"] },
  { applies: needsHealthCheckPort, kept: true, fields: ["healthCheckNodePort"] },
  { applies: isLoadBalancer, kept: false, fields: ["allocateLoadBalancerNodePorts", "loadBalancerClass"] },
  { applies: isExternal, kept: false, fields: ["externalTrafficPolicy"] },
] as const;

/**
 * Completes an update, so that clients need not know the allocated values: restores those that it omits, and removes
 * those that it leaves unchanged although its new type does not allow them.
 */
export function carryOver(spec: ServiceSpec, old: ServiceSpec): void {
  for (const { applies, kept, fields } of conditionalFields) {
    if (!applies(old)) continue;
    for (const field of fields) {
      if (applies(spec)) Object.assign(spec, kept && !spec[field] && { [field]: old[field] });
      else if (deepEqual(spec[field], old[field])) spec[field] = undefined;
    }
  }
  if (hasIpFamilies(spec)) carryOverClusterIps(spec, old);
  if (mayHaveNodePorts(old)) carryOverNodePorts(spec, old);
}

function carryOverClusterIps(spec: ServiceSpec, old: ServiceSpec): void {
  if (spec.clusterIP && spec.clusterIP !== old.clusterIP && deepEqual(spec.clusterIPs, old.clusterIPs)) {
    spec.clusterIPs = [spec.clusterIP];
  }
  // Only the policy decides whether a dual-stack Service keeps its secondary family.
  for (const field of ["clusterIPs", "ipFamilies"] as const) {
    const [primary, secondary] = old[field] ?? [];
    if (primary === undefined || secondary === undefined) continue;
    if (deepEqual(spec[field], [primary]) || deepEqual(spec[field], old[field])) {
      spec[field] = spec.ipFamilyPolicy === "SingleStack" ? [primary] : old[field];
    }
  }
}

function carryOverNodePorts(spec: ServiceSpec, old: ServiceSpec): void {
  const { ports = [] } = spec;
  const { ports: oldPorts = [] } = old;
  const requested = ports.flatMap(({ nodePort }) => nodePort ?? []);
  if (!mayHaveNodePorts(spec)) {
    const isUnchanged = requested.every((number) => oldPorts.some(({ nodePort }) => nodePort === number));
    if (isUnchanged) for (const port of ports) port.nodePort = undefined;
  } else if (needsNodePorts(spec) && needsNodePorts(old)) {
    for (const port of ports) {
      const previous = oldPorts.find(({ name }) => name === port.name)?.nodePort;
      if (previous !== undefined && !requested.includes(previous)) port.nodePort ??= previous;
    }
  }
}

/** A headless Service without a selector has no addresses that depend on the cluster's families. */
function isFamilyAgnostic(spec: ServiceSpec): boolean {
  return spec.clusterIP === "None" && Object.keys(spec.selector ?? {}).length === 0;
}

function requestedFamilies(spec: ServiceSpec): string[] {
  const { ipFamilies = [], clusterIPs = [] } = spec;
  return [...ipFamilies, ...(needsClusterIps(spec) ? clusterIPs.slice(ipFamilies.length).map(familyOf) : [])];
}

/** Reports the IP families that a Service requires and the cluster lacks. */
export function missingFamilies(spec: ServiceSpec, configured: readonly string[]): StatusCause[] {
  if (!hasIpFamilies(spec) || isFamilyAgnostic(spec)) return [];
  const causes = requestedFamilies(spec).flatMap((family, index) => {
    const field = spec.ipFamilies?.[index] === undefined ? "clusterIPs" : "ipFamilies";
    if (configured.includes(family)) return [];
    return invalidValue(
      `spec.${field}[${index}]`,
      spec[field]?.[index] ?? "",
      `${family} is not configured on this cluster`,
    );
  });
  if (spec.ipFamilyPolicy === "RequireDualStack" && configured.length < 2) {
    const detail = "this cluster is not configured for dual-stack services";
    causes.push(invalidValue("spec.ipFamilyPolicy", spec.ipFamilyPolicy, detail));
  }
  return causes;
}

export function defaultFamilyPolicy(spec: ServiceSpec): void {
  if (hasIpFamilies(spec))
    spec.ipFamilyPolicy ??= isFamilyAgnostic(spec) ? "RequireDualStack" : "SingleStack";
}

export function defaultFamilies(spec: ServiceSpec, configured: readonly string[]): void {
  if (!hasIpFamilies(spec)) return;
  const available = isFamilyAgnostic(spec) ? [...configured, "IPv4", "IPv6"] : configured;
  const families = [...new Set([...requestedFamilies(spec), ...available])];
  spec.ipFamilies = spec.ipFamilyPolicy === "SingleStack" ? families.slice(0, 1) : families;
}
