/**
 * Whether a peer responds, independent of how its view is fetched. Times are monotonic milliseconds, and `sinceMs` is
 * when the current status began.
 *
 *     unknown --response--> reachable <--response / failure--> unreachable <--failure-- unknown
 */
export type Reachability =
  | { readonly status: "unknown" }
  | { readonly status: "reachable"; readonly sinceMs: number; readonly lastResponseMs: number }
  | { readonly status: "unreachable"; readonly sinceMs: number; readonly lastResponseMs: number | undefined };

export interface ReachabilityInput {
  readonly seen: "response" | "failure";
  readonly atMs: number;
}

export const unknownReachability: Reachability = { status: "unknown" };

export function reachabilityStep(current: Reachability, { seen, atMs }: ReachabilityInput): Reachability {
  switch (seen) {
    case "response": {
      const sinceMs = current.status === "reachable" ? current.sinceMs : atMs;
      return { status: "reachable", sinceMs, lastResponseMs: atMs };
    }
    case "failure":
      if (current.status === "unreachable") return current;
      return { status: "unreachable", sinceMs: atMs, lastResponseMs: lastResponseMs(current) };
  }
}

/** Whether the peer counts as up. False while its reachability is unknown. */
export function isReachable({ status }: Reachability): boolean {
  return status === "reachable";
}

/** Whether the peer counts as down. False while its reachability is unknown. */
export function isUnreachable({ status }: Reachability): boolean {
  return status === "unreachable";
}

/** When the peer last responded, or `undefined` if it never has. */
export function lastResponseMs(reachability: Reachability): number | undefined {
  return reachability.status === "unknown" ? undefined : reachability.lastResponseMs;
}
