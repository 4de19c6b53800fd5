import type { ClosingStack } from "@meridian/runtime";
import { startEtcdCluster } from "../../test/support/etcd-cluster.ts";
import { startMeridianApiserver } from "../../test/support/meridian-apiserver.ts";
import { startRealControlPlane } from "../../test/support/real-control-plane.ts";

/** An API server on an empty store that syncs each write to disk. */
export interface RunningServer {
  readonly url: string;
  readonly caPem: string;
  /** An administrator's token. kube-apiserver exempts it from priority and fairness. */
  readonly token: string;
  /** The API server and its etcd, if it has one. */
  readonly pids: readonly number[];
  /** The time from starting the API server's process until it was ready. etcd is already running. */
  readonly startMs: number;
}

export const referenceServer = "kube-apiserver + etcd";

/** Each function starts a server, and registers its cleanup with `closing`. */
export const servers: Readonly<Record<string, (closing: ClosingStack) => Promise<RunningServer>>> = {
  async [referenceServer](closing) {
    const { url, caPem, tokens, pids, startMs } = closing.use(await startRealControlPlane({ fsync: true }));
    return { url, caPem, token: tokens.admin, pids: [pids.apiserver, pids.etcd], startMs };
  },
  async Meridian(closing) {
    const server = closing.use(await startMeridianApiserver());
    return { ...server, pids: [server.pid] };
  },
  async "Meridian + etcd"(closing) {
    const etcd = closing.use(await startEtcdCluster({ size: 1, tls: false })).members[0]!;
    const server = closing.use(await startMeridianApiserver(["--etcd-servers", etcd.url]));
    return { ...server, pids: [server.pid, etcd.pid()] };
  },
};
