import {
  deepEqual,
  internalError,
  invalid,
  invalidValue,
  type StatusCause,
  StatusError,
} from "@meridian/kube";
import { type AdmissionPlugin, type AdmissionRequest, isFor } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import { candidates, familiesOf, ipRange, portRange, type Range } from "../context/service-ranges.ts";
import { defaultObject, validateObject } from "../decoding/prepare-object.ts";
import { type ObjectRef, refOf } from "../objects/object-store.ts";
import type { ApiObject } from "../resource/definition.ts";
import { familyOf } from "../resource/rules/addresses.ts";
import { Claims } from "./claims.ts";
import {
  type Allocation,
  allocationsOf,
  canonicalIp,
  carryOver,
  defaultFamilies,
  defaultFamilyPolicy,
  missingFamilies,
  needsClusterIps,
  needsHealthCheckPort,
  needsNodePorts,
  type ServiceSpec,
  specOf,
  withSpec,
} from "./service-spec.ts";

/** The admission plugin that assigns and releases the cluster IPs and node ports of Services. */
export function serviceAllocation(context: ApiContext): AdmissionPlugin {
  /** Resolves once every stored Service has its claims. The first allocation waits for it. */
  let repaired: Promise<void> | undefined;
  return (request) => {
    if (!isFor(request, "", "services")) return undefined;
    const claims = new Claims(context, request.resource);
    return {
      allocate: async (service) => {
        await (repaired ??= claims.repair().catch((error: unknown) => {
          repaired = undefined;
          throw error;
        }));
        return allocate(context, service, { request, claims });
      },
      validate: async (service) => {
        if (request.dryRun) return;
        const mayBeRemoved =
          request.operation === "DELETE" || service.metadata.deletionTimestamp !== undefined;
        const kept = mayBeRemoved ? [] : allocationsOf(service);
        const released = allocationsOf(request.oldObject).filter((value) => !kept.includes(value));
        if (released.length > 0) request.onSuccess(await claims.prepareRelease(released, refOf(service)));
      },
    };
  };
}

interface Attempt {
  readonly request: AdmissionRequest;
  readonly claims: Claims;
}

async function allocate(context: ApiContext, service: ApiObject, attempt: Attempt): Promise<ApiObject> {
  const { oldObject, resource } = attempt.request;
  const spec = specOf(service);
  // An older version may have stored zero values, such as `nodePort: 0`.
  const stored = oldObject && defaultObject(resource, oldObject);
  const old = stored && specOf(stored);
  if (old !== undefined) carryOver(spec, old);
  const carried = withSpec(service, spec);
  // A Service that was stored without allocations gets them when its spec changes, so that other writes cannot fail.
  if (deepEqual(carried["spec"], stored?.["spec"])) return { ...service, spec: carried["spec"] };

  defaultFamilyPolicy(spec);
  const requested = withSpec(service, spec);
  try {
    validateObject(resource, requested, { old: oldObject });
  } catch (error) {
    // The caller validates the result and reports these errors.
    if (error instanceof StatusError) return requested;
    throw error;
  }

  const allocator = new Allocator(context, refOf(service), attempt);
  const families = familiesOf(context.serviceRanges);
  const missing = missingFamilies(spec, families);
  if (missing.length === 0) {
    defaultFamilies(spec, families);
    if (needsClusterIps(spec)) await allocator.assignClusterIps(spec);
  } else if (old === undefined || missingFamilies(old, families).length === 0)
    throw allocator.invalidService(missing);
  await allocator.assignNodePorts(spec);
  return withSpec(service, spec);
}

/** Makes the claims of one attempt to write a Service. */
class Allocator {
  readonly #context: ApiContext;
  readonly #owner: ObjectRef;
  readonly #attempt: Attempt;
  /** The values of the stored Service, and those claimed since. */
  readonly #held: Set<Allocation>;

  constructor(context: ApiContext, owner: ObjectRef, attempt: Attempt) {
    this.#context = context;
    this.#owner = owner;
    this.#attempt = attempt;
    this.#held = new Set(allocationsOf(attempt.request.oldObject));
  }

  invalidService(causes: readonly StatusCause[]): StatusError {
    return invalid({ group: "", kind: "Service" }, this.#owner.name, causes);
  }

  async assignClusterIps(spec: ServiceSpec): Promise<void> {
    const addresses: string[] = [];
    for (const [index, family] of (spec.ipFamilies ?? []).entries()) {
      const cidrs = (await this.#cidrs()).filter((cidr) => familyOf(cidr) === family);
      const ranges = cidrs.map(ipRange);
      const requested = spec.clusterIPs?.[index];
      addresses.push(requested ?? (await this.#claimAny(ranges, "a cluster IP")));
      const ip = canonicalIp(requested ?? "");
      if (ip === undefined || this.#held.has(ip)) continue;
      const problem = await this.#claimRequested(ip, { ranges, noun: "IP", valid: cidrs.join(", ") });
      if (problem === undefined) continue;
      throw this.invalidService([
        invalidValue("spec.clusterIPs", spec.clusterIPs ?? [], `failed to allocate IP ${ip}: ${problem}`),
      ]);
    }
    spec.clusterIP = addresses[0];
    spec.clusterIPs = addresses;
  }

  async assignNodePorts(spec: ServiceSpec): Promise<void> {
    const { nodePorts } = this.#context.serviceRanges;
    const ranges = [portRange(nodePorts)];
    const claim = async (field: string, port: number | undefined): Promise<void> => {
      if (port === undefined || this.#held.has(port)) return;
      const problem = await this.#claimRequested(port, {
        ranges,
        noun: "port",
        valid: `${nodePorts.min}-${nodePorts.max}`,
      });
      if (problem !== undefined) throw this.invalidService([invalidValue(field, port, problem)]);
    };
    const { ports = [], healthCheckNodePort } = spec;
    if (spec.type === "ExternalName") return;
    for (const [index, { nodePort }] of ports.entries())
      await claim(`spec.ports[${index}].nodePort`, nodePort);
    if (healthCheckNodePort !== undefined && ports.some(({ nodePort }) => nodePort === healthCheckNodePort)) {
      throw this.invalidService([
        invalidValue("spec.healthCheckNodePort", healthCheckNodePort, "provided port is already allocated"),
      ]);
    }
    await claim("spec.healthCheckNodePort", healthCheckNodePort);

    for (const port of needsNodePorts(spec) ? ports : []) {
      // The protocols of one port share a node port.
      port.nodePort ??= ports.find((other) => other.port === port.port && other.nodePort)?.nodePort;
      port.nodePort ??= await this.#claimAny(ranges, "a node port");
    }
    if (needsHealthCheckPort(spec)) spec.healthCheckNodePort ??= await this.#claimAny(ranges, "a node port");
  }

  /** The configured CIDRs, then those of the ServiceCIDR objects that extend them. */
  async #cidrs(): Promise<readonly string[]> {
    const { objects, registry, serviceRanges } = this.#context;
    const resource = registry.builtIn("networking.k8s.io", "servicecidrs");
    // One that was stored as a custom resource, before the kind was built in, can be invalid.
    const added = (await objects.all(resource)).flatMap((object) =>
      object.metadata.deletionTimestamp === undefined &&
      resource.definition.rules.validate?.(object, undefined).length === 0
        ? (object["spec"] as { readonly cidrs: string[] }).cidrs
        : [],
    );
    return [...new Set([...serviceRanges.cidrs, ...added])];
  }

  /** Returns the reason if the value cannot be claimed. */
  async #claimRequested<Value extends Allocation>(
    value: Value,
    pool: { readonly ranges: readonly Range<Value>[]; readonly noun: string; readonly valid: string },
  ): Promise<string | undefined> {
    const { noun, ranges, valid } = pool;
    if (!ranges.some((range) => range.contains(value))) {
      return `provided ${noun} is not in the valid range. The range of valid ${noun}s is ${valid}`;
    }
    return (await this.#claim(value, true)) ? undefined : `provided ${noun} is already allocated`;
  }

  async #claimAny<Value extends Allocation>(ranges: readonly Range<Value>[], what: string): Promise<Value> {
    for (const range of ranges) {
      for (const value of candidates(range, this.#context.runtime.random.float())) {
        if (!this.#held.has(value) && (await this.#claim(value, false))) return value;
      }
    }
    throw internalError(
      `failed to allocate ${what} for Service "${this.#owner.name}": range is full; delete Services or extend the range`,
    );
  }

  async #claim(value: Allocation, requested: boolean): Promise<boolean> {
    const { claims, request } = this.#attempt;
    const reservation = await claims.reserve(value, this.#owner, { dryRun: request.dryRun, requested });
    if (reservation === undefined) return false;
    request.onFailure(reservation.cancel);
    this.#held.add(value);
    return true;
  }
}
