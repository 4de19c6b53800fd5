import type { Service } from "@meridian/kube";
import type { ReferenceProblem, Server, ServiceRef } from "../decide/gslb-snapshot.ts";
import { labelLengthMax } from "../names/dns-name.ts";
import { hostServicesMax } from "../resources/status-limits.ts";
import type { Steps } from "../tasks/steps.ts";
import { counted } from "../text/phrases.ts";
import { shortText } from "../text/short-text.ts";
import { backendOfHost, type Backend, type ServiceBackend } from "./backend.ts";
import type { RecordedReads } from "./reference-source.ts";
import { hostsAndBackends, itemCost, textCost, TooComplexError, valueCost } from "./resolution-cost.ts";
import { targetPortsIn, type ServicePort, type SliceSummary } from "./service-ports.ts";

export type HostBackends = Pick<Server, "services" | "unverifiable" | "isServedWithoutService">;

/** A backend after ExternalName Services were followed and its port was checked. */
interface CheckedBackend {
  readonly service?: ServiceRef;
  readonly unverifiable?: string | undefined;
}

/** Limits chains of ExternalName Services, which can form a loop. */
const aliasesMax = 8;
/** Each host keeps the descriptions of its unverifiable backends, for messages. */
const descriptions = { countMax: 5, lengthMax: 200 };

interface BackendOptions {
  readonly assumesHealthy: boolean;
  /** Whether each port in use needs endpoints of its own. */
  readonly countsEachPort: boolean;
}

/** Finds the Services whose endpoints decide the health of a Gslb's hosts. */
export class BackendServices {
  readonly #reads: RecordedReads;
  readonly #options: BackendOptions;
  readonly #missingPorts = new Set<string>();
  /** Messages about Services whose health check is coarser than their routing. */
  readonly #notes = new Set<string>();
  /** Many hosts can share one backend object. */
  readonly #checked = new Map<Backend, CheckedBackend>();
  /** The Services, each with its ports in use, whose planning has been counted. */
  readonly #planned = new Set<string>();

  constructor(reads: RecordedReads, options: BackendOptions) {
    this.#reads = reads;
    this.#options = options;
  }

  get problems(): readonly ReferenceProblem[] {
    return [...this.#missingPorts].map((message) => ({ reason: "PortNotFound", message }));
  }

  get notes(): readonly string[] {
    return [...this.#notes];
  }

  /** Takes a step for each backend that no earlier host had. */
  *of(host: string, all: readonly Backend[]): Steps<HostBackends> {
    // A proxy response counts only if it is the sole backend. Otherwise an HTTP-to-HTTPS redirect would hide an outage.
    const hasOnlyResponses = all.every(isResponse);
    const backends = hasOnlyResponses ? all : all.filter((backend) => !isResponse(backend));
    const references = new Map<string, ServiceRef[]>();
    const unverifiable = new Set<string>();
    for (const backend of backends) {
      if (!this.#checked.has(backend)) yield;
      const checked = this.#checked.getOrInsertComputed(backend, () => withShortNames(this.#check(backend)));
      const { service } = checked;
      const name = checked.unverifiable ?? service?.name ?? "";
      this.#reads.cost.checkName(name);
      this.#reads.cost.spend(textCost(name), hostsAndBackends);
      if (checked.unverifiable !== undefined) unverifiable.add(checked.unverifiable);
      if (service !== undefined && (checked.unverifiable === undefined || !this.#options.assumesHealthy))
        references.getOrInsertComputed(`${service.namespace}/${service.name}`, () => []).push(service);
      if (Math.max(references.size, unverifiable.size) > hostServicesMax)
        throw new TooComplexError(
          `routes host ${host} to over ${counted(hostServicesMax, "distinct backend")}`,
        );
    }
    yield;
    const found = { services: [...references.values()].map(mergedReference) };
    this.#spendOnPlanning(found.services);
    this.#reads.cost.spend(itemCost * unverifiable.size, hostsAndBackends);
    if (unverifiable.size > 0)
      return this.#options.assumesHealthy
        ? { ...found, isServedWithoutService: true }
        : { ...found, unverifiable: describeFirst([...unverifiable]) };
    if (backends.length === 0 || !hasOnlyResponses) return found;
    this.#notes.add("a host that only has redirects or fixed responses is healthy without any Service");
    return { ...found, isServedWithoutService: true };
  }

  /** Counts the plan's work for a host, which is one step. The plan reuses its results for later hosts. */
  #spendOnPlanning(services: readonly ServiceRef[]): void {
    const reads = this.#reads;
    for (const { namespace, name, ports, isRefused } of services) {
      const key = `${namespace}/${name}`;
      reads.cost.spend(itemCost + textCost(key), "combinations of hosts and Services");
      const use = `${key} ${ports?.join()}`;
      if (isRefused === true || this.#planned.has(use)) continue;
      this.#planned.add(use);
      const times = this.#options.countsEachPort ? (ports?.length ?? 1) : 1;
      const cost = valueCost(reads.backendService(key)) + reads.countingCost(key);
      reads.cost.spend(times * cost, "Service ports or endpoints");
    }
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
    for (const text of [backend.subset, port]) this.#reads.cost.checkName(String(text));
    if (backend.subset)
      this.#notes.add(
        `the health of subset ${backend.subset} is based on all endpoints of Service ${namespace}/${name}; route to a separate Service to check only its Pods`,
      );
    const ports = service.spec?.ports ?? [];
    // A headless Service need not list any port.
    if (port === undefined || ports.length === 0) return { service: { namespace, name } };
    this.#reads.cost.spend(ports.length, "combinations of backends and ports");
    const used =
      typeof containerPort === "number"
        ? findContainerPort(ports, containerPort, this.#reads.sliceSummaries(`${namespace}/${name}`))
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
    return this.#reads.backendService(`${namespace}/${name}`);
  }
}

/** No Service has a longer name or namespace, and the status would repeat it for each host. */
function withShortNames(checked: CheckedBackend): CheckedBackend {
  const { service } = checked;
  if (service === undefined) return checked;
  const [namespace, name] = [
    shortText(service.namespace, labelLengthMax),
    shortText(service.name, labelLengthMax),
  ];
  return { ...checked, service: { ...service, namespace, name } };
}

function describeFirst(backends: readonly string[]): readonly string[] {
  const first = backends
    .slice(0, descriptions.countMax)
    .map((each) => shortText(each, descriptions.lengthMax));
  return backends.length > first.length ? [...first, `and ${backends.length - first.length} more`] : first;
}

function isResponse(backend: Backend): boolean {
  return backend.is === "response" || (backend.is === "unverifiable" && backend.isResponse === true);
}

function findPort(
  ports: readonly ServicePort[],
  { port: wanted, acceptsTargetPort = false, protocol = "TCP" }: ServiceBackend,
): ServicePort | undefined {
  const text = String(wanted);
  const number = /^[1-9]\d*$/.test(text) ? Number(text) : NaN;
  const isWanted = (value: unknown): boolean => value === text || value === number;
  const direct = ports.filter(({ name, port }) => isWanted(name) || isWanted(port));
  const matching =
    direct.length > 0 || !acceptsTargetPort ? direct : ports.filter(({ targetPort }) => isWanted(targetPort));
  return matching.find((each) => (each.protocol ?? "TCP") === protocol) ?? matching[0];
}

/** Without Pods, a named target port may stand for any number. */
function findContainerPort(
  ports: readonly ServicePort[],
  number: number,
  slices: readonly SliceSummary[],
): ServicePort | undefined {
  const targetsOf = targetPortsIn(slices);
  return (
    ports.find((port) => targetsOf(port).includes(number)) ??
    ports.find((port) => targetsOf(port).length === 0)
  );
}

/** Merges the references to one Service. One usable reference is enough. */
function mergedReference(references: readonly ServiceRef[]): ServiceRef {
  const usable = references.filter(({ isRefused }) => isRefused !== true);
  if (usable.length <= 1) return usable[0] ?? references[0]!;
  const { ports: _ports, ...service } = usable[0]!;
  if (usable.some(({ ports }) => ports === undefined)) return service;
  return { ...service, ports: [...new Set(usable.flatMap(({ ports = [] }) => ports))] };
}
