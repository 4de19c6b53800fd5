import assert from "node:assert/strict";
import { isApiError } from "@meridian/controller";
import { DnsClient } from "@meridian/dns";
import { dnsEndpointType, gslbType } from "@meridian/gslb";
import {
  customResourceDefinitionType,
  endpointSliceType,
  eventType,
  findCondition,
  ingressType,
  serviceType,
  type Condition,
  type Event,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import type { Cluster } from "@meridian/meridian";
import {
  zone,
  type ClusterConfig,
  type Settings,
} from "@meridian/meridian/internal/testdata/simulated-cluster";
import { SimulatedFleet } from "@meridian/meridian/internal/testdata/simulated-fleet";
import type { Simulation, SimLogLine, SimNode } from "@meridian/runtime/sim";

export { zone };

const namespace = "default";

/** A cluster's place in a fleet. */
export interface FleetPlacement {
  readonly geoTag: string;
  /** Its addresses are `10.0.<network>.*`. */
  readonly network: number;
  readonly fleet: SimulatedFleet;
}

/** Builds the resource type of a Gateway API or Istio kind. */
export function foreignType(group: string, version: string, kind: string): ResourceType {
  const plural = `${kind.toLowerCase()}s`;
  return { group, version, plural, kind, namespaced: true };
}

/** The fields of a Gslb's status that the tests use. */
export interface ObservedStatus {
  readonly conditions?: readonly Condition[];
  readonly serviceHealth?: Readonly<Record<string, string>>;
  readonly healthyRecords?: Readonly<Record<string, readonly string[]>>;
  readonly loadBalancer?: { readonly exposedIps?: readonly string[] };
  readonly servers?: readonly { readonly services?: readonly { readonly name: string }[] }[];
}

/** A DNSEndpoint. */
export interface ObservedEndpoint extends KubeObject {
  readonly spec?: {
    readonly endpoints?: readonly {
      readonly dnsName: string;
      readonly recordType: string;
      readonly targets?: readonly string[];
      readonly labels?: Readonly<Record<string, string>>;
    }[];
  };
}

/** An object's fields other than its kind and name. */
export interface ObjectFields {
  /** Default: the fixture's namespace. */
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly spec?: object;
  readonly [field: string]: unknown;
}

/**
 * A complete simulated cluster (API server, operator and DNS server) with its objects in one namespace. Tests write API
 * objects and check the Gslb status and DNS answers.
 */
export class ClusterFixture {
  readonly simulation: Simulation;
  /** The log of a standalone cluster. */
  readonly logged: readonly SimLogLine[];
  readonly #fleet: SimulatedFleet;
  readonly #geoTag: string;
  readonly #dnsClient: DnsClient;
  readonly #edge: SimNode;
  readonly #address: string;

  private constructor({ fleet, geoTag, network }: FleetPlacement, logged: readonly SimLogLine[]) {
    this.simulation = fleet.simulation;
    this.logged = logged;
    this.#fleet = fleet;
    this.#geoTag = geoTag;
    this.#address = `10.0.${network}.1`;
    this.#edge = fleet.add(`edge of ${geoTag}`, `10.0.${network}.53`);
    this.#dnsClient = new DnsClient(fleet.add(`client of ${geoTag}`, `10.0.${network}.9`).runtime);
  }

  /** Opens a cluster. Without a place, it is a standalone cluster with the geo tag `eu`. */
  static async open(
    settings: Settings = {},
    { place, ...config }: Pick<ClusterConfig, "openFile"> & { readonly place?: FleetPlacement } = {},
  ): Promise<ClusterFixture> {
    const logged: SimLogLine[] = [];
    const at = place ?? {
      geoTag: "eu",
      network: 0,
      fleet: new SimulatedFleet({ seed: 1, onLog: (line) => logged.push(line) }),
    };
    const edge = { EDGE_DNS_SERVERS: `10.0.${at.network}.53` };
    at.fleet.add(at.geoTag, `10.0.${at.network}.1`, { ...config, settings: { ...edge, ...settings } });
    await at.fleet.start(at.geoTag);
    return new ClusterFixture(at, logged);
  }

  get cluster(): Cluster {
    return this.#fleet.clusters.get(this.#geoTag)!;
  }

  /** Restarts every component on the same storage. The zones may not be served yet when this resolves. */
  async restart(): Promise<void> {
    await this.#fleet.restart(this.#geoTag);
  }

  /** Starts the configured edge DNS server with one zone, and returns the means to stop it. */
  startEdge(zoneFile: string): Promise<() => Promise<void>> {
    return this.#fleet.serveZone(this.#edge, zoneFile);
  }

  async create(type: ResourceType, name: string, fields: ObjectFields = {}): Promise<KubeObject> {
    const { labels, annotations, namespace: inNamespace = namespace, ...rest } = fields;
    const apiVersion = type.group === "" ? type.version : `${type.group}/${type.version}`;
    const metadata = {
      name,
      ...(type.namespaced ? { namespace: inNamespace } : {}),
      ...(labels === undefined ? {} : { labels }),
      ...(annotations === undefined ? {} : { annotations }),
    };
    const object: KubeObject = { apiVersion, kind: type.kind, metadata, ...rest };
    return this.simulation.complete(this.cluster.client.create(type, object));
  }

  /** Installs a CRD with a permissive schema. */
  async define(type: ResourceType, versions: readonly string[] = [type.version]): Promise<void> {
    const { group, plural, kind } = type;
    const open = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
    const schema = { openAPIV3Schema: { type: "object", properties: { spec: open, status: open } } };
    await this.create(customResourceDefinitionType, `${plural}.${group}`, {
      annotations: { "api-approved.kubernetes.io": "unapproved, for a test" },
      spec: {
        group,
        scope: "Namespaced",
        names: { plural, singular: kind.toLowerCase(), kind, listKind: `${kind}List` },
        versions: versions.map((name, index) => ({
          name,
          served: true,
          storage: index === 0,
          schema,
          subresources: { status: {} },
        })),
      },
    });
    await this.settle();
  }

  async patch(type: ResourceType, name: string, body: object): Promise<void> {
    await this.simulation.complete(
      this.cluster.client.patch(type, this.#ref(type, name), { type: "merge", body }),
    );
  }

  async patchStatus(type: ResourceType, name: string, status: object): Promise<void> {
    await this.simulation.complete(
      this.cluster.client.patch(type, this.#ref(type, name), {
        type: "merge",
        subresource: "status",
        body: { status },
      }),
    );
  }

  async remove(type: ResourceType, name: string): Promise<void> {
    await this.simulation.complete(this.cluster.client.delete(type, this.#ref(type, name)));
  }

  async find<T extends KubeObject>(type: ResourceType<T>, name: string): Promise<T | undefined> {
    const found = this.cluster.client.get<T>(type, this.#ref(type, name)).catch((error: unknown) => {
      if (isApiError(error) && error.code === 404) return undefined;
      throw error;
    });
    return this.simulation.complete(found);
  }

  /** Creates a Service and one EndpointSlice that determines whether it is ready. */
  async serve(
    name: string,
    { ready = true, type = "ClusterIP" }: { readonly ready?: boolean; readonly type?: string } = {},
  ): Promise<void> {
    await this.create(serviceType, name, { spec: { type, ports: [{ name: "http", port: 80 }] } });
    await this.create(endpointSliceType, name, {
      labels: { "kubernetes.io/service-name": name },
      addressType: "IPv4",
      ...slicePart(ready),
    });
  }

  setReady(name: string, ready: boolean): Promise<void> {
    return this.patch(endpointSliceType, name, slicePart(ready));
  }

  /** Creates an Ingress that maps hosts to Services, with an address in its status. */
  async ingress(
    name: string,
    hosts: Readonly<Record<string, string>>,
    fields: ObjectFields = {},
  ): Promise<void> {
    await this.create(ingressType, name, { spec: { rules: ingressRules(hosts) }, ...fields });
    await this.patchStatus(ingressType, name, { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } });
  }

  /** Creates a Gslb that refers to the object of the same name, unless `ref` selects another. */
  async gslb(name: string, ref: object, fields: ObjectFields = {}): Promise<void> {
    const spec = { strategy: { type: "roundRobin" }, resourceRef: ref, ...fields.spec };
    await this.create(gslbType, name, { ...fields, spec });
  }

  /** Advances virtual time, so that pending work completes. */
  async settle(ms = 3000): Promise<void> {
    await this.#fleet.pass(ms);
  }

  /** Queries the DNS server and formats the result, for example as `data 192.0.2.1` or `nodata`. */
  async dig(host: string, type = "A"): Promise<string> {
    const verdict = await this.simulation.complete(
      this.#dnsClient.query({
        name: host,
        type,
        servers: [{ address: this.#address, port: 53 }],
        deadlineMs: 2000,
      }),
    );
    if (verdict.state !== "answered") return verdict.state;
    return `${verdict.outcome} ${verdict.records
      .map(({ data }) => data)
      .sort()
      .join()}`.trim();
  }

  async status(name: string): Promise<ObservedStatus | undefined> {
    const gslb: (KubeObject & { readonly status?: ObservedStatus }) | undefined = await this.find(
      gslbType,
      name,
    );
    return gslb?.status;
  }

  /** A condition as `status reason`. */
  async condition(name: string, type: string): Promise<string> {
    const condition = findCondition((await this.status(name))?.conditions, type);
    return `${condition?.status} ${condition?.reason}`;
  }

  async endpoint(name: string): Promise<ObservedEndpoint | undefined> {
    return this.find<ObservedEndpoint>(dnsEndpointType, name);
  }

  /** Returns an object's events as `kind reason: message`. */
  async events(name: string, inNamespace: string = namespace): Promise<readonly string[]> {
    const listed = await this.simulation.complete(
      this.cluster.client.list<Event>(eventType, { namespace: inNamespace }),
    );
    return listed.items
      .filter(({ involvedObject }) => involvedObject.name === name)
      .map(({ involvedObject, reason, message }) => `${involvedObject.kind} ${reason}: ${message}`);
  }

  async close(): Promise<void> {
    await this.simulation.complete(this.#dnsClient[Symbol.asyncDispose]());
    await this.#fleet.close(this.#geoTag);
  }

  #ref(type: ResourceType, name: string): { readonly namespace?: string; readonly name: string } {
    return { ...(type.namespaced ? { namespace } : {}), name };
  }
}

/**
 * k8gb's standard check: the DNSEndpoint has one owner and lists the local targets before the host's record, and DNS
 * returns that record.
 */
export async function assertServed(fixture: ClusterFixture, name: string, addresses: string): Promise<void> {
  const host = `${name}.${zone}`;
  const endpoint = await fixture.endpoint(name);
  assert.ok(
    endpoint !== undefined,
    `there is no DNSEndpoint ${name}: ${JSON.stringify(await fixture.status(name))}`,
  );
  assert.equal(endpoint.metadata.ownerReferences?.length, 1);
  assert.equal(endpoint.metadata.labels?.["k8gb.io/dnstype"], "local");
  const records = (endpoint.spec?.endpoints ?? []).map(
    ({ dnsName, recordType, targets }) => `${dnsName} ${recordType} ${targets?.join()}`,
  );
  assert.deepEqual(records, [`localtargets-${host} A ${addresses}`, `${host} A ${addresses}`]);
  assert.equal(await fixture.dig(host), `data ${addresses}`);
}

/** Builds Ingress rules from a map of hosts to Services. */
export function ingressRules(hosts: Readonly<Record<string, string>>): readonly object[] {
  return Object.entries(hosts).map(([host, name]) => ({
    host,
    http: {
      paths: [{ path: "/", pathType: "Prefix", backend: { service: { name, port: { name: "http" } } } }],
    },
  }));
}

function slicePart(ready: boolean): object {
  return {
    endpoints: [{ addresses: ["10.244.0.1"], conditions: { ready } }],
    ports: [{ name: "http", port: 8080 }],
  };
}
