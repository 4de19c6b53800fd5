/** Compute resources of Pods and containers: defaults, validation and the QoS class. */
import { formatQuantity, isJsonObject, type Json, type JsonObject } from "@meridian/kube";
import { type ContainerResources, podTotal, resourceListOf } from "../../resource-amounts.ts";
import { nanosOf, textsOf } from "../checks.ts";
import { type FieldDefault, ifSet, withDefaults } from "../defaults.ts";
import { type Field, fieldOf } from "../field.ts";
import {
  checkResourceNames,
  checkResourceQuantities,
  isContainerResource,
  isExtendedResource,
} from "../resource-names.ts";

const cpuAndMemory: readonly string[] = ["cpu", "memory"];
const nanosPerMilli = 1_000_000n;

/** Rounds each quantity of a resource list up to a thousandth. */
export const roundedToMillis: FieldDefault = (list) => {
  if (!isJsonObject(list)) return list;
  let rounded: Record<string, Json> | undefined;
  for (const name in list) {
    const nanos = nanosOf(fieldOf(list[name])) ?? 0n;
    const excess = nanos % nanosPerMilli;
    if (excess > 0n)
      (rounded ??= { ...list })[name] = formatQuantity(
        { nanos: nanos - excess + nanosPerMilli },
        "DecimalSI",
      );
  }
  return rounded ?? list;
};

export const resourceDefaults: FieldDefault = ifSet({ limits: roundedToMillis, requests: roundedToMillis });

/** If a Pod has its own limits, its requests default to the total of its containers, or else to the limits. */
export function podLevelResourceDefaults(resources: Json | undefined, spec: JsonObject): Json | undefined {
  const limits = fieldOf(resources).at("limits");
  if (resources === undefined || limits.isEmpty) return resources;
  const containers = (name: string) =>
    fieldOf(spec[name]).items.map(({ value }) => (value ?? {}) as unknown as ContainerResources);
  const total = podTotal(
    { containers: containers("containers"), initContainers: containers("initContainers") },
    "requests",
  );
  const requested = resourceListOf(new Map([...total].filter(([name]) => cpuAndMemory.includes(name))));
  return withDefaults(resources, { requests: { ...textsOf(limits), ...requested } });
}

export function qosClassOf(spec: Field): "BestEffort" | "Burstable" | "Guaranteed" {
  const containers = [...spec.at("containers").items, ...spec.at("initContainers").items];
  const owners = spec.at("resources").isSet ? [spec] : containers;
  const amounts = owners.flatMap((owner) =>
    cpuAndMemory.map((name) => ({
      request: nanosOf(owner.at("resources.requests").item(name)) ?? 0n,
      limit: nanosOf(owner.at("resources.limits").item(name)) ?? 0n,
    })),
  );
  if (amounts.every(({ request, limit }) => request <= 0n && limit <= 0n)) return "BestEffort";
  return amounts.every(({ request, limit }) => limit > 0n && request === limit) ? "Guaranteed" : "Burstable";
}

export function checkResources(resources: Field): void {
  const limits = resources.at("limits");
  const requests = resources.at("requests");
  for (const list of [limits, requests]) {
    checkResourceNames(list, isContainerResource);
    checkResourceQuantities(list);
  }
  for (const name of requests.keys) {
    const request = requests.item(name);
    const limit = limits.item(name);
    const excess = (nanosOf(request) ?? 0n) - (nanosOf(limit) ?? 0n);
    const mustEqualLimit = isExtendedResource(name) || name.startsWith("hugepages-");
    if (!limit.isSet) {
      if (mustEqualLimit) limits.required(`${name} cannot be overcommitted, so it needs a limit`);
    } else if (mustEqualLimit && excess !== 0n) {
      requests.invalid(`must be equal to ${name} limit of ${limit.text}`, request.text);
    } else if (excess > 0n) {
      requests.invalid(`must be less than or equal to ${name} limit of ${limit.text}`, request.text);
    }
  }
}
