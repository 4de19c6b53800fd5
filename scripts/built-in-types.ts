import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { builtInKinds } from "../packages/kube/src/built-in/index.ts";
import type {
  FieldDescription,
  MessageDescription,
  ScalarType,
} from "../packages/kube/src/built-in/index.ts";
import {
  kindDeclaration,
  listType,
  literalUnion,
  objectType,
  resourceTypeDeclaration,
  typeDeclaration,
  type Property,
} from "../packages/kube/src/typescript/emitter.ts";

// Writes the types of the built-in kinds, which Git ignores. `npm run generate` runs this before the packages are
// compiled, so it imports their sources and has its own project, tsconfig.generate.json.

const target = new URL("../../../packages/kube/src/kinds/generated.ts", import.meta.url);

const scalarTypes: Readonly<Record<ScalarType, string>> = {
  string: "string",
  bool: "boolean",
  int32: "number",
  int64: "number",
  double: "number",
  bytes: "string",
  Time: "string",
  MicroTime: "string",
  Quantity: "number | string",
  IntOrString: "number | string",
  Json: "unknown",
  Strings: "readonly string[]",
};

/** Messages that have a hand-written type. */
const handWritten: Readonly<Record<string, string>> = {
  "meta/v1.ObjectMeta": "kube.ObjectMeta",
  "meta/v1.Condition": "kube.Condition",
  "apiextensions/v1.CustomResourceDefinition": "kube.CustomResourceDefinition",
};

/** A type has its Go name, unless that is ambiguous or was exported under another name. */
const renamed: Readonly<Record<string, string>> = {
  "apiregistration/v1.ServiceReference": "APIServiceReference",
  "autoscaling/v1.CrossVersionObjectReference": "CrossVersionObjectReferenceV1",
  "autoscaling/v1.HorizontalPodAutoscaler": "HorizontalPodAutoscalerV1",
  "autoscaling/v1.HorizontalPodAutoscalerSpec": "HorizontalPodAutoscalerV1Spec",
  "autoscaling/v1.HorizontalPodAutoscalerStatus": "HorizontalPodAutoscalerV1Status",
  "core/v1.EventSeries": "CoreEventSeries",
  "core/v1.ResourceClaim": "ContainerResourceClaim",
  "discovery/v1.Endpoint": "SliceEndpoint",
  "discovery/v1.EndpointPort": "SliceEndpointPort",
  "events/v1.Event": "SeriesEvent",
  "flowcontrol/v1.Subject": "FlowSchemaSubject",
  "meta/v1.LabelSelector": "MetaLabelSelector",
  "storage/v1.TokenRequest": "CSITokenRequest",
};

// Version 0.1.0 had hand-written types for these kinds, and code that uses them must keep compiling. So their enums
// accept any string, and `releasedFields` keeps each field whose type differed from Kubernetes' description.
const releasedKinds =
  "ConfigMap EndpointSlice Event Ingress Lease Namespace Pod Secret SeriesEvent Service".split(" ");

const releasedFields: Readonly<Record<string, Partial<Property>>> = {
  "EndpointConditions.ready": { type: "boolean | null" },
  "EndpointConditions.serving": { type: "boolean | null" },
  "EndpointConditions.terminating": { type: "boolean | null" },
  "EndpointSlice.addressType": { type: literalUnion(["IPv4", "IPv6", "FQDN"]) },
  "EndpointSlice.endpoints": { type: "readonly SliceEndpoint[] | null", required: false },
  "CoreEventSeries.lastObservedTime": { type: "string" },
  "HTTPIngressPath.pathType": { required: false },
  "IngressLoadBalancerStatus.ingress": { type: "readonly LoadBalancerIngress[]" },
  "NamespaceCondition.lastTransitionTime": { type: "string" },
  "NamespaceCondition.status": { type: literalUnion(["True", "False", "Unknown"]) },
  "NamespaceStatus.phase": { type: literalUnion(["Active", "Terminating"]) },
  "PodSpec.containers": { required: false },
  "PodStatus.phase": { type: literalUnion(["Pending", "Running", "Succeeded", "Failed", "Unknown"]) },
  "SeriesEvent.action": { required: true },
  "SeriesEvent.reason": { required: true },
  "SeriesEvent.reportingController": { required: true },
  "SeriesEvent.reportingInstance": { required: true },
  "SeriesEvent.type": { type: literalUnion(["Normal", "Warning"]), required: true },
  "ServicePort.protocol": { type: literalUnion(["TCP", "UDP", "SCTP"]) },
  "SliceEndpointPort.appProtocol": { type: "string | null" },
  "SliceEndpointPort.name": { type: "string | null" },
  "SliceEndpointPort.port": { type: "number | null" },
  "SliceEndpointPort.protocol": { type: "string | null" },
  "TypedLocalObjectReference.apiGroup": { type: "string" },
};

const kinds = builtInKinds.kinds.map(({ apiVersion, kind }) => builtInKinds.ofKind(apiVersion, kind)!);
const messages = reachableFrom(kinds);
const withOpenEnums = reachableFrom(kinds.filter((kind) => releasedKinds.includes(nameOf(kind))));

function reachableFrom(roots: readonly MessageDescription[]): ReadonlySet<MessageDescription> {
  const isGenerated = ({ name }: MessageDescription): boolean => !(name in handWritten);
  const found = new Set(roots.filter(isGenerated));
  for (const { properties } of found)
    for (const { type } of properties.values())
      if (typeof type !== "string" && isGenerated(type)) found.add(type);
  return found;
}

function nameOf({ name }: MessageDescription): string {
  return renamed[name] ?? name.slice(name.lastIndexOf(".") + 1);
}

function isKind(message: MessageDescription): boolean {
  return message.typeMeta !== undefined && message.properties.has("metadata");
}

function valueType({ type, enum: values }: FieldDescription, parent: MessageDescription): string {
  // An embedded object, such as a StatefulSet's claim template, needs no `apiVersion` and `kind`.
  if (typeof type !== "string")
    return handWritten[type.name] ?? (isKind(type) ? `Partial<${nameOf(type)}>` : nameOf(type));
  if (values === undefined) return scalarTypes[type];
  return literalUnion(values) + (withOpenEnums.has(parent) ? " | (string & {})" : "");
}

function propertyOf(field: FieldDescription, parent: MessageDescription): Property {
  const { name, shape, presence, required } = field;
  const value = valueType(field, parent);
  const type = { one: value, list: listType(value), map: objectType([], value) }[shape];
  const zeroIsNull = shape !== "one" || field.type === "Time" || field.type === "MicroTime";
  const nullable = !required && (presence === "!" || (presence === "=" && zeroIsNull));
  return {
    name,
    type: nullable ? `${type} | null` : type,
    required,
    ...releasedFields[`${nameOf(parent)}.${name}`],
  };
}

function declarationOf(message: MessageDescription): string {
  const properties = [...message.properties.values()].map((field) => propertyOf(field, message));
  const description = `Kubernetes' \`${message.name}\`.`;
  if (!isKind(message)) return typeDeclaration(nameOf(message), objectType(properties), description);
  const own = properties.filter(({ name }) => name !== "metadata");
  return kindDeclaration(nameOf(message), { properties: own }, description);
}

const names = [...messages].map(nameOf);
const ambiguous = names.filter((name, index) => names.indexOf(name) !== index);
if (ambiguous.length > 0) throw new Error(`add these ambiguous names to "renamed": ${ambiguous.join(", ")}`);

const text = [
  "// Generated by scripts/built-in-types.ts during the build. Do not edit.",
  'import type * as kube from "./hand-written.ts";',
  ...[...messages].map(declarationOf),
  ...builtInKinds.resources.flatMap((resource) => {
    const message = builtInKinds.ofKind(resource.apiVersion, resource.kind)!;
    return messages.has(message) ? resourceTypeDeclaration(nameOf(message), resource) : [];
  }),
].join("\n\n");

// An unchanged file keeps its modification time, so the compiler has nothing to do.
if (!existsSync(target) || readFileSync(target, "utf8") !== text) writeFileSync(target, text);
