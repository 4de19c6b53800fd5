import { graceData, graceEnd, graceLabel, parseGraceRecords } from "@meridian/gslb/internal/commands";
import { configMapType, isConflict, objectKey, type ConfigMap } from "@meridian/kube";
import type { DrainStore } from "../drain/drain-store.ts";

/** A deletion grace period that was ended. */
export interface EndedGrace {
  readonly cluster: string | undefined;
  /** `namespace/name` */
  readonly gslb: string;
  readonly hosts: readonly string[];
}

const attemptsMax = 5;

/** Ends the running grace periods of the deleted Gslbs that have one of the hosts, or of all. @throws ApiError */
export async function endGrace(
  { client, namespace, geoTag: cluster }: DrainStore,
  { hosts, now }: { readonly hosts: readonly string[] | undefined; readonly now: number },
): Promise<readonly EndedGrace[]> {
  const ended: EndedGrace[] = [];
  for (let attempt = 1; ; attempt += 1) {
    try {
      const { items } = await client.list<ConfigMap>(configMapType, { namespace, labelSelector: graceLabel });
      for (const object of items) {
        const records = parseGraceRecords(object);
        if (typeof records === "string") continue;
        const running = records.filter(
          (each) => each.deletedAt !== undefined && !each.isEnded && graceEnd(each) > now,
        );
        const chosen = running.filter((each) => hosts?.some((host) => each.hosts.includes(host)) ?? true);
        if (chosen.length === 0) continue;
        const data = graceData(
          records.map((each) => (chosen.includes(each) ? { ...each, isEnded: true } : each)),
        );
        await client.update<ConfigMap>(configMapType, { ...object, data });
        ended.push(...chosen.map((each) => ({ cluster, gslb: objectKey(each), hosts: each.hosts })));
      }
      return ended;
    } catch (error) {
      // The operator writes the same ConfigMaps.
      if (!isConflict(error) || attempt === attemptsMax) throw error;
    }
  }
}
