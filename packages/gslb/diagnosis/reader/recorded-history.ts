import type { ConfigMap } from "@meridian/kube";
import { messageOf } from "@meridian/runtime";
import { historyName, parseHistory } from "../../src/state/stored-history.ts";
import { parseTraffic } from "../../src/state/stored-traffic.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import type { ClusterWatch } from "./cluster-watch.ts";

/** The facts are rebuilt after every change in a cluster, and these ConfigMaps are large. */
function cached<T>(parse: (object: ConfigMap) => T): (object: ConfigMap) => T {
  const results = new WeakMap<ConfigMap, T>();
  return (object) => results.get(object) ?? results.set(object, parse(object)).get(object)!;
}

const [historyOf, trafficOf] = [cached(parseHistory), cached(parseTraffic)];

/** What a cluster has recorded about the past. */
export function recordedHistory({
  objects,
  published,
}: ClusterWatch): Pick<ClusterFacts, "history" | "traffic"> {
  if (objects === undefined) return {};
  const [history, traffic] = [objects.history?.list()[0], objects.traffic?.list()[0]];
  const parsed = history && historyOf(history);
  if (typeof parsed === "object")
    return { history: parsed.entries, traffic: traffic ? trafficOf(traffic) : [] };
  if (parsed !== undefined)
    return {
      history: `the ConfigMap ${historyName} is ${parsed === "newer" ? "in a newer format" : parsed}`,
    };
  if (objects.history?.failure !== undefined) return { history: messageOf(objects.history.failure) };
  if (objects.history?.isListed === false)
    return {
      history: `RBAC forbids you to list the ConfigMap ${historyName}; ask for the current chart's viewer ClusterRole`,
    };
  return {
    history: published
      ? "it has recorded nothing yet, or runs a version before 0.3.0"
      : "it runs no operator that records a history",
  };
}
