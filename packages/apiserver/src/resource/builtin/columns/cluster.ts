import { humanDuration, isJsonObject } from "@meridian/kube";
import type { ApiObject } from "../../definition.ts";
import { nameColumn } from "../../table.ts";
import { at, numberAt, objectsAt, sizeAt, textAt, textOf } from "../cells.ts";
import {
  age,
  type Column,
  type Columns,
  conditionStatus,
  flag,
  integer,
  none,
  since,
  size,
  text,
  textsAt,
  unset,
  wide,
} from "./column.ts";

const binding: Columns = {
  Role: (of) => `${textAt(of, "roleRef", "kind")}/${textAt(of, "roleRef", "name")}`,
  Age: age,
  Users: subjects("User"),
  Groups: subjects("Group"),
  ServiceAccounts: subjects("ServiceAccount"),
};
const webhooks: Columns = { Webhooks: size("webhooks"), Age: age };
const paramKind: Column = (policy) =>
  ["apiVersion", "kind"].flatMap((field) => textsAt(policy, `spec.paramKind.${field}`)).join("/") || unset;
const policyBinding: Columns = { PolicyName: text("spec.policyName"), ParamRef: paramRef, Age: age };
const queuing = (field: string): Column => text(`spec.limited.limitResponse.queuing.${field}`, none);

/** The columns of configuration, access control and cluster administration kinds. */
export const clusterColumns: Readonly<Record<string, Columns>> = {
  Namespace: { Status: text("status.phase"), Age: age },
  ConfigMap: { Data: (map) => sizeAt(map, "data") + sizeAt(map, "binaryData"), Age: age },
  Secret: { Type: text("type"), Data: size("data"), Age: age },
  ServiceAccount: { Age: age },
  ResourceQuota: { Request: (of) => quotaUsage(of, false), Limit: (of) => quotaUsage(of, true), Age: age },
  Lease: { Holder: text("spec.holderIdentity"), Age: age },
  Node: {
    Status: nodeStatus,
    Roles: nodeRoles,
    Age: age,
    Version: text("status.nodeInfo.kubeletVersion"),
    "Internal-IP": nodeAddress("InternalIP"),
    "External-IP": nodeAddress("ExternalIP"),
    "OS-Image": wide(text("status.nodeInfo.osImage", "<unknown>")),
    "Kernel-Version": wide(text("status.nodeInfo.kernelVersion", "<unknown>")),
    "Container-Runtime": wide(text("status.nodeInfo.containerRuntimeVersion", "<unknown>")),
  },
  Event: {
    "Last Seen": ageOfFirst("series.lastObservedTime", "lastTimestamp", "firstTimestamp", "eventTime"),
    Type: text("type"),
    Reason: text("reason"),
    Object: (event) =>
      [textAt(event, "involvedObject", "kind").toLowerCase(), ...textsAt(event, "involvedObject.name")].join(
        "/",
      ),
    Subobject: wide(text("involvedObject.fieldPath")),
    Source: wide((event) => {
      const component = textAt(event, "source", "component") || textAt(event, "reportingComponent");
      const instance = textAt(event, "source", "host") || textAt(event, "reportingInstance");
      return instance === "" ? component : `${component}, ${instance}`;
    }),
    Message: (event) => textAt(event, "message").trim(),
    "First Seen": wide(ageOfFirst("firstTimestamp", "eventTime")),
    Count: wide((event) => numberAt(event, "series", "count") || numberAt(event, "count") || 1),
    Name: wide(nameColumn),
  },
  ComponentStatus: { Status: () => "Unknown", Message: () => "", Error: () => "" },
  RoleBinding: binding,
  ClusterRoleBinding: binding,
  CertificateSigningRequest: {
    Age: age,
    SignerName: text("spec.signerName", none),
    Requestor: text("spec.username"),
    RequestedDuration: (of) => {
      const seconds = numberAt(of, "spec", "expirationSeconds");
      return seconds === 0 ? none : humanDuration(seconds * 1000);
    },
    Condition: signingState,
  },
  PriorityClass: {
    Value: integer("value"),
    "Global-Default": flag("globalDefault"),
    Age: age,
    PreemptionPolicy: text("preemptionPolicy"),
  },
  RuntimeClass: { Handler: text("handler"), Age: age },
  MutatingWebhookConfiguration: webhooks,
  ValidatingWebhookConfiguration: webhooks,
  MutatingAdmissionPolicy: { Mutations: size("spec.mutations"), ParamKind: paramKind, Age: age },
  ValidatingAdmissionPolicy: { Validations: size("spec.validations"), ParamKind: paramKind, Age: age },
  MutatingAdmissionPolicyBinding: policyBinding,
  ValidatingAdmissionPolicyBinding: policyBinding,
  FlowSchema: {
    PriorityLevel: text("spec.priorityLevelConfiguration.name"),
    MatchingPrecedence: integer("spec.matchingPrecedence"),
    DistinguisherMethod: text("spec.distinguisherMethod.type", none),
    Age: age,
    MissingPL: (schema) => conditionStatus(schema, "Dangling") || "?",
  },
  PriorityLevelConfiguration: {
    Type: text("spec.type"),
    NominalConcurrencyShares: text("spec.limited.nominalConcurrencyShares", none),
    Queues: queuing("queues"),
    HandSize: queuing("handSize"),
    QueueLengthLimit: queuing("queueLengthLimit"),
    Age: age,
  },
  APIService: {
    Service: (of) =>
      ["namespace", "name"].flatMap((field) => textsAt(of, `spec.service.${field}`)).join("/") || "Local",
    Available: (of) => conditionStatus(of, "Available") || "Unknown",
    Age: age,
  },
};

/** The age of the first of these times that is set. Different reporters of Events set different fields. */
function ageOfFirst(...paths: readonly string[]): Column {
  return (event, now) => since(paths.flatMap((path) => textsAt(event, path))[0] ?? "", now);
}

function subjects(kind: string): Column {
  return wide((of) =>
    objectsAt(of, "subjects")
      .filter((subject) => subject["kind"] === kind)
      .map(({ name, namespace }) => (kind === "ServiceAccount" ? `${textOf(namespace)}/` : "") + textOf(name))
      .join(", "),
  );
}

function paramRef(of: ApiObject): string {
  if (at(of, "spec", "paramRef") === undefined) return unset;
  const namespace = textAt(of, "spec", "paramRef", "namespace") || "*";
  return `${namespace}/${textAt(of, "spec", "paramRef", "name") || "*"}`;
}

function quotaUsage(quota: ApiObject, limits: boolean): string {
  const hard = at(quota, "status", "hard");
  return Object.keys(isJsonObject(hard) ? hard : {})
    .filter((name) => name.startsWith("limits.") === limits)
    .sort()
    .map(
      (name) =>
        `${name}: ${textAt(quota, "status", "used", name) || "0"}/${textAt(quota, "status", "hard", name)}`,
    )
    .join(", ");
}

function nodeStatus(node: ApiObject): string {
  const ready = conditionStatus(node, "Ready");
  const status = ready === "" ? "Unknown" : ready === "True" ? "Ready" : "NotReady";
  return at(node, "spec", "unschedulable") === true ? `${status},SchedulingDisabled` : status;
}

function nodeRoles(node: ApiObject): string {
  const roles = Object.entries(node.metadata.labels ?? {}).map(([label, value]) =>
    label === "kubernetes.io/role" ? value : /^node-role\.kubernetes\.io\/(.+)/.exec(label)?.[1],
  );
  return [...new Set(roles.filter((role) => role !== undefined))].sort().join(",") || none;
}

function nodeAddress(type: string): Column {
  return wide(
    (node) =>
      textOf(objectsAt(node, "status", "addresses").find((of) => of["type"] === type)?.["address"]) || none,
  );
}

function signingState(request: ApiObject): string {
  const types = textsAt(request, "status.conditions.*.type");
  const decision = ["Denied", "Approved"].find((type) => types.includes(type)) ?? "Pending";
  const failed = types.includes("Failed") ? ",Failed" : "";
  return decision + failed + (textAt(request, "status", "certificate") && ",Issued");
}
