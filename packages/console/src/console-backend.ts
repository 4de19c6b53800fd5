import type {
  DrainChange,
  DrainPreview,
  FailbackPreview,
  Fleet,
  FleetChange,
  FleetHistory,
  HistoryQuery,
  HostDetail,
  HostRow,
  Timeline,
} from "@meridian/gslb/diagnosis";
import type {
  ActionResult,
  DnsAnswer,
  DnsQuery,
  DrainRequest,
  DrainScope,
  FailbackRequest,
  Fault,
} from "./console-protocol.ts";

/**
 * The clusters behind the console. Requests arrive with the right types but unchecked values: a method rejects an
 * invalid value with an error whose `code` is `Usage` (HTTP 400). If the `code` of an error or of its `cause` is 403,
 * as for a request that RBAC denies, so is the response; any other code gives 502. The page shows every error's message.
 */
export interface ConsoleBackend {
  /** Such as a running `FleetReader`. */
  readonly view: {
    fleet(): Fleet;
    rows(): readonly HostRow[];
    subscribe(listener: (change: FleetChange) => void): () => void;
    host(name: string): Promise<HostDetail>;
    timeline(name: string): Promise<Timeline>;
    /** Without it, the history is empty. */
    history?(query: HistoryQuery): FleetHistory;
  };
  query(query: DnsQuery): Promise<readonly DnsAnswer[]>;
  preview(change: DrainChange): DrainPreview;
  drain(request: DrainRequest): Promise<ActionResult>;
  undrain(scope: DrainScope): Promise<ActionResult>;
  /** Without it, the failback routes respond with 404. */
  readonly failback?: ConsoleFailback | undefined;
  /** Absent for real clusters. */
  readonly faults?: ConsoleFaults | undefined;
}

/** Ends a host's failback delays. */
export interface ConsoleFailback {
  preview(request: Pick<FailbackRequest, "host">): FailbackPreview;
  request(request: FailbackRequest): Promise<ActionResult>;
}

/** Injects failures into the playground. */
export interface ConsoleFaults {
  list(): Promise<readonly Fault[]>;
  set(fault: Fault, active: boolean): Promise<void>;
}
