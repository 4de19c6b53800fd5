import { mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { LoggedProcess } from "../../../test/support/logged-process.ts";
import { cloneImageStore, disabledPlugins, pauseImage, programFile } from "./image-store.ts";
import { isolatedCommand } from "./isolation.ts";
import { cniFolder, type ClusterNetwork, type NodeNetwork } from "./network.ts";

export type ProxyMode = "nftables" | "iptables";

interface NodeOptions {
  readonly node: NodeNetwork;
  readonly network: ClusterNetwork;
  readonly folder: string;
  readonly kubeconfig: string;
  readonly imageStore: string;
  readonly proxyMode: ProxyMode;
}

/** The kubelet insists on these machine-wide settings, so it is shown files that have them. */
const kubeletSysctls = {
  "vm/overcommit_memory": 1,
  "vm/panic_on_oom": 0,
  "kernel/panic": 10,
  "kernel/panic_on_oops": 1,
  "kernel/keys/root_maxkeys": 1_000_000,
  "kernel/keys/root_maxbytes": 25_000_000,
};

/**
 * Runs runc, and moves the new process up into the node's CPU cgroup. In the kubelet's hierarchy, four levels further down
 * and with the weight of a 100m request, Pods stalled for seconds at a time on a saturated machine.
 */
const runcWrapper = (runc: string): string => `#!/bin/sh
'${runc}' "$@" || exit
while [ $# -gt 1 ]; do
  [ "$1" != --pid-file ] || cat "$2" >/sys/fs/cgroup/cpu/cgroup.procs
  shift
done
`;

/** Starts containerd, the kubelet and kube-proxy in namespaces of their own. Ending the process also ends the Pods. */
export async function startNode(options: NodeOptions): Promise<LoggedProcess> {
  const { node, network, folder, kubeconfig } = options;
  await cloneImageStore(options.imageStore, `${folder}/lib/containerd`);
  for (const name of ["log", "cni", "bin"]) await mkdir(`${folder}/${name}`);
  await writeFile(`${folder}/bin/runc`, runcWrapper(await programFile("runc")), { mode: 0o755 });
  for (const [name, content] of Object.entries(configFiles(options)))
    await writeFile(path.join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  const sysctls = Object.entries(kubeletSysctls).map(
    ([name, value], index) =>
      `echo ${value} >/run/sysctl${index}; mount --bind /run/sysctl${index} /proc/sys/${name}`,
  );
  const script = `
    cd '${folder}'
    hostname ${node.name}
    mount --bind lib /var/lib
    mount --bind log /var/log
    mount --bind /dev/null /dev/kmsg
    for area in vm kernel fs; do mount --bind -o ro /proc/sys/$area /proc/sys/$area; done
    ${sysctls.join("\n")}
    # Volumes need shared mounts. They do not reach the machine, because the namespace started out private.
    mount --make-rshared /
    echo 1 >/proc/sys/net/ipv4/ip_forward
    echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
    nft 'table ip egress { chain out { type nat hook postrouting priority 110; ip saddr ${node.podRange} ip daddr != ${network.podRange} masquerade; }; }'
    PATH=$PWD/bin:$PATH containerd -c containerd.toml >log/containerd.log 2>&1 &
    kube-proxy --config kube-proxy.json >log/kube-proxy.log 2>&1 &
    timeout 60 sh -c 'until ctr version; do sleep 0.2; done' >/dev/null 2>&1
    # A kubelet treats some start-up failures as fatal, and relies on its service manager to restart it.
    until kubelet --config kubelet.json --kubeconfig '${kubeconfig}' --node-ip ${node.address}; do sleep 1; done`;
  return LoggedProcess.start(
    isolatedCommand({ cgroup: node.name, network: ["nsenter", `--net=/run/netns/${node.name}`], script }),
    `${folder}/log/kubelet.log`,
  );
}

/** Nothing here lowers an OOM score or raises a limit, which would need CAP_SYS_RESOURCE, or tunes the machine's conntrack table. */
function configFiles({
  node,
  network,
  folder,
  kubeconfig,
  proxyMode,
}: NodeOptions): Record<string, string | object> {
  return {
    "containerd.toml": `version = 2
disabled_plugins = ${JSON.stringify(disabledPlugins)}
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${pauseImage}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "${cniFolder}", conf_dir = "${folder}/cni" }
`,
    "cni/pods.conflist": {
      cniVersion: "1.0.0",
      name: "pods",
      plugins: [
        {
          type: "bridge",
          isDefaultGateway: true,
          hairpinMode: true,
          ipam: { type: "host-local", subnet: node.podRange },
        },
      ],
    },
    "kubelet.json": {
      apiVersion: "kubelet.config.k8s.io/v1beta1",
      kind: "KubeletConfiguration",
      // Only the sandbox can reach the kubelet.
      authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
      authorization: { mode: "AlwaysAllow" },
      cgroupDriver: "cgroupfs",
      protectKernelDefaults: true,
      oomScoreAdj: 0,
      maxOpenFiles: 4096,
      failSwapOn: false,
      volumePluginDir: "/var/lib/kubelet/volume-plugins",
      clusterDNS: [network.gateway],
      // Images cannot be pulled again, and the machine's free memory is not the node's concern.
      imageGCHighThresholdPercent: 100,
      evictionHard: { "memory.available": "1Mi" },
    },
    "kube-proxy.json": {
      apiVersion: "kubeproxy.config.k8s.io/v1alpha1",
      kind: "KubeProxyConfiguration",
      clientConnection: { kubeconfig },
      mode: proxyMode,
      clusterCIDR: network.podRange,
      oomScoreAdj: 0,
      conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: "0s", tcpCloseWaitTimeout: "0s" },
    },
  };
}
