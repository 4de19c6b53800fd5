import type { Balancer } from "@meridian/meridian";
import {
  boot,
  startSimulatedReplica,
  type ReplicaConfig,
} from "@meridian/meridian/internal/testdata/simulated-cluster";
import type { Endpoint, Runtime } from "@meridian/runtime";
import type { CrashKind, SimNode } from "@meridian/runtime/sim";

/** What every replica of a cluster starts with. */
export interface PodTemplate extends Pick<ReplicaConfig, "settings" | "connection"> {
  /** The load balancer's endpoint. */
  readonly dns: Endpoint;
  readonly wrap: (runtime: Runtime) => Runtime;
}

/** One operator and DNS server on a node of its own. The object outlives its crashes, like the Pod's `emptyDir`. */
export class Replica {
  readonly node: SimNode;
  #balancer: Balancer | undefined;
  #isStarted = false;

  constructor(node: SimNode) {
    this.node = node;
  }

  /** The running components, if they respond to queries. */
  get responding(): Balancer | undefined {
    return this.node.paused || this.#balancer?.authority.isMuted ? undefined : this.#balancer;
  }

  /** Resolves once the operator is ready. */
  async start({ dns, wrap, ...config }: PodTemplate): Promise<void> {
    if (this.#isStarted) return;
    this.#isStarted = true;
    const { balancer, ready } = await startSimulatedReplica(this.node, {
      ...config,
      runtime: wrap(boot(this.node)),
      dns: [dns, { address: this.node.addresses[0]!, port: dns.port }],
      hostname: this.node.name,
      renewsLease: true,
      startsMuted: true,
    });
    this.#balancer = balancer;
    await ready;
  }

  /** Handles SIGTERM: keeps answering for `delayMs`, and then ends the process. */
  async shutDown(delayMs: number): Promise<void> {
    await this.#balancer?.drain(delayMs, new AbortController().signal);
    this.crash("process");
  }

  crash(kind: CrashKind): void {
    this.#balancer = undefined;
    this.#isStarted = false;
    this.node.crash(kind);
  }
}
