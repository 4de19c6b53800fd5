import { createOrUpdate, type KubeClient } from "@meridian/controller";
import { endpointSliceType, serviceType } from "@meridian/kube";
import {
  startControlPlane,
  type Balancer,
  type ClusterOptions,
  type StartedCluster,
} from "@meridian/meridian";
import { ClosingStack, type Runtime } from "@meridian/runtime";
import { placeOf, replicaNodesOf, type Tag } from "./fleet-map.ts";
import type { MemberOptions } from "./member.ts";
import { operatorNamespace } from "./operator-objects.ts";
import { Replica, type PodTemplate } from "./replica.ts";

/**
 * The replicas of one cluster, whose own node then runs only the API server. The load balancer never notices a fault, so
 * it keeps sending a share of the flows to a replica that is down.
 */
export class ReplicaSet {
  readonly replicas: readonly Replica[];
  /** The replica that the scenario broke last. The checkers take another one as the reference. */
  troubled: Replica | undefined;
  readonly #tag: Tag;
  #template: PodTemplate | undefined;
  #lastReference: Balancer | undefined;

  constructor({ tag, simulation, settings }: MemberOptions) {
    const nodes = replicaNodesOf(tag, settings);
    const skewMs = settings.skewMs[tag];
    this.#tag = tag;
    this.replicas = nodes.map((node) => new Replica(simulation.node({ ...node, skewMs })));
    simulation.balance(
      placeOf(tag).dns,
      nodes.map(({ name }) => name),
    );
  }

  /** Like `startCluster`. The result's `authority` and `operator` are those of a healthy replica. */
  async start(runtime: Runtime, options: ClusterOptions, wrap: PodTemplate["wrap"]): Promise<StartedCluster> {
    const closing = new ClosingStack();
    const namespace = operatorNamespace;
    const { admin, operatorConnection } = await startControlPlane(
      runtime,
      { ...options, namespace },
      closing,
    );
    await this.#applyService(admin);
    const settings = {
      MERIDIAN_LEADER_ELECTION: "true",
      MERIDIAN_SNAPSHOT_FILE: "/run/snapshot",
      ...options.operatorEnvironment,
    };
    this.#template = { settings, connection: operatorConnection, dns: options.dns, wrap };
    await this.startReplicas();
    const reference = (): Balancer => this.#reference();
    return {
      client: admin,
      get authority() {
        return reference().authority;
      },
      get operator() {
        return reference().operator;
      },
      ready: Promise.resolve(),
      announceRestart: async () => {
        await Promise.all(this.replicas.map((each) => each.shutDown(0)));
      },
      [Symbol.asyncDispose]: () => closing.close(),
    };
  }

  /** Starts the replicas that are down. */
  async startReplicas(): Promise<void> {
    await Promise.all(this.replicas.map((replica) => replica.start(this.#template!)));
  }

  #reference(): Balancer {
    const replica = this.replicas.find((each) => each !== this.troubled && each.responding !== undefined);
    return (this.#lastReference = replica?.responding ?? this.#lastReference!);
  }

  /** Replicas find each other through the DNS Service's endpoints. */
  async #applyService(admin: KubeClient): Promise<void> {
    const metadata = { namespace: operatorNamespace, name: "dns" };
    const ports = [{ name: "udp", port: placeOf(this.#tag).dns.port, protocol: "UDP" }] as const;
    await createOrUpdate(admin, serviceType, {
      desired: {
        apiVersion: "v1",
        kind: "Service",
        metadata: { ...metadata, labels: { "app.kubernetes.io/name": "coredns" } },
        spec: { ports },
      },
      mutate: (current) => current,
    });
    await createOrUpdate(admin, endpointSliceType, {
      desired: {
        apiVersion: "discovery.k8s.io/v1",
        kind: "EndpointSlice",
        metadata: { ...metadata, labels: { "kubernetes.io/service-name": metadata.name } },
        addressType: "IPv4",
        ports,
        endpoints: this.replicas.map(({ node }) => ({
          addresses: node.addresses,
          nodeName: node.name,
          targetRef: { kind: "Pod", name: node.name },
        })),
      },
      mutate: (current) => current,
    });
  }
}
