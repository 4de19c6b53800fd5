import type { Pod } from "@meridian/kube";
import type { CopiedPodRow, CopyState, PodRow } from "../lab-state.ts";
import { valueOf } from "./lab-pods.ts";
import type { VersionLine } from "./version-line.ts";

/** Converts Pods to rows, sorted by name. */
export function podRows(pods: readonly Pod[], line: VersionLine): readonly PodRow[] {
  return pods
    .map((pod) => ({
      name: pod.metadata.name ?? "",
      value: valueOf(pod),
      version: line.versionOf(pod.metadata.resourceVersion ?? ""),
    }))
    .toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

/** How a copy differs from the truth. */
export type Comparison = Pick<CopyState, "pods" | "missing" | "behind" | "stale">;

/**
 * Compares a copy with the truth. A copy can be stale without being behind: after an event is dropped from its stream,
 * it has the latest version but not the latest content.
 */
export function compareWithTruth(
  copy: { readonly version: number | null; readonly pods: readonly PodRow[] },
  truth: {
    readonly pods: readonly PodRow[];
    /** Versions of all writes to Pods that any copy may not have seen. */
    readonly writes: readonly number[];
  },
): Comparison {
  const { version } = copy;
  const inTruth = new Map(truth.pods.map((pod) => [pod.name, pod]));
  const inCopy = new Set(copy.pods.map(({ name }) => name));
  const pods = copy.pods.map((pod): CopiedPodRow => {
    const original = inTruth.get(pod.name);
    const mark = original === undefined ? "gone" : original.version === pod.version ? "same" : "older";
    return { ...pod, mark };
  });
  const missing = truth.pods.map(({ name }) => name).filter((name) => !inCopy.has(name));
  const behind = truth.writes.filter((write) => version === null || write > version).length;
  const stale = behind > 0 || missing.length > 0 || pods.some(({ mark }) => mark !== "same");
  return { pods, missing, behind, stale };
}
