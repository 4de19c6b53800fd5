import type { Datapath } from "@meridian/dns/service/node";
import type { Endpoint } from "@meridian/runtime";
import type { StorageKind } from "../apiserver/open-storage.ts";
import type { MeridianErrorCode } from "../meridian-error.ts";
import type { ClusterPlace } from "./fleet-layout.ts";

/** The configuration of a child process. It is sent over IPC, so that it does not appear in the process list. */
export type ChildRole = (ClusterRole | ParentRole) & { readonly logLevel: "info" | "debug" };

export interface ClusterRole extends Omit<ClusterPlace, "metrics"> {
  readonly kind: "cluster";
  readonly peerGeoTags: readonly string[];
  /** The cluster's folder, with its certificate, token and data. */
  readonly folder: string;
  readonly storage: StorageKind;
  /** Where metrics and health checks are served over plain HTTP. Default: not served. */
  readonly metrics?: Endpoint;
  readonly parentDns: Endpoint;
  readonly datapath: Datapath;
  /** The operator settings from the user's environment. */
  readonly operatorSettings: Readonly<Record<string, string>>;
  /** Each peer's DNS server. Set in single-address mode, because glue records have no port. */
  readonly peers?: readonly { readonly geoTag: string; readonly dns: Endpoint }[];
}

export interface ParentRole {
  readonly kind: "parent";
  readonly zoneText: string;
  readonly dns: Endpoint;
}

/** Sent to a child after its role, and again at each change: the endpoints that it must not reach. */
export interface BlockedEndpoints {
  readonly kind: "blocked";
  readonly endpoints: readonly Endpoint[];
}

/** The result of start-up, which a child sends to the supervisor once. */
export type ChildReport =
  | { readonly kind: "ready" }
  | { readonly kind: "failed"; readonly code: MeridianErrorCode; readonly message: string };
