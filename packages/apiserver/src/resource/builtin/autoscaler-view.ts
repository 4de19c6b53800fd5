import { isJsonObject, type Json, type JsonObject } from "@meridian/kube";
import { tryParseJson } from "@meridian/runtime/internal";
import { type ApiObject, asObject, type StoredView } from "../definition.ts";
import { at, objectsAt, textAt, textOf } from "./cells.ts";
import { decodeMessage } from "./json-decoder.ts";
import { messageOfKind } from "./message-schema.ts";

/**
 * HorizontalPodAutoscalers are stored as autoscaling/v2. Version v1 has fields only for CPU utilization, so it carries
 * the rest in annotations, in the same form as kube-apiserver. A v1 client can then update an object without losing them.
 */
export const autoscalerView: StoredView = { apiVersion: "autoscaling/v1", toStored, fromStored };

const prefix = "autoscaling.alpha.kubernetes.io/";
const carried = ["metrics", "behavior", "current-metrics", "conditions"].map((name) => prefix + name);

function fromStored(stored: ApiObject): ApiObject {
  const metrics = objectsAt(stored, "spec", "metrics");
  const current = objectsAt(stored, "status", "currentMetrics");
  const cpuTarget = (metric: JsonObject) => cpuUtilization(metric, "target");
  const values = [
    metrics
      .filter((metric) => cpuTarget(metric) === undefined)
      .map((metric) => convertMetric(metric, "target", "v1")),
    withKeys(at(stored, "spec", "behavior"), upperFirst),
    current.map((metric) => convertMetric(metric, "current", "v1")),
    objectsAt(stored, "status", "conditions"),
  ];
  const annotations = carried.flatMap((name, index) => {
    const text = JSON.stringify(values[index]);
    return text === "null" || text === "[]" ? [] : [[name, text] as const];
  });
  return converted(stored, "autoscaling/v1", {
    annotations: Object.fromEntries(annotations),
    spec: { targetCPUUtilizationPercentage: metrics.map(cpuTarget).find(Boolean) ?? null },
    status: {
      currentCPUUtilizationPercentage:
        current.map((metric) => cpuUtilization(metric, "current")).find((of) => of !== undefined) ?? null,
    },
  });
}

function toStored(view: ApiObject): ApiObject {
  const [metrics, behavior, current, conditions] = carried.map((name) =>
    parsed(view.metadata.annotations?.[name]),
  );
  const listOf = (value: Json | undefined) => (Array.isArray(value) ? value.filter(isJsonObject) : []);
  const target = at(view, "spec", "targetCPUUtilizationPercentage");
  const usage = at(view, "status", "currentCPUUtilizationPercentage");
  const cpu = (fields: JsonObject) => [{ type: "Resource", resource: { name: "cpu", ...fields } }];
  return converted(view, "autoscaling/v2", {
    annotations: {},
    spec: {
      metrics: [
        ...listOf(metrics).map((metric) => convertMetric(metric, "target", "v2")),
        ...(target === undefined ? [] : cpu({ target: { type: "Utilization", averageUtilization: target } })),
      ],
      behavior: isJsonObject(behavior) ? withKeys(behavior, lowerFirst) : null,
    },
    status: {
      currentMetrics:
        current === undefined && usage !== undefined
          ? cpu({ current: { averageUtilization: usage } })
          : listOf(current).map((metric) => convertMetric(metric, "current", "v2")),
      conditions: listOf(conditions),
    },
  });
}

/** Adds fields to an object and decodes it in the other version, which drops the fields that this version lacks. */
function converted(
  object: ApiObject,
  apiVersion: string,
  added: { readonly annotations: JsonObject; readonly spec: JsonObject; readonly status: JsonObject },
): ApiObject {
  const own = Object.entries(object.metadata.annotations ?? {}).filter(([name]) => !carried.includes(name));
  const value = {
    metadata: { ...object.metadata, annotations: { ...Object.fromEntries(own), ...added.annotations } },
    spec: { ...(object["spec"] as JsonObject), ...added.spec },
    status: { ...(object["status"] as JsonObject), ...added.status },
  } as unknown as JsonObject;
  return asObject(decodeMessage(messageOfKind(apiVersion, "HorizontalPodAutoscaler"), value).value);
}

type Part = "target" | "current";

function cpuUtilization(metric: JsonObject, part: Part): Json | undefined {
  const isCpu = metric["type"] === "Resource" && textAt(metric, "resource", "name") === "cpu";
  return isCpu ? at(metric, "resource", part, "averageUtilization") : undefined;
}

/** The fields of a metric's source, as a map from the v1 name to the v2 path. */
function metricFields(source: string, part: Part): Readonly<Record<string, string>> {
  return {
    name: "name",
    container: "container",
    target: "describedObject",
    metricName: "metric.name",
    [source === "external" ? "metricSelector" : "selector"]: "metric.selector",
    [`${part}Value`]: `${part}.value`,
    [source === "object" ? "averageValue" : `${part}AverageValue`]: `${part}.averageValue`,
    [`${part}AverageUtilization`]: `${part}.averageUtilization`,
  };
}

function convertMetric(metric: JsonObject, part: Part, to: "v1" | "v2"): JsonObject {
  const type = textOf(metric["type"]);
  const source = lowerFirst(type);
  const result: Record<string, Json> = {};
  for (const [name, path] of Object.entries(metricFields(source, part))) {
    const [outer = "", inner] = path.split(".");
    const value = at(metric, source, ...(to === "v1" ? path.split(".") : [name]));
    if (value === undefined) continue;
    if (to === "v1") result[name] = value;
    else result[outer] = inner === undefined ? value : { ...(result[outer] as JsonObject), [inner]: value };
  }
  const { target } = result;
  if (to === "v2" && isJsonObject(target)) {
    const targetType =
      "averageUtilization" in target ? "Utilization" : "averageValue" in target ? "AverageValue" : "Value";
    result["target"] = { type: targetType, ...target };
  }
  return { type, [source]: result };
}

/** An annotation that is not JSON is ignored. */
function parsed(text: string | undefined): Json | undefined {
  return tryParseJson(text ?? "") as Json | undefined;
}

/** The behavior annotation has Go's field names, such as `ScaleUp`. */
function withKeys(value: Json | undefined, rename: (key: string) => string): Json {
  if (Array.isArray(value)) return value.map((item: Json) => withKeys(item, rename));
  if (!isJsonObject(value)) return value ?? null;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [rename(key), withKeys(inner, rename)]),
  );
}

const upperFirst = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
const lowerFirst = (text: string): string => text.charAt(0).toLowerCase() + text.slice(1);
