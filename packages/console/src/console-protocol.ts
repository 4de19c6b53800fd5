// What the console's server and its page exchange. Every URL is relative to the page, because `meridian console`
// serves it under a secret path: `http://127.0.0.1:PORT/TOKEN/`.
import type {
  DrainChange,
  DrainPreview,
  FailbackPreview,
  Fleet,
  FleetHistory,
  HostDetail,
  HostRow,
  Timeline,
} from "@meridian/gslb/diagnosis";

/** The `GET` routes with their query parameters, and the `POST` routes with their JSON bodies. */
export interface ConsoleRoutes {
  "GET api/host": {
    request: { readonly name: string };
    response: HostDetail & { readonly timeline: Timeline };
  };
  /** The last `hours`, for one host or for all. `now` is the server's time, in milliseconds since the epoch. */
  "GET api/history": {
    request: { readonly hours: string; readonly host?: string };
    response: FleetHistory & { readonly now: number };
  };
  "POST api/query": { request: DnsQuery; response: { readonly answers: readonly DnsAnswer[] } };
  "POST api/drain-preview": { request: DrainChange; response: DrainPreview };
  "POST api/drain": { request: DrainRequest; response: ActionResult };
  "POST api/undrain": { request: DrainScope; response: ActionResult };
  "POST api/failback-preview": { request: Pick<FailbackRequest, "host">; response: FailbackPreview };
  "POST api/failback": { request: FailbackRequest; response: ActionResult };
  /** 404 outside the playground. */
  "POST api/fault": { request: { readonly fault: Fault; readonly active: boolean }; response: ActionResult };
}

/** The body of an error response from `api/`. A wrong token, `Host` header or body size gives plain text instead. */
export interface ConsoleError {
  readonly error: string;
}

/**
 * The server-sent events of `GET api/events`. To resume, pass the last event ID as `Last-Event-ID`, which an
 * `EventSource` does when it reconnects, or as `?after=ID`. Beyond 32 open streams the response is 503.
 */
export interface ConsoleEvents {
  /**
   * Sent once per connection, and then whenever a watched object changes. A host's detail may have changed even if the
   * update is empty.
   */
  fleet: FleetUpdate;
  /** Sent after 5 s without another event. */
  ping: { readonly now: number };
}

/** The changes since the previous event. A field that has not changed is absent. */
export interface FleetUpdate {
  /** The server's time, in milliseconds since the epoch. */
  readonly now: number;
  /** If true, this is the whole state: discard all earlier rows. */
  readonly reset: boolean;
  readonly fleet?: Fleet;
  /** The faults in force. Never present for real clusters, and always in the playground's resets. */
  readonly faults?: readonly Fault[];
  /** New and changed rows, in no particular order. */
  readonly rows: readonly HostRow[];
  /** Hosts that no longer exist. */
  readonly removed: readonly string[];
}

/** A failure that is injected into the playground. Clusters are named by their geo tags. */
export type Fault =
  | { readonly kind: "application"; readonly cluster: string; readonly host: string }
  | { readonly kind: "cluster"; readonly cluster: string }
  | { readonly kind: "link"; readonly cluster: string; readonly peer: string };

/** A query to the DNS server of every cluster. The request cannot name a server. */
export interface DnsQuery {
  readonly host: string;
  readonly type: "A" | "AAAA";
  /** The EDNS Client Subnet: an address, with or without a prefix length. */
  readonly subnet?: string | undefined;
}

export interface DnsAnswer {
  /** The name of the cluster, as in `Fleet`. */
  readonly cluster: string;
  /** `address:port`; absent if the cluster has published no DNS address for the host's zone. */
  readonly server?: string;
  /** `data`, or why there are no addresses, such as `no records` or `no answer (timeout)`. */
  readonly outcome: string;
  /** Set if the server sent no valid response in time. */
  readonly timedOut?: true;
  readonly addresses: readonly string[];
  readonly ttl?: number;
  /** The scope prefix length that the server returned for the client subnet. */
  readonly scope?: number;
}

export interface DrainScope {
  /** A geo tag. */
  readonly cluster: string;
  /** Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
}

export interface DrainRequest extends DrainScope {
  /** As for `meridian drain --for`, such as `30m`. Default: until undrained. */
  readonly duration?: string | undefined;
  readonly reason?: string | undefined;
}

/** Ends the running failback delays of one host. */
export interface FailbackRequest {
  readonly host: string;
  readonly reason?: string | undefined;
}

/** The lines that the same action prints on the command line. */
export interface ActionResult {
  /** False if an undrain left a drain in force; `warnings` says which. */
  readonly done: boolean;
  readonly messages: readonly string[];
  readonly warnings: readonly string[];
}
