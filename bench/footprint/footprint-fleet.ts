import type { ContainerOptions } from "../../test/support/container.ts";
import { ClusterProcess } from "../gslb/cluster-process.ts";
import { benchToken, endpointsOf, freeNetwork } from "../gslb/fleet-addresses.ts";
import { ImageCluster, ownTag, peerTag, type ControlPlane } from "./image-cluster.ts";

/** The measured cluster, with a peer that runs its operator and API server in one process. */
export class FootprintFleet extends ImageCluster {
  readonly peer: ClusterProcess = new ClusterProcess(peerTag, "meridian-cluster");
  readonly #network: string;

  constructor(plane: ControlPlane, gslbs: number) {
    const network = freeNetwork();
    super(plane, { tag: ownTag, network, gslbs });
    this.#network = network;
  }

  /** Also starts the peer. */
  override async prepare(): Promise<ContainerOptions> {
    const [gslbs, network, tags] = [this.gslbs, this.#network, [peerTag, ownTag]];
    await this.peer.call("prepare", {
      tag: peerTag,
      tags,
      network,
      applications: gslbs,
      gslbs,
      periodSeconds: 30,
    });
    await this.peer.call("start");
    return super.prepare();
  }

  get peerConnection(): { readonly origin: string; readonly token: string } {
    const { address, port } = endpointsOf(this.#network, peerTag).apiServer;
    return { origin: `http://${address}:${port}`, token: benchToken };
  }

  async peerQueries(): Promise<number> {
    return (await this.peer.call("counts")).dnsMessages;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.peer.kill();
    await super[Symbol.asyncDispose]();
  }
}
