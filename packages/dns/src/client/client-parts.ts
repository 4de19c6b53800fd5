import type { Runtime } from "@meridian/runtime";
import type { ServerCache } from "./server-cache.ts";
import type { StreamExchanges } from "./stream-exchanges.ts";
import type { UdpExchanges } from "./udp-exchanges.ts";

/** State shared by all queries of one client. */
export interface ClientParts {
  readonly runtime: Runtime;
  readonly randomCase: boolean;
  readonly udp: UdpExchanges;
  readonly streams: StreamExchanges;
  readonly memory: ServerCache;
}
