import type { Endpoint } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import type { Addressing } from "./fleet-layout.ts";

/** A running cluster, as listed in `fleet.json`. */
export interface FleetFileCluster {
  readonly name: string;
  readonly geoTag: string;
  readonly pid: number;
  /** Absolute path. */
  readonly kubeconfig: string;
  /** `https://address:port` */
  readonly apiServer: string;
  /** `https://address:port` of the operator's endpoint, which accepts the kubeconfig's bearer token. */
  readonly operator: string;
  readonly dns: Endpoint;
  /** `http://address:port/metrics` */
  readonly metrics: string;
}

/** `fleet.json`: written when all servers are ready, rewritten when a process restarts, and removed on shutdown. */
export interface FleetFile {
  /** The process ID of `meridian up`. */
  readonly pid: number;
  readonly zone: string;
  readonly addressing: Addressing["kind"];
  readonly clusters: readonly FleetFileCluster[];
  readonly parent: { readonly pid: number; readonly dns: Endpoint };
}

export const fleetFileName = "fleet.json";

/** @throws MeridianError `BadFile` */
export function decodeFleetFile(text: string, path: string): FleetFile {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === "object" && value !== null && "clusters" in value && "parent" in value) {
      return value as FleetFile; // Meridian writes this file atomically
    }
  } catch (error) {
    throw new MeridianError(
      "BadFile",
      `cannot read ${path}: ${String(error)}; stop the playground and remove the file`,
      {
        cause: error,
      },
    );
  }
  throw new MeridianError(
    "BadFile",
    `${path} does not describe a playground; stop the playground and remove the file`,
  );
}
