import { createHash } from "node:crypto";
import { parseTime, type ConfigMap } from "@meridian/kube";
import { requestBytes, requestBytesMax, type FailbackRequest } from "../protocol/cluster-report.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { distinctHosts, hasRequestLabel, oldestFirst, readFields, readHosts } from "./request-fields.ts";

/** The label of a ConfigMap in the operator's namespace that ends the running failback delays. */
export const failbackLabel = "meridian/failback";

/** The content of a failback request's ConfigMap. */
export interface FailbackSpec {
  /** Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
  /** Free text for people. It is never sent to peers. */
  readonly reason?: string | undefined;
}

/** What one failback ConfigMap of this cluster currently does. */
export type LocalFailback = { readonly object: ConfigMap } & (
  | { readonly state: "active"; readonly request: FailbackRequest }
  | { readonly state: "expired" }
  | { readonly state: "refused"; readonly problem: string }
);

const lifetimeMs = 24 * 3_600_000;
const recentMs = 600_000;

/** Builds a request's ConfigMap. The API server completes its name, because each request is a new object. */
export function failbackConfigMap({ hosts, reason }: FailbackSpec, namespace: string): ConfigMap {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace, generateName: "meridian-failback-", labels: { [failbackLabel]: "true" } },
    data: omitUndefined({ hosts: hosts && distinctHosts(hosts).join(","), reason }),
  };
}

/** When a request expires, in wall-clock milliseconds. `Infinity` until the API server has stored it. */
export function failbackExpiry({ metadata }: ConfigMap): number {
  return (parseTime(metadata.creationTimestamp ?? "") ?? Infinity) + lifetimeMs;
}

/** Evaluates a cluster's failback ConfigMaps, newest first. Older ones have usually been applied, so they yield their space. */
export function localFailbacks(objects: readonly ConfigMap[], now: number): readonly LocalFailback[] {
  const sorted = oldestFirst(objects.filter((object) => hasRequestLabel(object, failbackLabel))).toReversed();
  let bytes = 0;
  return sorted.map((object) => {
    const local = evaluate(object, now);
    if (local.state !== "active") return local;
    const size = requestBytes(local.request);
    if (bytes + size > requestBytesMax) {
      const problem =
        size > requestBytesMax
          ? `data.hosts needs ${size} bytes (the limit is ${requestBytesMax}); list fewer hosts, or remove the field to fail back all hosts`
          : `newer requests fill the limit of ${requestBytesMax} bytes; delete this one, and create it again if its hosts are still waiting`;
      return { object, state: "refused", problem };
    }
    bytes += size;
    return local;
  });
}

function evaluate(object: ConfigMap, now: number): LocalFailback {
  if (failbackExpiry(object) <= now) return { object, state: "expired" };
  const fields = readFields(object, ["hosts", "reason"]);
  const { hosts, problem } = readHosts(fields.values.get("hosts"), "failback");
  const problems = problem === undefined ? fields.problems : [...fields.problems, problem];
  if (problems.length > 0) return { object, state: "refused", problem: problems.join("; ") };
  const id = createHash("sha256")
    .update(JSON.stringify([object.metadata.uid, hosts]))
    .digest("hex")
    .slice(0, 16);
  const isOld = failbackExpiry(object) - lifetimeMs + recentMs <= now || undefined;
  return { object, state: "active", request: { id, ...omitUndefined({ hosts, isOld }) } };
}
