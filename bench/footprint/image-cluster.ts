import { chmod } from "node:fs/promises";
import { connectionFromKubeconfig, KubeClient } from "@meridian/controller";
import { customResourceDefinitions, dnsEndpointType, dnsKeysLabel } from "@meridian/gslb";
import { customResourceDefinitionType, type Service } from "@meridian/kube";
import { forEachParallel, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import type { ContainerOptions } from "../../test/support/container.ts";
import { eventually } from "../../test/support/eventually.ts";
import type { RealControlPlane } from "../../test/support/real-control-plane.ts";
import {
  gslb,
  ingress,
  namespaceName,
  service,
  slice,
  types,
  type GslbObject,
} from "../../test/simulation/fleet/application.ts";
import {
  appName,
  benchParentZone,
  benchZone,
  dnsPort,
  fleetKeyText,
  hostName,
  endpointsOf,
  targetOf,
} from "../gslb/fleet-addresses.ts";

/** The peer is the primary of every host. */
export const peerTag = "c1";
export const ownTag = "c2";
const operatorNamespace = "k8gb";
const writeConcurrency = 8;

export type ControlPlane = Pick<RealControlPlane, "folder" | "kubeconfig" | "kubeconfigFile">;

export interface ImageClusterOptions {
  readonly tag: typeof ownTag | typeof peerTag;
  /** From `freeNetwork`. Both clusters need the same. */
  readonly network: string;
  readonly gslbs: number;
}

/** The objects and settings for an operator that runs in the image, in one of two clusters. */
export class ImageCluster implements AsyncDisposable {
  /** The operator's listen address. */
  readonly address: string;
  readonly gslbs: number;
  readonly client: KubeClient;
  readonly #plane: ControlPlane;
  readonly #options: ImageClusterOptions;

  constructor(plane: ControlPlane, options: ImageClusterOptions) {
    const runtime = nodeRuntime({ dataFolder: plane.folder, log: silentLogger });
    this.client = new KubeClient(runtime, connectionFromKubeconfig(runtime, plane.kubeconfig()));
    this.#plane = plane;
    this.#options = options;
    this.gslbs = options.gslbs;
    this.address = endpointsOf(options.network, options.tag).dns.address;
  }

  /** Creates the objects. Returns the operator's container options. */
  async prepare(): Promise<ContainerOptions> {
    const { address, gslbs, client } = this;
    const { tag, network } = this.#options;
    const otherTag = tag === ownTag ? peerTag : ownTag;
    for (const definition of customResourceDefinitions)
      await client.create(customResourceDefinitionType, definition);
    for (const name of [namespaceName, operatorNamespace])
      await client.create(types.namespace, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
    await eventually("the CRDs are served", () => client.list(types.gslb));
    await forEachParallel(Array(gslbs).keys(), writeConcurrency, async (index) => {
      const name = appName(index);
      await Promise.all([
        client.create(types.service, headlessService(name)),
        client.create(types.slice, slice(name, true)),
        client.create(types.ingress, ingress(name, hostName(index))),
        client.create(types.gslb, gslb(name, { type: "failover", primaryGeoTag: peerTag, dnsTtlSeconds: 5 })),
      ]);
    });
    const kubeconfig = await this.#plane.kubeconfigFile();
    await chmod(kubeconfig, 0o644);
    return {
      args: ["operator", "--kubeconfig=/kubeconfig", `--listen=${address}:${dnsPort}`],
      mounts: [{ source: kubeconfig, destination: "/kubeconfig" }],
      env: {
        CLUSTER_GEO_TAG: tag,
        EXT_GSLB_CLUSTERS_GEO_TAGS: otherTag,
        DNS_ZONES: `${benchParentZone}:${benchZone}:30`,
        CLUSTER_EXPOSED_IPS: targetOf(tag),
        MERIDIAN_DNS_ADDRESSES: address,
        MERIDIAN_PEERS: `${otherTag}=${endpointsOf(network, otherTag).dns.address}:${dnsPort}`,
        MERIDIAN_SHUTDOWN_DELAY_SECONDS: "0",
        METRICS_ADDRESS: `${address}:8080`,
        POD_NAMESPACE: operatorNamespace,
      },
    };
  }

  /** Gives the operator the peer's TSIG key, so that one zone transfer replaces the queries for each host. */
  async shareKey(): Promise<void> {
    const metadata = { namespace: operatorNamespace, name: "peers", labels: { [dnsKeysLabel]: "tsig" } };
    const secret = { apiVersion: "v1", kind: "Secret", metadata, stringData: { "peers.key": fleetKeyText } };
    await this.client.create(types.secret, secret);
  }

  async hasAllStatuses(): Promise<boolean> {
    const { items } = await this.client.list<GslbObject>(types.gslb);
    return items.every(({ status }) => status !== undefined);
  }

  /** Changes with every write to a Gslb or a DNSEndpoint. */
  async resourceVersions(): Promise<string> {
    const lists = await Promise.all([this.client.list(types.gslb), this.client.list(dnsEndpointType)]);
    return lists.flatMap(({ items }) => items.map(({ metadata }) => metadata.resourceVersion)).join();
  }

  /** Scrapes the operator's metrics, as Prometheus would. */
  async scrape(): Promise<string> {
    return (await fetch(`http://${this.address}:8080/metrics`)).text();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client[Symbol.asyncDispose]();
  }
}

/** kube-apiserver takes minutes to allocate addresses for 10,000 Services, even if they are given. */
function headlessService(name: string): Service {
  const { spec, ...rest } = service(name);
  return { ...rest, spec: { ...spec, clusterIP: "None" } };
}
