import type { DnsClient } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { HeartbeatReport } from "./peer-monitor-state.ts";
import type { PeerSessionOptions } from "./peer-session-options.ts";
import type { PeerSessionInput, PeerSessionState } from "./peer-session-state.ts";
import type { ViewRecorder } from "./view-recorder.ts";
import type { ViewTransfer } from "./view-transfer-client.ts";

/** What a `PeerSession` shares with its parts. They read its state, and change it only by dispatching what they observe. */
export interface SessionContext {
  readonly runtime: Pick<Runtime, "clock" | "random" | "log">;
  readonly options: PeerSessionOptions;
  /** Aborted when the session is closed. */
  readonly tasks: TaskScope;
  /** For queries to the peer. With heartbeats, they pass through `PeerMonitor.query`. */
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly transfer: ViewTransfer;
  readonly recorder: ViewRecorder;
  readonly state: () => PeerSessionState;
  readonly dispatch: (input: PeerSessionInput) => void;
  /** `undefined` if heartbeats are disabled. */
  readonly heartbeat: () => HeartbeatReport | undefined;
  /** Whether the heartbeat has given up on the peer, even if a grace period still postpones the verdict, and no relay forwards queries. */
  readonly isUnresponsive: () => boolean;
  /** Resolves `PeerSession.synced`. */
  readonly onSynced: () => void;
}
