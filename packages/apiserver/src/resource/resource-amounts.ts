import { formatQuantity, parseQuantity } from "@meridian/kube";

/** Quantities by resource name, as in `resources.requests` or a quota's `spec.hard`. */
export type ResourceList = Readonly<Record<string, string>>;

/** A quantity in units of 10^-9. */
export interface Amount {
  readonly nanos: bigint;
  /** Whether it is formatted with a suffix such as `Mi`. */
  readonly binary: boolean;
}

export type Amounts = ReadonlyMap<string, Amount>;

export const zero: Amount = { nanos: 0n, binary: false };

export function count(units: number): Amount {
  return { nanos: BigInt(units) * 1_000_000_000n, binary: false };
}

/** Skips malformed quantities, which an older version may have stored. */
export function amountsOf(list: ResourceList | undefined): Amounts {
  const amounts = new Map<string, Amount>();
  for (const [name, value] of Object.entries(list ?? {})) {
    const text = String(value);
    const quantity = parseQuantity(text);
    if (quantity !== undefined) amounts.set(name, { nanos: quantity.nanos, binary: text.endsWith("i") });
  }
  return amounts;
}

export function formatAmount(amount: Amount): string {
  return formatQuantity(amount, amount.binary ? "BinarySI" : "DecimalSI");
}

export function resourceListOf(amounts: Amounts): ResourceList {
  return Object.fromEntries([...amounts].map(([name, amount]) => [name, formatAmount(amount)]));
}

export function sum(all: Iterable<Amounts>): Amounts {
  return combine(all, add);
}

function add(a: Amount, b: Amount): Amount {
  return { nanos: a.nanos + b.nanos, binary: a.nanos === 0n ? b.binary : a.binary };
}

/** Takes the largest amount of each resource. */
export function max(all: Iterable<Amounts>): Amounts {
  return combine(all, (a, b) => (b.nanos > a.nanos ? b : a));
}

function combine(all: Iterable<Amounts>, operation: (a: Amount, b: Amount) => Amount): Amounts {
  const result = new Map<string, Amount>();
  for (const amounts of all) {
    for (const [name, amount] of amounts) {
      const before = result.get(name);
      result.set(name, before === undefined ? amount : operation(before, amount));
    }
  }
  return result;
}

export interface Requirements {
  readonly requests?: ResourceList;
  readonly limits?: ResourceList;
}

export interface ContainerResources {
  readonly name: string;
  readonly resources?: Requirements;
  readonly restartPolicy?: string;
}

export interface PodResources {
  readonly containers?: readonly ContainerResources[] | null;
  readonly initContainers?: readonly ContainerResources[];
  readonly resources?: Requirements;
}

/**
 * Returns a Pod's peak requests or limits, without overhead. Init containers run one at a time, beside the sidecars
 * that started before them. Pod-level resources replace the containers' totals.
 */
export function podTotal(spec: PodResources, field: keyof Requirements): Amounts {
  const of = ({ resources }: { readonly resources?: Requirements }): Amounts => amountsOf(resources?.[field]);
  const sidecars = new Map<string, Amount>();
  const stages: Amounts[] = [];
  for (const container of spec.initContainers ?? []) {
    // A resource that only the sidecars use cannot peak here.
    const stage = new Map<string, Amount>();
    for (const [name, amount] of of(container)) stage.set(name, add(sidecars.get(name) ?? zero, amount));
    stages.push(stage);
    if (container.restartPolicy === "Always") for (const [name, amount] of stage) sidecars.set(name, amount);
  }
  const running = sum([...(spec.containers ?? []).map(of), sidecars]);
  return new Map([...max([running, ...stages]), ...of(spec)]);
}
