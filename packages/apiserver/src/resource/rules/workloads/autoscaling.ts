import { validatePathSegmentName } from "@meridian/kube";
import type { ResourceRules } from "../../definition.ts";
import { nanosOf } from "../checks.ts";
import { defaulter, ifSet } from "../defaults.ts";
import { type Field, validator } from "../field.ts";

const allPods = { type: "Percent", value: 100, periodSeconds: 15 };

/** The rules of HorizontalPodAutoscaler in `autoscaling/v2`. */
export const autoscalerRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      minReplicas: 1,
      metrics: [
        {
          type: "Resource",
          resource: { name: "cpu", target: { type: "Utilization", averageUtilization: 80 } },
        },
      ],
      behavior: ifSet({
        scaleUp: {
          stabilizationWindowSeconds: 0,
          selectPolicy: "Max",
          policies: [{ type: "Pods", value: 4, periodSeconds: 15 }, allPods],
        },
        scaleDown: { selectPolicy: "Max", policies: [allPods] },
      }),
    },
  }),
  validate: validator((autoscaler) => {
    const spec = autoscaler.at("spec");
    const min = spec.at("minReplicas");
    const max = spec.at("maxReplicas");
    min.atLeast(1);
    max.require();
    if (max.number < min.number) max.invalid("must be greater than or equal to `minReplicas`");
    checkTarget(spec.at("scaleTargetRef"));
    for (const metric of spec.at("metrics").items) checkMetric(metric);
    for (const rules of [spec.at("behavior.scaleUp"), spec.at("behavior.scaleDown")])
      checkScalingRules(rules);
  }),
};

function requireName(name: Field): void {
  name.require()?.matches(validatePathSegmentName);
}

function checkTarget(target: Field): void {
  requireName(target.at("kind"));
  requireName(target.at("name"));
  const apiVersion = target.at("apiVersion");
  if (target.at("kind").text !== "ReplicationController" && !/^[^/]+\/[^/]*$/.test(apiVersion.text)) {
    apiVersion.invalid("must have an API group and a version, such as 'apps/v1'");
  }
}

/** For each metric type: the field that holds its source, and the target values of which it needs one. */
const metricTypes: ReadonlyMap<string, { readonly source: string; readonly targets: readonly string[] }> =
  new Map([
    ["ContainerResource", { source: "containerResource", targets: ["averageUtilization", "averageValue"] }],
    ["External", { source: "external", targets: ["averageValue", "value"] }],
    ["Object", { source: "object", targets: ["averageValue", "value"] }],
    ["Pods", { source: "pods", targets: ["averageValue"] }],
    ["Resource", { source: "resource", targets: ["averageUtilization", "averageValue"] }],
  ]);

function checkMetric(metric: Field): void {
  metric.at("type").require();
  metric.at("type").oneOf([...metricTypes.keys()]);
  const type = metricTypes.get(metric.at("type").text);
  if (type === undefined) return;
  for (const other of metric.keys.filter((key) => key !== "type" && key !== type.source)) {
    metric.at(other).forbidden(`only \`${type.source}\` may be set for this type`);
  }
  const source = metric.at(type.source);
  if (!source.isSet) return source.required("must be set for this type");
  if (type.source === "resource" || type.source === "containerResource") source.at("name").require();
  else requireName(source.at("metric.name"));
  if (type.source === "containerResource") source.at("container").require();

  const target = source.at("target");
  target.at("type").require();
  if (!["Utilization", "Value", "AverageValue"].includes(target.at("type").text)) {
    target.at("type").invalid("must be Utilization, Value or AverageValue");
  }
  target.at("averageUtilization").atLeast(1);
  for (const quantity of [target.at("value"), target.at("averageValue")]) {
    if ((nanosOf(quantity) ?? 1n) <= 0n) quantity.invalid("must be positive");
  }
  const values = type.targets.map((name) => target.at(name));
  const [first, second] = values.filter(({ isSet }) => isSet);
  if (first === undefined) values[0]?.required(`needs ${type.targets.join(" or ")}`);
  if (type.source !== "object") second?.forbidden(`may not set both ${type.targets.join(" and ")}`);
}

function checkScalingRules(rules: Field): void {
  rules.at("stabilizationWindowSeconds").between(0, 3_600);
  rules.at("selectPolicy").oneOf(["Disabled", "Max", "Min"]);
  for (const policy of rules.at("policies").items) {
    policy.at("type").oneOf(["Percent", "Pods"]);
    policy.at("value").atLeast(1);
    policy.at("periodSeconds").between(1, 1_800);
  }
}
