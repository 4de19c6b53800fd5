import { pick, type Integers } from "../fuzz-seed.ts";

/** A Gslb with its Ingress, its backend and its proxy. */
export interface App {
  readonly kind: "app";
  readonly namespace: string;
  readonly name: string;
  /** The first three bytes of its addresses. */
  readonly network: string;
  readonly hasGslb: boolean;
  readonly hosts: number;
  readonly services: number;
  readonly addresses: number;
  /** Makes the Ingress large enough to be ignored. */
  readonly pathLength: number;
  readonly isBackendReady: boolean;
  readonly isProxyReady: boolean;
}

/** A DNSEndpoint with `size` names, or an unused Ingress of `size` kB. Size 0 means that it does not exist. */
export interface Filler {
  readonly kind: "records" | "unused";
  readonly namespace: string;
  readonly name: string;
  readonly size: number;
}

export type TenantObject = App | Filler;

export const namespaces: readonly string[] = ["t0", "t1", "t2"];
export const hostsMax = 200;
export const recordsMax = 900;

/** The state in which everything is healthy, and fits the budget. */
export const smallObjects: readonly TenantObject[] = namespaces.flatMap((namespace, at) =>
  [0, 1].flatMap((index): TenantObject[] => [
    {
      kind: "app",
      namespace,
      name: `app${index}`,
      network: `198.18.${2 * at + index}`,
      hasGslb: true,
      hosts: 2,
      services: 1,
      addresses: 1,
      pathLength: 0,
      isBackendReady: true,
      isProxyReady: true,
    },
    { kind: "records", namespace, name: `records${index}`, size: 0 },
    { kind: "unused", namespace, name: `unused${index}`, size: 0 },
  ]),
);

/** Changes one property of an object. */
export function changed(object: TenantObject, integer: Integers): TenantObject {
  const oneOf = <T>(...values: readonly T[]): T => pick(values, integer);
  if (object.kind !== "app")
    return {
      ...object,
      size: object.kind === "records" ? oneOf(0, 10, 200, recordsMax) : oneOf(0, 100, 240),
    };
  const change = oneOf<Partial<App>>(
    { hosts: oneOf(1, 5, 20) },
    { hosts: oneOf(40, 60, hostsMax) },
    { services: oneOf(1, 3, 30) },
    { addresses: oneOf(1, 4, 6, 40) },
    { pathLength: oneOf(0, 3_000, 30_000) },
    { hasGslb: !object.hasGslb },
    { isBackendReady: !object.isBackendReady },
    { isProxyReady: !object.isProxyReady },
  );
  return { ...object, ...change };
}

export function namesOf({ namespace, name }: TenantObject, count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${namespace}-${name}-${index}.cloud.example.com`);
}

export function addressesOf({ network, addresses }: App): readonly string[] {
  return Array.from({ length: addresses }, (_, index) => `${network}.${index + 1}`);
}
