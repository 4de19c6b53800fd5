import { forbidden, type KubeObject } from "@meridian/kube";
import { type AdmissionPlugin, isFor } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import { type ApiObject, groupResourceOf } from "../resource/definition.ts";
import {
  type Amount,
  type Amounts,
  amountsOf,
  type ContainerResources,
  formatAmount,
  type PodResources,
  podTotal,
  type Requirements,
  type ResourceList,
} from "../resource/resource-amounts.ts";
import { listInNamespace } from "./stored-objects.ts";

interface LimitRange extends KubeObject {
  readonly spec?: { readonly limits?: readonly Limit[] | null };
}

interface Limit {
  readonly type: string;
  readonly min?: ResourceList;
  readonly max?: ResourceList;
  readonly default?: ResourceList;
  readonly defaultRequest?: ResourceList;
  readonly maxLimitRequestRatio?: ResourceList;
}

/** Applies a namespace's LimitRanges to new and resized Pods and to PersistentVolumeClaims. */
export function limitRanger(context: ApiContext): AdmissionPlugin {
  return async (request) => {
    const { oldObject, operation } = request;
    const isNewPod = operation === "CREATE" && isFor(request, "", "pods");
    const isClaim = operation !== "DELETE" && isFor(request, "", "persistentvolumeclaims");
    if (!isNewPod && !isClaim && !isFor(request, "", "pods/resize")) return undefined;
    if (oldObject?.metadata.deletionTimestamp !== undefined) return undefined;
    const ranges = await listInNamespace<LimitRange>(context, { plural: "limitranges" }, request.namespace);
    const limits = ranges.flatMap(({ spec }) => spec?.limits ?? []);
    if (limits.length === 0) return undefined;
    return {
      mutate: (object) => (isNewPod ? withDefaultResources(object, limits) : object),
      validate(object) {
        const problems = [...new Set(limits.flatMap((limit) => violations(limit, object)))];
        if (problems.length === 0) return;
        const text = problems.length === 1 ? problems.join("") : `[${problems.join(", ")}]`;
        throw forbidden(groupResourceOf(request.resource.definition), object.metadata.name ?? "", text);
      },
    };
  };
}

/** Fills in missing requests and limits, and lists them in an annotation. The first LimitRange with a default wins. */
function withDefaultResources(pod: ApiObject, limits: readonly Limit[]): ApiObject {
  const containerLimits = limits.filter(({ type }) => type === "Container").reverse();
  const merged = (field: "default" | "defaultRequest"): ResourceList =>
    Object.fromEntries(containerLimits.flatMap((limit) => Object.entries(limit[field] ?? {})));
  const defaults = { requests: merged("defaultRequest"), limits: merged("default") };
  const notes: string[] = [];
  const complete = (container: ContainerResources, noun: string): ContainerResources => {
    let { resources } = container;
    for (const field of ["requests", "limits"] as const) {
      const missing = Object.keys(defaults[field]).filter((name) => resources?.[field]?.[name] === undefined);
      if (missing.length === 0) continue;
      resources = { ...resources, [field]: { ...defaults[field], ...resources?.[field] } };
      notes.push(`${missing.sort().join(", ")} ${field.slice(0, -1)} for ${noun} ${container.name}`);
    }
    return { ...container, ...(resources && { resources }) };
  };

  const spec = (pod["spec"] ?? {}) as PodResources;
  const containers = spec.containers?.map((container) => complete(container, "container"));
  const initContainers = spec.initContainers?.map((container) => complete(container, "init container"));
  if (notes.length === 0) return pod;
  const annotation = { "kubernetes.io/limit-ranger": `LimitRanger plugin set: ${notes.join("; ")}` };
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations: { ...pod.metadata.annotations, ...annotation } },
    spec: { ...spec, containers, ...(initContainers && { initContainers }) },
  };
}

interface Subject {
  readonly requests: Amounts;
  readonly limits: Amounts;
}

/** Returns the parts of the object that a limit of the given type constrains. */
function subjectsOf(type: string, object: ApiObject): readonly Subject[] {
  const spec = (object["spec"] ?? {}) as PodResources;
  const of = (resources: Requirements = {}): Subject => ({
    requests: amountsOf(resources.requests),
    limits: amountsOf(resources.limits),
  });
  if (object.kind !== "Pod")
    return type === object.kind ? [{ ...of(spec.resources), limits: new Map() }] : [];
  if (type === "Pod") return [{ requests: podTotal(spec, "requests"), limits: podTotal(spec, "limits") }];
  const containers = [...(spec.containers ?? []), ...(spec.initContainers ?? [])];
  return type === "Container" ? containers.map(({ resources }) => of(resources)) : [];
}

function violations(limit: Limit, object: ApiObject): string[] {
  const { type } = limit;
  return subjectsOf(type, object).flatMap((subject) => {
    const check = (
      bounds: ResourceList | undefined,
      problemOf: Check,
      rule: (name: string) => string,
    ): string[] =>
      [...amountsOf(bounds)].flatMap(([name, bound]) => {
        const problem = problemOf(bound, {
          request: subject.requests.get(name),
          limit: subject.limits.get(name),
        });
        return problem === undefined ? [] : `${rule(name)} per ${type} is ${formatAmount(bound)}${problem}`;
      });
    return [
      ...check(limit.min, belowMinimum, (name) => `minimum ${name} usage`),
      ...check(
        limit.max,
        object.kind === "Pod" ? aboveMaximum : requestAboveMaximum,
        (name) => `maximum ${name} usage`,
      ),
      ...check(limit.maxLimitRequestRatio, aboveRatio, (name) => `${name} max limit to request ratio`),
    ];
  });
}

/** Returns the end of the error message if the given values violate the bound. */
type Check = (
  bound: Amount,
  given: { readonly request: Amount | undefined; readonly limit: Amount | undefined },
) => string | undefined;

const belowMinimum: Check = (bound, { limit, request }) => {
  if (request === undefined) return ".  No request is specified";
  if (request.nanos < bound.nanos) return `, but request is ${formatAmount(request)}`;
  return limit !== undefined && limit.nanos < bound.nanos
    ? `, but limit is ${formatAmount(limit)}`
    : undefined;
};

const aboveMaximum: Check = (bound, given) => {
  if (given.limit === undefined) return ".  No limit is specified";
  if (given.limit.nanos > bound.nanos) return `, but limit is ${formatAmount(given.limit)}`;
  return given.request && requestAboveMaximum(bound, given);
};

const requestAboveMaximum: Check = (bound, { request }) => {
  if (request === undefined) return ".  No request is specified";
  return request.nanos > bound.nanos ? `, but request is ${formatAmount(request)}` : undefined;
};

const aboveRatio: Check = (bound, { limit, request }) => {
  if (!request?.nanos) return ", but no request is specified or request is 0";
  if (!limit?.nanos) return ", but no limit is specified or limit is 0";
  if (limit.nanos * 1_000_000_000n <= bound.nanos * request.nanos) return undefined;
  return `, but provided ratio is ${(Number(limit.nanos) / Number(request.nanos)).toFixed(6)}`;
};
