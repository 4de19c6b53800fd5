import { formatTime } from "@meridian/kube";
import type { ApiObject } from "../resource/definition.ts";

interface PodCondition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

/** The fields of a Pod that binding and eviction read. */
export type Pod = ApiObject & {
  readonly spec?: { readonly nodeName?: string; readonly schedulingGates?: readonly unknown[] };
  readonly status?: {
    readonly phase?: string;
    readonly nominatedNodeName?: string;
    readonly conditions?: readonly PodCondition[];
  };
};

/** Adds or replaces a condition. Its transition time changes only with its status. */
export function withPodCondition(pod: Pod, condition: PodCondition, now: number): Pod {
  const old = pod.status?.conditions ?? [];
  const previous = old.find(({ type }) => type === condition.type);
  const since = previous?.status === condition.status ? previous.lastTransitionTime : undefined;
  const next = { ...condition, lastProbeTime: null, lastTransitionTime: since ?? formatTime(now) };
  const conditions = previous === undefined ? [...old, next] : old.with(old.indexOf(previous), next);
  return { ...pod, status: { ...pod.status, conditions } };
}
