import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { eventually } from "./eventually.ts";
import { freePorts } from "./free-port.ts";
import { LoggedProcess } from "./logged-process.ts";
import { peerProgram } from "./peer-programs.ts";
import { TestAuthority } from "./test-authority.ts";

export interface EtcdMember {
  readonly url: string;
  readonly port: number;
  readonly dataFolder: string;
  pid(): number;
  /** Starts the process with the data that it had, without waiting for it. */
  start(): void;
  kill(): Promise<void>;
  /** Reads a path of the metrics listener, which needs no certificate. Rejects unless the status is 200. */
  probe(target: "/health" | "/metrics"): Promise<string>;
}

export interface EtcdCluster extends AsyncDisposable {
  /** Removed on disposal. */
  readonly folder: string;
  readonly members: readonly EtcdMember[];
  /** The `--etcd-*` flags that a client of a TLS cluster needs. */
  readonly tlsFlags: readonly string[];
  healthy(): Promise<void>;
  leader(): Promise<EtcdMember>;
}

/** Starts etcd on free loopback ports. With `tls`, it requires client certificates. */
export async function startEtcdCluster(options: { size: number; tls: boolean }): Promise<EtcdCluster> {
  const program = await peerProgram("etcd");
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-etcd-"));
  const tls = options.tls ? await tlsFlagsIn(folder) : { server: [], client: [] };
  const free = await freePorts(options.size * 3);
  const plans = Array.from({ length: options.size }, (_, index) => ({
    name: `member-${index}`,
    port: free.pop()!,
    peerUrl: `http://127.0.0.1:${free.pop()}`,
    metricsUrl: `http://127.0.0.1:${free.pop()}`,
  }));
  const members = plans.map(({ name, port, peerUrl, metricsUrl }): EtcdMember => {
    const url = `${options.tls ? "https" : "http"}://127.0.0.1:${port}`;
    const dataFolder = path.join(folder, name);
    const command = [
      ...[program, `--name=${name}`, `--data-dir=${dataFolder}`, "--log-level=warn", ...tls.server],
      ...[
        `--listen-client-urls=${url}`,
        `--advertise-client-urls=${url}`,
        `--listen-metrics-urls=${metricsUrl}`,
      ],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      `--initial-cluster=${plans.map((plan) => `${plan.name}=${plan.peerUrl}`).join(",")}`,
    ];
    let child: LoggedProcess | undefined;
    return {
      url,
      port,
      dataFolder,
      pid: () => child?.pid ?? 0,
      start: () => void (child = LoggedProcess.start(command, `${dataFolder}.log`)),
      kill: async () => child?.[Symbol.asyncDispose](),
      async probe(target) {
        const response = await fetch(metricsUrl + target);
        const text = await response.text();
        if (!response.ok) throw new Error(`${name}: ${text}`);
        return text;
      },
    };
  });
  const cluster: EtcdCluster = {
    folder,
    members,
    tlsFlags: tls.client,
    async healthy() {
      await eventually("etcd is healthy", () =>
        Promise.all(members.map((member) => member.probe("/health"))),
      );
    },
    leader: () =>
      eventually("etcd has a leader", async () => {
        for (const member of members)
          if (/^etcd_server_is_leader 1/m.test(await member.probe("/metrics"))) return member;
        throw new Error("no member is the leader");
      }),
    async [Symbol.asyncDispose]() {
      for (const member of members) await member.kill();
      await rm(folder, { recursive: true, force: true });
    },
  };
  for (const member of members) member.start();
  await cluster.healthy();
  return cluster;
}

async function tlsFlagsIn(folder: string): Promise<{ server: string[]; client: string[] }> {
  const authority = await TestAuthority.create(folder);
  const server = await authority.issueServer("etcd", ["127.0.0.1"]);
  const client = await authority.issueClient("apiserver", []);
  return {
    server: [
      ...[`--cert-file=${server.certificateFile}`, `--key-file=${server.privateKeyFile}`],
      ...[
        `--trusted-ca-file=${authority.certificateFile}`,
        "--client-cert-auth",
        "--enable-grpc-gateway=false",
      ],
    ],
    client: [
      `--etcd-cafile=${authority.certificateFile}`,
      ...[`--etcd-certfile=${client.certificateFile}`, `--etcd-keyfile=${client.privateKeyFile}`],
    ],
  };
}
