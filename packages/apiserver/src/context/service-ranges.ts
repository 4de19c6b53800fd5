import { cidrContains, parseCidr, formatIpAddress, parseIpAddress } from "@meridian/kube";
import { familyOf, type IpFamily, validateCidr } from "../resource/rules/addresses.ts";

/** The ranges from which Services get their cluster IPs and node ports. */
export interface ServiceRanges {
  /** One CIDR, or one per IP family with the primary family first. */
  readonly cidrs: readonly string[];
  /** Both bounds are inclusive. */
  readonly nodePorts: { readonly min: number; readonly max: number };
}

/** The options of `createApiServer` for Service allocation. */
export interface ServiceRangeOptions {
  /** The range of cluster IPs: one CIDR, or one per IP family with the primary first. Default: `10.96.0.0/16`. */
  readonly serviceCidrs?: readonly string[] | undefined;
  /** The range of node ports, inclusive. Default: 30000 to 32767. */
  readonly nodePortRange?: { readonly min: number; readonly max: number } | undefined;
}

/** @throws RangeError if a range is invalid. */
export function serviceRangesOf(options: ServiceRangeOptions): ServiceRanges {
  const problems = serviceRangeProblems(options);
  if (problems.length > 0) throw new RangeError(problems.join("; "));
  return {
    cidrs: options.serviceCidrs ?? ["10.96.0.0/16"],
    nodePorts: options.nodePortRange ?? { min: 30_000, max: 32_767 },
  };
}

/** Returns the reasons for which `createApiServer` would refuse these ranges. */
export function serviceRangeProblems({ nodePortRange, serviceCidrs }: ServiceRangeOptions): string[] {
  const problems: string[] = [];
  const problem = serviceCidrs && cidrsProblem(serviceCidrs);
  if (problem !== undefined) problems.push(`the cluster IP range "${serviceCidrs?.join()}" ${problem}`);
  const { min = 1, max = 1 } = nodePortRange ?? {};
  if (![min, max].every(Number.isInteger) || min < 1 || min > max || max > 65_535) {
    problems.push(`the node port range ${min}-${max} must be two ports from 1 to 65535, the lower one first`);
  }
  return problems;
}

function cidrsProblem(cidrs: readonly string[]): string | undefined {
  const [problem] = cidrs.flatMap(validateCidr);
  if (problem !== undefined) return problem;
  if (cidrs.length === 0 || new Set(cidrs.map(familyOf)).size < cidrs.length) {
    return "must be one CIDR, or one IPv4 and one IPv6 CIDR";
  }
  return cidrs.some((cidr) => ipRange(cidr).size < 2) ? "must have at least two usable addresses" : undefined;
}

export function familiesOf(ranges: ServiceRanges): readonly IpFamily[] {
  return ranges.cidrs.map(familyOf);
}

/** Consecutive cluster IPs or node ports. */
export interface Range<Value> {
  readonly size: number;
  /** The number of values at the start that are left for Services that request them, for as long as possible. */
  readonly staticSize: number;
  readonly at: (index: number) => Value;
  readonly contains: (value: Value) => boolean;
}

export function portRange({ min, max }: ServiceRanges["nodePorts"]): Range<number> {
  const size = max - min + 1;
  return {
    size,
    staticSize: staticSizeOf(size, { share: 32, max: 128 }),
    at: (index) => min + index,
    contains: (port) => port >= min && port <= max,
  };
}

/** The addresses of a valid CIDR, without its network address and its IPv4 broadcast address. */
export function ipRange(text: string): Range<string> {
  const cidr = parseCidr(text) ?? { address: new Uint8Array(4), prefixLength: 32 };
  const { length } = cidr.address;
  const network = BigInt(`0x${Buffer.from(cidr.address).toString("hex")}`);
  const at = (index: number): string =>
    formatIpAddress(Buffer.from((network + BigInt(index + 1)).toString(16).padStart(length * 2, "0"), "hex"));
  // Automatic allocation uses at most the first 2^32 addresses of an IPv6 range.
  const total = 2 ** Math.min(32, length * 8 - cidr.prefixLength);
  const size = Math.max(0, total - (length === 4 ? 2 : 1));
  return {
    size,
    staticSize: staticSizeOf(total, { share: 16, max: 256 }),
    at,
    contains: (ip) =>
      cidrContains(cidr, parseIpAddress(ip) ?? new Uint8Array()) &&
      ip !== at(-1) &&
      (length > 4 || ip !== at(size)),
  };
}

/** The formula is in the Kubernetes documentation, "Service ClusterIP allocation". */
function staticSizeOf(
  size: number,
  { share, max }: { readonly share: number; readonly max: number },
): number {
  return size <= 16 ? 0 : Math.min(Math.max(16, Math.floor(size / share)), max);
}

/** Yields every value once. Starts at a random one, so that concurrent requests rarely collide. */
export function* candidates<Value>(range: Range<Value>, random: number): Generator<Value> {
  const { size, staticSize } = range;
  const dynamicSize = size - staticSize;
  const start = Math.floor(random * dynamicSize);
  for (let step = 0; step < dynamicSize; step++) yield range.at(staticSize + ((start + step) % dynamicSize));
  for (let index = staticSize - 1; index >= 0; index--) yield range.at(index);
}
