/** The names and amounts of compute, storage and quota resources. */
import { validateQualifiedName } from "@meridian/kube";
import { checkNonNegativeQuantity, nanosOf } from "./checks.ts";
import type { Field } from "./field.ts";

const objectCounts =
  /^(?:pods|resourcequotas|services(?:\.nodeports|\.loadbalancers)?|replicationcontrollers|secrets|configmaps|persistentvolumeclaims)$/;
const compute = /^(?:cpu|memory|ephemeral-storage|hugepages-.*)$/;
const requestsAndLimits =
  /^(?:(?:requests|limits)\.(?:cpu|memory|ephemeral-storage)|requests\.(?:storage|hugepages-.*))$/;

export function isContainerResource(name: string): boolean {
  return compute.test(name);
}

/** Extended resources, such as GPUs, are named outside the `kubernetes.io` domain. */
export function isExtendedResource(name: string): boolean {
  return name.includes("/") && !name.includes("kubernetes.io/") && !name.startsWith("requests.");
}

export function isQuotaResource(name: string): boolean {
  return compute.test(name) || requestsAndLimits.test(name) || objectCounts.test(name);
}

/** Checks the keys of a resource list. A name without a domain prefix must satisfy `isStandard`. */
export function checkResourceNames(list: Field, isStandard: (name: string) => boolean): void {
  for (const name of list.keys) {
    const errors = validateQualifiedName(name);
    if (!name.includes("/") && !isStandard(name))
      errors.push("must be a standard resource type or fully qualified");
    for (const detail of errors) list.item(name).invalid(detail, name);
  }
}

/** Checks the values of a resource list. Object counts and extended resources are whole numbers. */
export function checkResourceQuantities(list: Field): void {
  for (const name of list.keys) {
    const quantity = list.item(name);
    checkNonNegativeQuantity(quantity);
    const isWhole = (nanosOf(quantity) ?? 0n) % 1_000_000_000n === 0n;
    if (!isWhole && (isExtendedResource(name) || objectCounts.test(name)))
      quantity.invalid("must be an integer");
  }
}
