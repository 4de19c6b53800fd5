import type { Runtime } from "@meridian/runtime";
import { mmsgAvailability } from "@meridian/runtime/node";
import type { Authority } from "../../index.ts";
import { UdpWorkers, type UdpWorkersOptions } from "../../workers/index.ts";
import { DnsServiceError } from "../service-error.ts";

/** How UDP is served: by worker threads with `recvmmsg`, by the main thread with `dgram`, or by `mmsg` if available. */
export type Datapath = (typeof datapaths)[number];

/** The values of `Datapath`. */
export const datapaths = ["auto", "mmsg", "dgram"] as const;

/** The options of `openDatapath`. */
export interface DatapathOptions extends Pick<UdpWorkersOptions, "proxies" | "queryLog" | "paused"> {
  readonly datapath: Datapath;
  /** UDP worker threads per listen address. */
  readonly workers: number;
}

/**
 * Creates the UDP worker threads for `serveDns`, or logs why the main thread serves UDP and returns `undefined`.
 *
 * @throws DnsServiceError `StartFailed` if `mmsg` is requested but not available
 */
export function openDatapath(
  runtime: Runtime,
  authority: Authority,
  { datapath, workers, ...options }: DatapathOptions,
): UdpWorkers | undefined {
  const { log } = runtime;
  const reason = mainThreadReason(datapath);
  if (reason === undefined) return new UdpWorkers(runtime, { ...options, authority, threads: workers });
  if (datapath === "mmsg") {
    throw new DnsServiceError(
      "StartFailed",
      `--datapath mmsg is not available: ${reason}; omit the option, or use --datapath dgram`,
    );
  }
  const fields = { datapath: "dgram", reason };
  if (datapath === "dgram") log.info("serving UDP on the main thread", fields);
  else
    log.warn("mmsg is not available; serving UDP on the main thread, which is several times slower", fields);
  return undefined;
}

/** Why `openDatapath` starts no worker threads, or `undefined` if it does. */
export function mainThreadReason(datapath: Datapath): string | undefined {
  if (datapath === "dgram") return "configured";
  const availability = mmsgAvailability();
  return availability.available ? undefined : availability.reason;
}
