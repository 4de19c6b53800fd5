import type { HistoryCause } from "../src/state/stored-history.ts";

export type { HistoryCause };

/** Selects part of a fleet's history. */
export interface HistoryQuery {
  /** In wall-clock milliseconds. Default: everything that is recorded. */
  readonly since?: number | undefined;
  /** Default: all hosts. */
  readonly host?: string | undefined;
  /** Whether a move lists all its hosts that are still known. Default: the first 10. */
  readonly listsAllHosts?: boolean;
}

/** What the clusters have recorded, merged. */
export interface FleetHistory {
  /** Oldest first. */
  readonly entries: readonly HistoryEntry[];
  /** Each cluster's expected share of all answers before the first entry, if that is known. */
  readonly sharesBefore?: Readonly<Record<string, number>>;
  /** The minutes in which clients queried any host, oldest first. The last 6 hours are kept. */
  readonly traffic: readonly TrafficMinute[];
  /** The clusters whose record could not be read. */
  readonly missing: readonly { readonly cluster: string; readonly reason: string }[];
}

/** One cause, with everything that it changed. */
export interface HistoryEntry {
  /** When the first cluster saw it. */
  readonly at: string;
  readonly cause: HistoryCause;
  /** The cluster that the cause concerns. */
  readonly cluster?: string;
  /** One line, such as "eu became unreachable". */
  readonly text: string;
  /** Who made a drain. */
  readonly by?: string;
  /** A drain's reason, or why a cluster is unhealthy. */
  readonly note?: string;
  readonly moves: readonly HistoryMove[];
  /** Each cluster's expected share of all answers afterwards. */
  readonly shares: Readonly<Record<string, number>>;
  /** The clusters that recorded it, each with the time on its own clock. */
  readonly reports: readonly { readonly cluster: string; readonly at: string }[];
}

/** Hosts that were answered from the clusters `from`, and then from `to`. */
export interface HistoryMove {
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly hosts: readonly string[];
  readonly hostCount: number;
  /** The clusters whose answers moved in this way, if others recorded a different move. */
  readonly seenBy?: readonly string[];
  /** Set if the full list of hosts is no longer recorded, so that the requested host may or may not be among them. */
  readonly isUncertain?: true;
}

/** The A and AAAA queries that all DNS servers got from clients in one minute. */
export interface TrafficMinute {
  readonly at: string;
  readonly queries: number;
  /** The number of responses that led to each cluster. */
  readonly answers: Readonly<Record<string, number>>;
}
