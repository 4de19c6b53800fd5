/** What an object costs under a ResourceQuota. Pure. */
import { type KubeObject, parseTime } from "@meridian/kube";
import type { ApiObject, ResourceDefinition } from "../../resource/definition.ts";
import {
  type Amount,
  type Amounts,
  amountsOf,
  count,
  max,
  type PodResources,
  podTotal,
  type Requirements,
  type ResourceList,
  sum,
} from "../../resource/resource-amounts.ts";

export interface ResourceQuota extends KubeObject {
  readonly spec?: {
    readonly hard?: ResourceList;
    readonly scopes?: readonly string[];
    readonly scopeSelector?: { readonly matchExpressions?: readonly ScopeRequirement[] };
  };
  readonly status?: { readonly hard?: ResourceList; readonly used?: ResourceList };
}

interface ScopeRequirement {
  readonly scopeName: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

/** How quotas measure one resource, beyond counting its objects. */
interface Evaluator {
  /** Matches the names in `spec.hard` that the resource contributes to. */
  readonly names: RegExp;
  readonly usage: (object: ApiObject, now: number) => Amounts;
  /** Returns the object's values for a scope. It is outside the scope if there are none. */
  readonly scopeValues?: (object: ApiObject, scope: string) => readonly string[];
}

const counted = (name: string): [string, Evaluator] => [
  name,
  { names: new RegExp(`^${name}$`), usage: () => new Map([[name, count(1)]]) },
];

/** By the plural name of a resource in the core group. */
const evaluators = new Map<string, Evaluator>([
  ...["configmaps", "replicationcontrollers", "resourcequotas", "secrets"].map(counted),
  [
    "pods",
    {
      names:
        /^(pods|(requests\.|limits\.)?(cpu|memory|ephemeral-storage)|(requests\.)?hugepages-.*|requests\..*\/.*)$/,
      usage: podUsage,
      scopeValues: podScopeValues,
    },
  ],
  ["services", { names: /^services(\.nodeports|\.loadbalancers)?$/, usage: serviceUsage }],
  [
    "persistentvolumeclaims",
    {
      names: /^(.*\.storageclass\.storage\.k8s\.io\/)?(persistentvolumeclaims|requests\.storage)$/,
      usage: claimUsage,
      scopeValues: claimScopeValues,
    },
  ],
]);

function evaluatorOf({ group, plural }: ResourceDefinition): Evaluator | undefined {
  return group === "" ? evaluators.get(plural) : undefined;
}

function countName({ group, plural }: ResourceDefinition): string {
  return group === "" ? `count/${plural}` : `count/${plural}.${group}`;
}

/** Returns the names in the quota's `spec.hard` that objects of the resource contribute to. */
export function limitedNames(quota: ResourceQuota, definition: ResourceDefinition): string[] {
  const [own, evaluator] = [countName(definition), evaluatorOf(definition)];
  return Object.keys(quota.spec?.hard ?? {}).filter((name) => name === own || evaluator?.names.test(name));
}

/** Returns what an object costs, whichever quota applies. */
export function usageOf(definition: ResourceDefinition, object: ApiObject, now: number): Amounts {
  return new Map([[countName(definition), count(1)], ...(evaluatorOf(definition)?.usage(object, now) ?? [])]);
}

/** Whether the object is in all of the quota's scopes. */
export function inScope({ spec }: ResourceQuota, definition: ResourceDefinition, object: ApiObject): boolean {
  const scopeValues = evaluatorOf(definition)?.scopeValues;
  const requirements: readonly ScopeRequirement[] = [
    ...(spec?.scopes ?? []).map((scopeName) => ({ scopeName, operator: "Exists" })),
    ...(spec?.scopeSelector?.matchExpressions ?? []),
  ];
  return requirements.every(({ operator, scopeName, values = [] }) => {
    if (scopeValues === undefined) return false;
    const own = scopeValues(object, scopeName);
    const found = operator.endsWith("In") ? own.some((value) => values.includes(value)) : own.length > 0;
    return found === (operator === "In" || operator === "Exists");
  });
}

interface Pod {
  readonly spec?: PodResources & {
    readonly overhead?: ResourceList;
    readonly activeDeadlineSeconds?: number;
    readonly priorityClassName?: string;
    readonly affinity?: { readonly podAffinity?: PodAffinity; readonly podAntiAffinity?: PodAffinity };
  };
  readonly status?: { readonly phase?: string };
}

interface PodAffinity {
  readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly AffinityTerm[];
  readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly {
    readonly podAffinityTerm?: AffinityTerm;
  }[];
}

interface AffinityTerm {
  readonly namespaces?: readonly string[];
  readonly namespaceSelector?: object;
}

/** A Pod that has finished, or is stuck long past its deletion time, counts only towards `count/pods`. */
function podUsage(object: ApiObject, now: number): Amounts {
  const { spec = {}, status } = object as Pod;
  const { deletionGracePeriodSeconds = 0, deletionTimestamp = "" } = object.metadata;
  const abandoned = now > (parseTime(deletionTimestamp) ?? Infinity) + deletionGracePeriodSeconds * 1_000;
  if (abandoned || status?.phase === "Succeeded" || status?.phase === "Failed") return new Map();

  const usage = new Map([["pods", count(1)]]);
  const overhead = amountsOf(spec.overhead);
  for (const [name, amount] of sum([podTotal(spec, "requests"), overhead])) {
    usage.set(`requests.${name}`, amount);
    if (!name.includes("/")) usage.set(name, amount);
  }
  const limits = podTotal(spec, "limits");
  for (const [name, amount] of sum([limits, overhead]))
    if (limits.has(name)) usage.set(`limits.${name}`, amount);
  return usage;
}

function podScopeValues(object: ApiObject, scope: string): readonly string[] {
  const { spec = {} } = object as Pod;
  const when = (condition: boolean): string[] => (condition ? [scope] : []);
  switch (scope) {
    case "Terminating":
    case "NotTerminating":
      return when((spec.activeDeadlineSeconds !== undefined) === (scope === "Terminating"));
    case "BestEffort":
    case "NotBestEffort": {
      const amounts = max([podTotal(spec, "requests"), podTotal(spec, "limits")]);
      return when(["cpu", "memory"].every((name) => !amounts.get(name)?.nanos) === (scope === "BestEffort"));
    }
    case "PriorityClass":
      return spec.priorityClassName ? [spec.priorityClassName] : [];
    case "CrossNamespacePodAffinity": {
      const terms = [spec.affinity?.podAffinity, spec.affinity?.podAntiAffinity].flatMap((affinity) => [
        ...(affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
        ...(affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(
          (term) => term.podAffinityTerm,
        ),
      ]);
      return when(
        terms.some((term) => Boolean(term?.namespaces?.length) || term?.namespaceSelector !== undefined),
      );
    }
    default:
      return [];
  }
}

/** If a quota limits CPU or memory, each container must specify it. Returns the error message if one does not. */
export function unspecifiedResources(object: ApiObject, names: readonly string[]): string | undefined {
  const { spec = {} } = object as Pod;
  if (object.kind !== "Pod" || spec.resources?.requests || spec.resources?.limits) return undefined;
  const containers = [...(spec.containers ?? []), ...(spec.initContainers ?? [])];
  const problems = names.toSorted().flatMap((name) => {
    const [, field = "requests", resource] = /^(?:(requests|limits)\.)?(cpu|memory)$/.exec(name) ?? [];
    if (resource === undefined) return [];
    const missing = containers.filter(
      ({ resources }) => resources?.[field as keyof Requirements]?.[resource] === undefined,
    );
    return missing.length === 0
      ? []
      : `${name} for: ${missing
          .map((container) => container.name)
          .sort()
          .join(",")}`;
  });
  return problems.length === 0 ? undefined : `must specify ${problems.join("; ")}`;
}

interface Service {
  readonly spec?: {
    readonly type?: string;
    readonly ports?: readonly { readonly nodePort?: number }[];
    readonly allocateLoadBalancerNodePorts?: boolean;
  };
}

function serviceUsage(object: ApiObject): Amounts {
  const { allocateLoadBalancerNodePorts = true, ports = [], type } = (object as Service).spec ?? {};
  const allocates = type === "NodePort" || (type === "LoadBalancer" && allocateLoadBalancerNodePorts);
  return new Map([
    ["services", count(1)],
    ["services.loadbalancers", count(type === "LoadBalancer" ? 1 : 0)],
    ["services.nodeports", count(ports.filter(({ nodePort }) => allocates || nodePort).length)],
  ]);
}

interface Claim {
  readonly spec?: {
    readonly resources?: Requirements;
    readonly storageClassName?: string;
    readonly volumeAttributesClassName?: string;
  };
  readonly status?: {
    readonly allocatedResources?: ResourceList;
    readonly currentVolumeAttributesClassName?: string;
    readonly modifyVolumeStatus?: { readonly targetVolumeAttributesClassName?: string };
  };
}

function claimUsage(object: ApiObject): Amounts {
  const { spec, status } = object as Claim;
  const storage = max([amountsOf(spec?.resources?.requests), amountsOf(status?.allocatedResources)]).get(
    "storage",
  );
  const storageClass =
    object.metadata.annotations?.["volume.beta.kubernetes.io/storage-class"] ?? spec?.storageClassName;
  const usage = new Map<string, Amount>();
  for (const prefix of storageClass ? ["", `${storageClass}.storageclass.storage.k8s.io/`] : [""]) {
    usage.set(`${prefix}persistentvolumeclaims`, count(1));
    if (storage !== undefined) usage.set(`${prefix}requests.storage`, storage);
  }
  return usage;
}

function claimScopeValues(object: ApiObject, scope: string): readonly string[] {
  const { spec, status } = object as Claim;
  const classes = [
    spec?.volumeAttributesClassName,
    status?.currentVolumeAttributesClassName,
    status?.modifyVolumeStatus?.targetVolumeAttributesClassName,
  ];
  return scope === "VolumeAttributesClass" ? classes.flatMap((name) => name || []) : [];
}
