import type { EndpointSlice, Service } from "@meridian/kube";
import type { ReferenceProblem, Server, ServiceRef } from "../decide/gslb-snapshot.ts";
import { serviceObjects } from "../resources/object-kind.ts";
import { backendOfHost, type Backend, type ServiceBackend } from "./backend.ts";
import type { RecordedReads } from "./reference-source.ts";
import { targetPorts, type ServicePort } from "./service-ports.ts";

export type HostBackends = Pick<Server, "services" | "unverifiable" | "isServedWithoutService">;

/** A backend after ExternalName Services were followed and its port was checked. */
interface CheckedBackend {
  readonly service?: ServiceRef;
  readonly unverifiable?: string | undefined;
}

/** Limits chains of ExternalName Services, which can form a loop. */
const aliasesMax = 8;

/** Finds the Services whose endpoints decide the health of a Gslb's hosts. */
export class BackendServices {
  readonly #reads: RecordedReads;
  readonly #assumesHealthy: boolean;
  readonly #missingPorts = new Set<string>();
  /** Messages about Services whose health check is coarser than their routing. */
  readonly #notes = new Set<string>();
  /** Many hosts can share one backend object. */
  readonly #checked = new Map<Backend, CheckedBackend>();

  constructor(reads: RecordedReads, { assumesHealthy }: { readonly assumesHealthy: boolean }) {
    this.#reads = reads;
    this.#assumesHealthy = assumesHealthy;
  }

  get problems(): readonly ReferenceProblem[] {
    return [...this.#missingPorts].map((message) => ({ reason: "PortNotFound", message }));
  }

  get notes(): readonly string[] {
    return [...this.#notes];
  }

  of(all: readonly Backend[]): HostBackends {
    // A proxy response counts only if it is the sole backend. Otherwise an HTTP-to-HTTPS redirect would hide an outage.
    const hasOnlyResponses = all.every(isResponse);
    const backends = hasOnlyResponses ? all : all.filter((backend) => !isResponse(backend));
    const services = new Map<string, ServiceRef>();
    const unverifiable = new Set<string>();
    for (const backend of backends) {
      const checked = this.#checked.get(backend) ?? this.#check(backend);
      this.#checked.set(backend, checked);
      if (checked.unverifiable !== undefined) unverifiable.add(checked.unverifiable);
      const { service } = checked;
      if (service === undefined || (checked.unverifiable !== undefined && this.#assumesHealthy)) continue;
      const key = `${service.namespace}/${service.name}`;
      // One usable reference to a Service is enough.
      const other = services.get(key);
      if (other === undefined || other.isRefused === true) services.set(key, service);
      else if (service.isRefused !== true) services.set(key, withPortsOf(other, service));
    }
    const found = { services: [...services.values()] };
    if (unverifiable.size > 0)
      return this.#assumesHealthy
        ? { ...found, isServedWithoutService: true }
        : { ...found, unverifiable: [...unverifiable] };
    if (backends.length === 0 || !hasOnlyResponses) return found;
    this.#notes.add("a host that only has redirects or fixed responses is healthy without any Service");
    return { ...found, isServedWithoutService: true };
  }

  #check(backend: Backend): CheckedBackend {
    if (backend.is === "response" || backend.is === "failure") return {};
    if (backend.is === "unverifiable") return { unverifiable: backend.description };
    const { namespace, name, containerPort, port = containerPort, isRefused } = backend;
    if (isRefused === true) return { service: { namespace, name, isRefused } };
    const service = this.#service(backend);
    if (service === undefined && backend.otherwise !== undefined)
      return { service: { namespace, name, isUnverifiable: true }, unverifiable: backend.otherwise };
    if (service === undefined) return { service: { namespace, name } };
    if (service.spec?.type === "ExternalName") return this.#followAliases(backend, service);
    if (backend.subset)
      this.#notes.add(
        `the health of subset ${backend.subset} is based on all endpoints of Service ${namespace}/${name}; route to a separate Service to check only its Pods`,
      );
    const ports = service.spec?.ports ?? [];
    // A headless Service need not list any port.
    if (port === undefined || ports.length === 0) return { service: { namespace, name } };
    const used =
      typeof containerPort === "number"
        ? findContainerPort(ports, containerPort, this.#reads.slicesOf(`${namespace}/${name}`, "readiness"))
        : findPort(ports, { ...backend, port });
    if (used !== undefined)
      return { service: { namespace, name, ...(ports.length > 1 && { ports: [used.name ?? ""] }) } };
    this.#missingPorts.add(
      `Service ${namespace}/${name} has no port ${port}; correct the backend's port, or add it to the Service's spec.ports`,
    );
    return { service: { namespace, name, isRefused: true } };
  }

  #followAliases({ namespace, name }: ServiceRef, first: Service): CheckedBackend {
    let alias = first;
    for (let count = 0; count < aliasesMax; count++) {
      const externalName = (alias.spec?.externalName ?? "").toLowerCase();
      const target = backendOfHost(externalName, alias.metadata.namespace ?? "");
      const service = this.#service(target);
      if (service === undefined && target.otherwise !== undefined) {
        // The Service stays in the list, so that EndpointSlices written for it by hand count.
        const unverifiable = `ExternalName Service ${namespace}/${name} (${externalName})`;
        return { service: { namespace, name, isUnverifiable: true }, unverifiable };
      }
      if (service?.spec?.type !== "ExternalName")
        return { service: { namespace: target.namespace, name: target.name } };
      alias = service;
    }
    return { service: { namespace, name } };
  }

  #service({ namespace, name }: ServiceBackend): Service | undefined {
    return this.#reads.get(serviceObjects, `${namespace}/${name}`);
  }
}

function isResponse(backend: Backend): boolean {
  return backend.is === "response" || (backend.is === "unverifiable" && backend.isResponse === true);
}

function findPort(
  ports: readonly ServicePort[],
  { port: wanted, acceptsTargetPort = false, protocol = "TCP" }: ServiceBackend,
): ServicePort | undefined {
  const isWanted = (value: unknown): boolean => String(value) === String(wanted);
  const direct = ports.filter(({ name, port }) => isWanted(name) || isWanted(port));
  const matching =
    direct.length > 0 || !acceptsTargetPort ? direct : ports.filter(({ targetPort }) => isWanted(targetPort));
  return matching.find((each) => (each.protocol ?? "TCP") === protocol) ?? matching[0];
}

/** Without Pods, a named target port may stand for any number. */
function findContainerPort(
  ports: readonly ServicePort[],
  number: number,
  slices: readonly EndpointSlice[],
): ServicePort | undefined {
  return (
    ports.find((port) => targetPorts(port, slices).includes(number)) ??
    ports.find((port) => targetPorts(port, slices).length === 0)
  );
}

/** Merges two references to one Service. */
function withPortsOf({ ports, ...service }: ServiceRef, other: ServiceRef): ServiceRef {
  return ports && other.ports ? { ...service, ports: [...new Set([...ports, ...other.ports])] } : service;
}
