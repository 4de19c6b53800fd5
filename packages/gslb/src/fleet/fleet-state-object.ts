import type { ConfigMap } from "@meridian/kube";
import { splitList } from "@meridian/runtime";
import * as v from "valibot";
import { parseReport, reportRecords, type ClusterReport } from "../protocol/cluster-report.ts";
import type { FleetReports } from "../reports/peer-reports.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { parseJson, strings, unchecked } from "../resources/stored-json.ts";
import { fleetStateName } from "../state/cluster-state.ts";

/** What the operator needs after a restart, and what `meridian drain` checks a drain against. */
export interface StoredMembership {
  readonly geoTag: string;
  /** The geo tags of all clusters, including this one. */
  readonly geoTags: readonly string[];
  readonly hasPeerKey: boolean;
  /** The geo tags of the peers that run k8gb or a version without drains. */
  readonly peersWithoutDrains: readonly string[];
  /** Those, and the peers that run a version without failback requests. Absent if this cluster runs one itself. */
  readonly peersWithoutFailbacks?: readonly string[];
  /** The peers' last reports. Empty while nothing is drained. */
  readonly reports: FleetReports;
}

const reportSchema = v.object({ zone: unchecked<string>(), peer: unchecked<string>(), records: strings });
type StoredReport = v.InferInput<typeof reportSchema>;

export function fleetStateConfigMap(state: StoredMembership, namespace: string): ConfigMap {
  const reports = [...state.reports].flatMap(([zone, peers]) =>
    [...peers].map(([peer, report]): StoredReport => ({ zone, peer, records: reportRecords(report) })),
  );
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace, name: fleetStateName, labels: { "app.kubernetes.io/managed-by": "meridian" } },
    data: {
      cluster: state.geoTag,
      clusters: state.geoTags.join(","),
      peerKey: String(state.hasPeerKey),
      peersWithoutDrains: state.peersWithoutDrains.join(","),
      ...omitUndefined({ peersWithoutFailbacks: state.peersWithoutFailbacks?.join(",") }),
      "reports.json": JSON.stringify(reports),
    },
  };
}

/** Reads the ConfigMap `meridian-fleet-state`. `undefined` if it is malformed. */
export function parseFleetState({ data = {} }: ConfigMap): StoredMembership | undefined {
  const { cluster: geoTag, clusters, peerKey, peersWithoutDrains = "", "reports.json": text = "" } = data;
  const stored = parseJson(text, v.array(reportSchema));
  if (geoTag === undefined || clusters === undefined || stored === undefined) return undefined;
  const reports = new Map<string, Map<string, ClusterReport>>();
  for (const { zone, peer, records } of stored) {
    const report = parseReport(records);
    if (report !== undefined) reports.set(zone, new Map(reports.get(zone)).set(peer, report));
  }
  return {
    geoTag,
    geoTags: splitList(clusters),
    hasPeerKey: peerKey === "true",
    peersWithoutDrains: splitList(peersWithoutDrains),
    ...(data["peersWithoutFailbacks"] !== undefined && {
      peersWithoutFailbacks: splitList(data["peersWithoutFailbacks"]),
    }),
    reports,
  };
}

/** @deprecated Use `StoredMembership`. */
export type StoredFleetState = StoredMembership;
