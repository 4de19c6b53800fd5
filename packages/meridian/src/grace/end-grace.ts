import { absentIfNotFound, isApiError, type KubeClient } from "@meridian/controller";
import { gslbType, legacyGslbType } from "@meridian/gslb";
import { graceData, graceEnd, graceLabel, parseGraceRecords } from "@meridian/gslb/internal/commands";
import { configMapType, isConflict, objectKey, type ConfigMap } from "@meridian/kube";
import type { DrainStore } from "../drain/drain-store.ts";
import { sampleText } from "../drain/drain-text.ts";

/** A deletion grace period that was ended. */
export interface EndedGrace {
  readonly cluster: string | undefined;
  /** `namespace/name` */
  readonly gslb: string;
  readonly hosts: readonly string[];
}

export interface EndGraceRequest {
  /** Default: all hosts. */
  readonly hosts: readonly string[] | undefined;
  readonly now: number;
  readonly warn: (message: string) => void;
}

const attemptsMax = 5;

/** Ends the running grace periods of the deleted Gslbs that have one of the hosts. @throws ApiError */
export async function endGrace(
  { client, namespace, geoTag: cluster }: DrainStore,
  { hosts, now, warn }: EndGraceRequest,
): Promise<readonly EndedGrace[]> {
  const ended: EndedGrace[] = [];
  const existing = await existingGslbs(client);
  // The operator stores a deletion a moment later, or only at its next start.
  const isDeleted = (key: string): boolean => existing?.has(key) === false;
  if (existing === undefined)
    warn(
      `RBAC forbids you to list Gslbs in ${cluster}, so a deletion that its operator has not stored yet is missed`,
    );
  for (let attempt = 1; ; attempt += 1) {
    try {
      const { items } = await client.list<ConfigMap>(configMapType, { namespace, labelSelector: graceLabel });
      const inGrace: string[] = [];
      for (const object of items) {
        const records = parseGraceRecords(object);
        if (typeof records === "string") continue;
        const running = records
          .filter((each) => each.deletedAt !== undefined || isDeleted(objectKey(each)))
          .filter((each) => !each.isEnded && graceEnd(each) > now);
        const chosen = running.filter((each) => hosts?.some((host) => each.hosts.includes(host)) ?? true);
        inGrace.push(...running.flatMap((each) => each.hosts));
        if (chosen.length === 0) continue;
        const data = graceData(
          records.map((each) => (chosen.includes(each) ? { deletedAt: now, ...each, isEnded: true } : each)),
        );
        await client.update<ConfigMap>(configMapType, { ...object, data });
        ended.push(...chosen.map((each) => ({ cluster, gslb: objectKey(each), hosts: each.hosts })));
      }
      if (ended.length === 0 && inGrace.length > 0)
        warn(`${cluster} has grace periods only for ${sampleText(inGrace.slice(0, 3), inGrace.length)}`);
      return ended;
    } catch (error) {
      // The operator writes the same ConfigMaps.
      if (!isConflict(error) || attempt === attemptsMax) throw error;
    }
  }
}

/** The keys of the Gslbs in either API group that are not being deleted. `undefined` if listing them is forbidden. */
async function existingGslbs(client: KubeClient): Promise<ReadonlySet<string> | undefined> {
  try {
    const lists = await Promise.all(
      [gslbType, legacyGslbType].map((type) => absentIfNotFound(client.list(type))),
    );
    const gslbs = lists.flatMap((list) => list?.items ?? []);
    return new Set(gslbs.flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : objectKey(metadata))));
  } catch (error) {
    if (isApiError(error) && error.code === 403) return undefined;
    throw error;
  }
}
