/**
 * A complete snapshot of the informer lab, as plain JSON. The server sends it and the page renders it, with no other
 * shared state. Versions are counted from the start of the lab to keep them small, and `resourceVersion` is the API
 * server's value for the same revision.
 */
export interface LabState {
  /** Increases with each snapshot. A command returns the counter of the first snapshot that shows its effect. */
  readonly counter: number;
  /** Changes when the server restarts, which also resets the counters and the log. */
  readonly instance: string;
  readonly truth: TruthState;
  readonly copies: readonly CopyState[];
  readonly controller: SmallControllerState;
  /** The newest entries, oldest first: at most `labLimits.logEntries`. */
  readonly log: readonly LabLogEntry[];
}

/** The state of the API server. */
export interface TruthState {
  readonly version: number;
  readonly resourceVersion: string;
  readonly pods: readonly PodRow[];
  /** The maximum number of history records. Older ones are compacted. */
  readonly historyMax: number;
  /** The retained history, oldest first. */
  readonly history: readonly HistoryRecord[];
  /** The oldest version from which a watch can resume without a relist. */
  readonly oldestResumable: number;
  /** The API server's request counts for all copies, including removed ones. The lab's own requests are excluded. */
  readonly counters: ServerCounters;
}

/** One Pod in the truth or in a copy. */
export interface PodRow {
  readonly name: string;
  /** The image of the Pod's only container, which the "change" button updates. */
  readonly value: string;
  /** The version of the Pod's last write. */
  readonly version: number;
}

/** A Pod in a copy, compared with the truth: `older` has been changed since, `gone` exists in the copy only. */
export interface CopiedPodRow extends PodRow {
  readonly mark: "same" | "older" | "gone";
}

/** One write in the API server's history. */
export interface HistoryRecord {
  readonly version: number;
  readonly change: "created" | "changed" | "deleted";
  readonly name: string;
  readonly by: Writer;
}

/** The origin of a write: the page's user, the lab's initial setup, the small controller or another API client. */
export interface Writer {
  readonly who: "page" | "lab" | "controller" | "other";
  /** The user and field manager that the API server recorded. `manager` is empty if the request had none. */
  readonly user: string;
  readonly manager: string;
}

/** Request counts as recorded by the API server. */
export interface ServerCounters {
  /** List requests. */
  readonly fullReads: number;
  /** Watch requests. */
  readonly watches: number;
  readonly watchesOpen: number;
}

/** The counters of a copy's informer. */
export interface CopyCounters {
  readonly fullReads: number;
  /** Lists after the initial one. */
  readonly resyncs: number;
  readonly watches: number;
  /** Number of 410 Gone responses. */
  readonly expired: number;
  readonly events: number;
  readonly failures: number;
}

/** A fault to inject into a copy's next watch event. See `LabCommand`. */
export interface ArmedFault {
  readonly fault: "lose" | "loseSilently" | "double" | "delay";
  /** The delay for `delay`, and otherwise 0. */
  readonly ms: number;
}

/** One informer. */
export interface CopyState {
  /** `copy-1` and so on. */
  readonly name: string;
  /** `cut`: connections are closed and new ones blocked. `silent`: the connection stays open but delivers no data. */
  readonly wire: "open" | "cut" | "silent";
  /** Whether the informer considers its watch open. This stays true on a silent wire. */
  readonly connected: boolean;
  /** The last version that the copy has seen, or `null` before the initial list. */
  readonly version: number | null;
  readonly resourceVersion: string;
  /** Writes to Pods that the copy has not seen. */
  readonly behind: number;
  /** Whole seconds since the API server last confirmed that the copy was current, or `null` if it never has. */
  readonly lagSeconds: number | null;
  /** Whether the copy is behind or differs from the truth, so that reads from it may be wrong. */
  readonly stale: boolean;
  readonly pods: readonly CopiedPodRow[];
  /** Pods of the truth that the copy does not have. */
  readonly missing: readonly string[];
  readonly counters: CopyCounters;
  readonly server: ServerCounters;
  /** Number of reads through the "read" button. None of them reaches the API server. */
  readonly reads: number;
  readonly armed: ArmedFault | null;
  /** Number of events that the wire is currently holding back. */
  readonly heldBack: number;
}

/** The small controller, which maintains a desired number of Pods based on one copy. */
export interface SmallControllerState {
  readonly running: boolean;
  /** The copy that the controller reads. */
  readonly copy: string | null;
  readonly desired: number;
  /** Number of reconciles. */
  readonly counts: number;
  readonly writes: number;
  readonly refusals: number;
  /** What the last reconcile observed. */
  readonly last: { readonly seen: number; readonly version: number; readonly behind: number } | null;
}

/** One entry in the lab's log. The page renders event codes as sentences. */
export interface LabLogEntry {
  /** The sequence number, which increases by one per entry. */
  readonly number: number;
  /** Milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly event: LabEvent;
}

/** An event in the lab's log. */
export type LabEvent =
  | { readonly code: "started"; readonly historyMax: number }
  | {
      readonly code: "podCreated" | "podChanged" | "podDeleted";
      readonly name: string;
      readonly version: number;
      readonly by: Writer;
    }
  /** The API server rejected a write from the page, for example because the name exists. */
  | {
      readonly code: "pageRefused";
      readonly action: "create" | "change" | "delete";
      readonly name: string;
      readonly status: number;
      readonly reason: string;
    }
  | { readonly code: "copyAdded" | "copyRemoved"; readonly copy: string }
  /** A list request. `first`: the initial one. `tooOld`: the history was compacted. `other`: any other relist. */
  | {
      readonly code: "everythingRead";
      readonly copy: string;
      readonly why: "first" | "tooOld" | "other";
      readonly version: number;
      readonly pods: number;
    }
  | {
      readonly code: "wireCut" | "wireSilent";
      readonly copy: string;
      readonly version: number | null;
    }
  | { readonly code: "wireConnected"; readonly copy: string; readonly behind: number }
  /** The watch caught up after an interruption, without a relist. */
  | {
      readonly code: "caughtUp";
      readonly copy: string;
      readonly fromVersion: number;
      readonly toVersion: number;
      readonly changes: number;
    }
  /** The API server returned 410 Gone, because the history after `version` was compacted. */
  | {
      readonly code: "tooOld";
      readonly copy: string;
      readonly version: number;
      readonly oldestResumable: number;
    }
  | { readonly code: "compacted"; readonly keep: number; readonly oldestResumable: number }
  | { readonly code: "historyMaxSet"; readonly historyMax: number }
  /** The copy was read `times` times. Includes the API server's counters before and after. */
  | {
      readonly code: "copyRead";
      readonly copy: string;
      readonly times: number;
      readonly pods: number;
      readonly before: ServerCounters;
      readonly after: ServerCounters;
    }
  | {
      readonly code: "staleWriteRefused";
      readonly copy: string;
      readonly name: string;
      readonly status: number;
      readonly reason: string;
      /** The version sent with the write, and the Pod's current version, which is `null` if it was deleted. */
      readonly sentVersion: number;
      readonly currentVersion: number | null;
    }
  | {
      readonly code: "staleWriteAccepted";
      readonly copy: string;
      readonly name: string;
      readonly sentVersion: number;
      readonly version: number;
    }
  | {
      readonly code: "faultArmed";
      readonly copy: string;
      readonly fault: ArmedFault["fault"];
      readonly ms: number;
    }
  /**
   * An injected fault. `eventLost` breaks the connection, so the event is resent. `eventLostSilently` goes undetected.
   */
  | {
      readonly code: "eventLost" | "eventLostSilently" | "eventDoubled" | "eventDelayed" | "eventDelivered";
      readonly copy: string;
      readonly name: string;
      readonly change: "created" | "changed" | "deleted";
      readonly version: number;
      readonly ms: number;
    }
  | { readonly code: "controllerStarted"; readonly copy: string; readonly desired: number }
  | { readonly code: "controllerStopped" }
  /** The controller created or deleted a Pod, based on the count in its copy. */
  | {
      readonly code: "controllerActed";
      readonly action: "create" | "delete";
      readonly name: string;
      readonly copy: string;
      readonly seen: number;
      readonly desired: number;
      readonly behind: number;
    }
  /** The API server rejected a write that the controller based on a stale copy. */
  | {
      readonly code: "controllerRefused";
      readonly action: "create" | "delete";
      readonly name: string;
      readonly copy: string;
      readonly status: number;
      readonly reason: string;
      readonly behind: number;
    };

/** The code of a log entry. */
export type LabEventCode = LabEvent["code"];

/** The lab's limits. A command that would exceed one is refused. */
export const labLimits: {
  readonly copies: number;
  readonly pods: number;
  readonly historyMax: number;
  readonly reads: number;
  readonly delayMs: number;
  readonly desired: number;
  readonly logEntries: number;
} = {
  copies: 6,
  pods: 20,
  historyMax: 50,
  reads: 10_000,
  delayMs: 30_000,
  desired: 10,
  logEntries: 200,
};
