import { writeFile } from "node:fs/promises";
import { output } from "../../../test/support/command.ts";

// All of these addresses exist only inside the sandbox. The test's own network namespace is the router between the clusters.

export const parentAddress = "198.19.0.53";
export const rootAddress = "198.19.0.54";
export const cniFolder = "/usr/lib/cni";

const clientRange = "198.19.128.0/17";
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
  await ip(["link set lo up", "route add blackhole default", `route add local ${clientRange} dev lo`]);
  // These belong to the network namespace. The hash policy makes multipath routes spread flows by their ports.
  // `accept_local` lets the router forward its own queries again when a node returns them.
  const settings = {
    "ipv4/ip_forward": 1,
    "ipv4/conf/all/accept_local": 1,
    "ipv4/fib_multipath_hash_policy": 1,
    "ipv4/conf/all/rp_filter": 0,
    "ipv4/conf/default/rp_filter": 0,
    "ipv4/conf/all/send_redirects": 0,
    "ipv4/conf/default/send_redirects": 0,
  };
  for (const [name, value] of Object.entries(settings)) await writeFile(`/proc/sys/net/${name}`, `${value}`);
}

/** Creates a network namespace for each node, named like the node, and routes to their Pods. */
export async function createNetwork(network: ClusterNetwork): Promise<void> {
  const { bridge, gateway, nodes } = network;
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
  for (const { name } of nodes)
    await output("nsenter", [`--net=/run/netns/${name}`, "nft", "-f", "-"], {
      stdin: traceTable + retryTable(network),
    });
}

/**
 * Returns a DNS packet that missed DNAT to the router, which sends it again until its TTL ends. That happens if kube-proxy
 * replaces the Service's rules while the packet passes through them. The original is dropped, because its conntrack entry
 * would keep the copy from being translated too.
 */
const retryTable = ({ gateway, loadBalancers }: ClusterNetwork): string => `table ip retry {
  chain out {
    type filter hook forward priority 101
    iif eth0 ip daddr ${loadBalancers.k8gb} dup to ${gateway} drop
  }
}
`;

/**
 * Records the clients whose queries reached a node but no Pod. Conntrack cannot show them: a dropped packet gets no entry,
 * and kube-proxy deletes an entry without DNAT. Successful queries are not kept, because large sets slow down its syncs.
 */
const traceTable = `table ip trace {
  set dropped { type ipv4_addr; flags dynamic; timeout 30s; }
  set untranslated { type ipv4_addr; flags dynamic; timeout 30s; }
  chain in {
    type filter hook prerouting priority raw
    ip saddr ${clientRange} add @dropped { ip saddr }
  }
  chain out {
    type filter hook forward priority 100
    ip saddr ${clientRange} delete @dropped { ip saddr }
    ip saddr ${clientRange} ip daddr != 10.0.0.0/8 add @untranslated { ip saddr }
  }
}
`;

/** Drops the packets between some addresses and one of the router's TCP ports, in both directions, until disposed. */
export function blockPort(port: string, addresses: readonly string[]): Promise<AsyncDisposable> {
  const set = `{ ${addresses.join(", ")} }`;
  return dropAtRouter({
    input: `ip saddr ${set} tcp dport ${port}`,
    output: `ip daddr ${set} tcp sport ${port}`,
  });
}

let dropTables = 0;

/** Drops the packets that match an nftables expression at each of the router's hooks, until disposed. */
export async function dropAtRouter(
  matches: Partial<Record<"input" | "forward" | "output", string>>,
): Promise<AsyncDisposable> {
  const table = `table ip drop${dropTables++}`;
  const chains = Object.entries(matches).map(
    ([hook, match]) => `chain at-${hook} { type filter hook ${hook} priority 0; ${match} drop; }`,
  );
  await output("nft", ["-f", "-"], { stdin: `${table} {\n${chains.join("\n")}\n}\n` });
  return {
    [Symbol.asyncDispose]: async () => {
      await output("nft", [`delete ${table}`]);
    },
  };
}

/** What the nodes did with a client's query. A conntrack entry shows which Pod got it, and whether that replied. */
export async function traceQuery(client: string): Promise<string> {
  const script = `
    isIn() { nsenter --net=/run/netns/$node nft list set ip trace $1 | grep -qwF "$0"; }
    for node in $(ls /run/netns); do
      if isIn dropped; then echo "$node dropped it, as kube-proxy does on a node without a serving Pod"; fi
      if isIn untranslated; then echo "$node returned it to the router without DNAT at least once"; fi
      nsenter --net=/run/netns/$node sed -n "/ src=$0 /s/^/$node /p" /proc/net/nf_conntrack
    done`;
  const trace = await output("sh", ["-c", script, client]);
  return (
    trace || "no conntrack entry: it reached no node, or a Pod whose entries kube-proxy has since deleted"
  );
}

export async function ip(commands: readonly string[], options: readonly string[] = []): Promise<void> {
  await output("ip", [...options, "-batch", "-"], { stdin: `${commands.join("\n")}\n` });
}
