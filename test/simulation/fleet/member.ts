import type { CrashKind, SimNode, Simulation } from "@meridian/runtime/sim";
import type { MemberUser } from "./cluster-user.ts";
import type { ClusterKind, Tag } from "./fleet-map.ts";
import type { FleetSettings } from "./fleet-settings.ts";

/** How a DNS server fails: it drops all queries, or answers them with SERVFAIL. */
export type DnsFault = "drop" | "servfail";

export interface MemberOptions {
  readonly tag: Tag;
  readonly simulation: Simulation;
  readonly settings: FleetSettings;
}

/** A Meridian or k8gb cluster of the simulated fleet. The object outlives the cluster's crashes. */
export interface Member {
  readonly tag: Tag;
  readonly kind: ClusterKind;
  readonly node: SimNode;
  readonly user: MemberUser;
  dnsFault: DnsFault | undefined;
  /** A DNS server address on which all traffic is dropped. */
  deadAddress: string | undefined;
  /** Whether the process is running and not paused. */
  readonly up: boolean;
  /** Since when the DNS server has been ready, or `undefined` if it is not. */
  readonly answersSinceMs: number | undefined;
  /** Since when the operator has been reconciling as well, or `undefined` if it is not. */
  readonly worksSinceMs: number | undefined;
  /** When the cluster last crashed, was paused or became unable to write. */
  readonly failedAtMs: number;
  /** When the wall clock last jumped. */
  readonly clockMovedAtMs: number;
  /** Whether disk operations fail. A restart clears this. */
  readonly isDiskBroken: boolean;
  /** Starts or restarts the process. Never rejects: a failure is reported as a violation. */
  start(): Promise<void>;
  crash(kind: CrashKind): void;
  moveClock(byMs: number): void;
}
