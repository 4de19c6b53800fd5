import { objectKey, type ConfigMap } from "@meridian/kube";
import { parseChoice } from "@meridian/runtime";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import { peerKeyName } from "../keys/peer-key.ts";
import { drainAdmission, drainLimitProblem } from "../protocol/cluster-report.ts";
import { moveStep } from "../reports/drain-move.ts";
import { drainAuthor, isDrainConfigMap, parseDrain, parseNameServerDrain } from "../reports/drain-object.ts";
import { oldestFirst } from "../reports/request-fields.ts";
import type { RefusedDrains } from "../state/cluster-state.ts";
import { groupBy } from "../text/group-by.ts";
import { shortText } from "../text/short-text.ts";

/** What one drain ConfigMap of this cluster currently does. */
export type LocalDrain = { readonly object: ConfigMap } & (
  | {
      readonly state: "active";
      readonly drain: Drain;
      /** When its share changes next, in wall-clock milliseconds. */
      readonly nextAt?: number | undefined;
    }
  | { readonly state: "expired" }
  | { readonly state: "refused"; readonly problem: string }
);

/** The facts that decide whether a cluster accepts a drain. */
export interface DrainContext {
  /** The geo tag of the cluster that stores the drains. */
  readonly geoTag: string;
  /** The geo tags of all clusters, including that one. */
  readonly geoTags: readonly string[];
  readonly hasPeerKey: boolean;
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** These keep the published cluster state within its size limit. */
const reasonLengthMax = 200;
const refusalCausesMax = 10;
const namedConfigMapsMax = 3;

/** Evaluates a cluster's drain ConfigMaps. Older ones come first, so that a new one cannot push them over the size limit. */
export function localDrains(objects: readonly ConfigMap[], context: DrainContext): readonly LocalDrain[] {
  const sorted = oldestFirst(objects.filter(isDrainConfigMap));
  const admit = drainAdmission();
  return sorted.map((object) => {
    const local = evaluate(object, context);
    if (local.state !== "active" || admit(local.drain)) return local;
    return { object, state: "refused", problem: drainLimitProblem(local.drain) };
  });
}

/** Summarizes the refused drains for the published state. */
export function refusedDrains(drains: readonly LocalDrain[]): readonly RefusedDrains[] {
  const refused = drains.filter((each) => each.state === "refused");
  return groupBy(refused, ({ problem }) => problem)
    .slice(0, refusalCausesMax)
    .map((group) => ({
      problem: shortText(group[0].problem),
      configMaps: group.slice(0, namedConfigMapsMax).map(({ object }) => objectKey(object.metadata)),
      count: group.length,
    }));
}

function evaluate(object: ConfigMap, { geoTag: self, geoTags, hasPeerKey, now }: DrainContext): LocalDrain {
  const refused = (problem: string): LocalDrain => ({ object, state: "refused", problem });
  const { spec, problems } = parseDrain(object);
  if (spec === undefined) return refused(problems.join("; "));
  const { cluster, hosts, until } = spec;
  if (until !== undefined && until <= now) return { object, state: "expired" };
  const geoTag = parseChoice(cluster, geoTags);
  if (geoTag === undefined)
    return refused(
      `data.cluster is ${cluster}, which is not a known cluster; use one of ${geoTags.join(", ")}`,
    );
  if (geoTag !== self && !hasPeerKey)
    return refused(
      `data.cluster is ${geoTag}, and ${self} cannot drain another cluster without the key ${peerKeyName}; create the drain in ${geoTag}, or install the key`,
    );
  const source = `ConfigMap ${objectKey(object.metadata)}`;
  const reason = spec.reason?.slice(0, reasonLengthMax);
  const { nextAt, ...step } = moveStep(object, until, now);
  // The name server returns at the start of a gradual undrain.
  const scope = parseNameServerDrain(object).isRequested && step.isRising !== true && { nameServer: true };
  const drain = { geoTag, hosts, until, ...step, ...scope, source, reason, ...drainAuthor(object) };
  return { object, state: "active", drain, ...(nextAt !== undefined && { nextAt }) };
}
