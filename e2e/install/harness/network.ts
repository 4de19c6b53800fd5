import { writeFile } from "node:fs/promises";
import { output } from "../../../test/support/command.ts";

// All of these addresses exist only inside the sandbox. The test's own network namespace is the router between the clusters.

export const parentAddress = "198.19.0.53";
export const rootAddress = "198.19.0.54";
export const cniFolder = "/usr/lib/cni";

let clients = 0;

/**
 * Another of the router's 32,768 client addresses. A query that reused the address and port of a recent one would follow
 * that one's conntrack entry, which leads to a terminating Pod until kube-proxy learns that the Pod has exited.
 */
export function nextClientAddress(): string {
  clients = (clients + 1) % 32_768;
  return `198.19.${128 + (clients >> 8)}.${clients & 255}`;
}

/** The addresses of one cluster. */
export interface ClusterNetwork {
  readonly bridge: string;
  /** The router's address on the nodes' network. The API server listens there. */
  readonly gateway: string;
  readonly podRange: string;
  /** The load balancer's address for the LoadBalancer Service of each namespace. */
  readonly loadBalancers: { readonly k8gb: string; readonly ingress: string };
  readonly nodes: readonly NodeNetwork[];
}

export interface NodeNetwork {
  readonly name: string;
  readonly address: string;
  readonly podRange: string;
}

/** Plans three nodes: with only one for each replica, a rollout never leaves a node without a Pod, which hides lost queries. */
export function clusterNetwork(index: number): ClusterNetwork {
  return {
    bridge: `cluster${index}`,
    gateway: `198.18.${index}.1`,
    podRange: `10.${index}.0.0/16`,
    loadBalancers: { k8gb: `198.19.${index}.53`, ingress: `198.19.${index}.80` },
    nodes: [1, 2, 3].map((node) => ({
      name: `node${index}-${node}`,
      address: `198.18.${index}.1${node}`,
      podRange: `10.${index}.${node}.0/24`,
    })),
  };
}

export async function startRouter(): Promise<void> {
  await ip(["link set lo up", "route add blackhole default", "route add local 198.19.128.0/17 dev lo"]);
  // These belong to the network namespace. The hash policy makes multipath routes spread flows by their ports.
  const settings = {
    "ipv4/ip_forward": 1,
    "ipv4/fib_multipath_hash_policy": 1,
    "ipv4/conf/all/rp_filter": 0,
    "ipv4/conf/default/rp_filter": 0,
    "ipv4/conf/all/send_redirects": 0,
    "ipv4/conf/default/send_redirects": 0,
  };
  for (const [name, value] of Object.entries(settings)) await writeFile(`/proc/sys/net/${name}`, `${value}`);
}

/** Creates a network namespace for each node, named like the node, and routes to their Pods. */
export async function createNetwork({ bridge, gateway, nodes }: ClusterNetwork): Promise<void> {
  await ip([
    // A bridge without a fixed MAC address changes it when ports are added.
    `link add ${bridge} address 02:00:00:00:00:01 type bridge`,
    `address add ${gateway}/24 dev ${bridge}`,
    `link set ${bridge} up`,
    ...nodes.flatMap(({ name, address, podRange }) => [
      `netns add ${name}`,
      `link add ${name} type veth peer name eth0 netns ${name}`,
      `link set ${name} master ${bridge} up`,
      `route add ${podRange} via ${address}`,
    ]),
  ]);
  for (const node of nodes)
    await ip(
      [
        "link set lo up",
        `address add ${node.address}/24 dev eth0`,
        "link set eth0 up",
        `route add default via ${gateway}`,
        ...nodes
          .filter((other) => other !== node)
          .map(({ podRange, address }) => `route add ${podRange} via ${address}`),
      ],
      ["-netns", node.name],
    );
}

/** Drops the packets between some addresses and one of the router's TCP ports, in both directions, until disposed. */
export async function blockPort(port: string, addresses: readonly string[]): Promise<AsyncDisposable> {
  const table = `table ip block-${port}-${addresses.join("-")}`;
  const set = `{ ${addresses.join(", ")} }`;
  const stdin = `${table} {
    chain in { type filter hook input priority 0; ip saddr ${set} tcp dport ${port} drop; }
    chain out { type filter hook output priority 0; ip daddr ${set} tcp sport ${port} drop; }
  }\n`;
  await output("nft", ["-f", "-"], { stdin });
  return { [Symbol.asyncDispose]: async () => void (await output("nft", [`delete ${table}`])) };
}

/** The nodes' conntrack entries for a client address. They show which Pod got a query, and whether it replied. */
export function flowsOf(client: string): Promise<string> {
  const script = `for node in $(ls /run/netns); do
    nsenter --net=/run/netns/$node sed -n "/ src=$0 /s/^/$node /p" /proc/net/nf_conntrack
  done`;
  return output("sh", ["-c", script, client]);
}

export async function ip(commands: readonly string[], options: readonly string[] = []): Promise<void> {
  await output("ip", [...options, "-batch", "-"], { stdin: `${commands.join("\n")}\n` });
}
