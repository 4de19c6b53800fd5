import type { Authority, ServeDnsOptions } from "@meridian/dns";
import { UdpWorkers } from "@meridian/dns/workers";
import type { Runtime } from "@meridian/runtime";
import { mmsgAvailability } from "@meridian/runtime/node";

/** How UDP queries are served: by worker threads with `recvmmsg`, or by the main thread. */
export type Datapath = "mmsg" | "dgram";

/** The datapaths that work on this machine. Linux supports both. */
export const datapaths: readonly Datapath[] = mmsgAvailability().available ? ["mmsg", "dgram"] : ["dgram"];

/** Returns the worker threads of a datapath, or `undefined` for the main-thread datapath. */
export function threadsFor(
  datapath: Datapath,
  runtime: Runtime,
  authority: Authority,
): UdpWorkers | undefined {
  return datapath === "dgram" ? undefined : new UdpWorkers(runtime, { authority, threads: 2 });
}

/** Returns the `serveDns` options that select a datapath. */
export function servedBy(
  datapath: Datapath,
  runtime: Runtime,
  authority: Authority,
): Pick<ServeDnsOptions, "serveUdp"> {
  const threads = threadsFor(datapath, runtime, authority);
  return threads === undefined ? {} : { serveUdp: threads.serveUdp };
}
