import type { ResourceDescription } from "@meridian/kube/built-in";
import type { ApiObject, SelectableField } from "../definition.ts";
import { textAt } from "./cells.ts";

/** A dotted path that is its own label, or a label and how to read its value. */
type Entry = string | readonly [label: string, field: SelectableField];

/** Reads a field that JSON omits if it has the zero value. */
function orZero(path: string, zero: string): (object: ApiObject) => string {
  return (object) => textAt(object, ...path.split(".")) || zero;
}

function referenceFields(field: string): readonly string[] {
  return ["kind", "namespace", "name", "uid", "apiVersion", "resourceVersion", "fieldPath"].map(
    (part) => `${field}.${part}`,
  );
}

const entries: Readonly<Record<string, readonly Entry[]>> = {
  "v1 Event": [
    ...referenceFields("involvedObject"),
    "reason",
    "reportingComponent",
    ["source", (event) => textAt(event, "source", "component") || textAt(event, "reportingComponent")],
    "type",
  ],
  "v1 Namespace": ["status.phase"],
  "v1 Node": [["spec.unschedulable", orZero("spec.unschedulable", "false")]],
  "v1 Pod": [
    ["spec.host", ["spec", "nodeName"]],
    ["spec.hostNetwork", orZero("spec.hostNetwork", "false")],
    "spec.nodeName",
    "spec.restartPolicy",
    "spec.schedulerName",
    "spec.serviceAccountName",
    "status.nominatedNodeName",
    "status.phase",
    "status.podIP",
    "status.podIPs",
  ],
  "v1 ReplicationController": ["status.replicas"],
  "v1 Secret": ["type"],
  "v1 Service": ["spec.clusterIP", "spec.type"],
  "apps/v1 ReplicaSet": ["status.replicas"],
  "batch/v1 Job": [["status.successful", orZero("status.succeeded", "0")]],
  "certificates.k8s.io/v1 CertificateSigningRequest": ["spec.signerName"],
  "events.k8s.io/v1 Event": [...referenceFields("regarding"), "reason", "reportingController", "type"],
  "resource.k8s.io/v1 ResourceSlice": ["spec.driver", "spec.nodeName"],
};

/** The labels that a field selector may use. Kinds without their own accept `metadata.namespace` in any scope. */
export function selectableFieldsOf({
  apiVersion,
  kind,
}: ResourceDescription): ReadonlyMap<string, SelectableField> {
  return new Map(
    (entries[`${apiVersion} ${kind}`] ?? ["metadata.namespace"]).map((entry) =>
      typeof entry === "string" ? [entry, entry.split(".")] : entry,
    ),
  );
}
