import { createHash } from "node:crypto";
import { foldNameText, Zone, type RequestInterceptor } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { servePrivateZones } from "../peers/private-zones.ts";
import { reportLabel, reportOrigin, reportRecords, type ObserverReport } from "./observer-report.ts";

/**
 * Serves this process's reports as zones. The serial is a hash of the content, so it is compared only for equality.
 *
 * @param reportOf returns the same object while a zone's report is unchanged, and `undefined` if it has none
 */
export function reportServer(
  clock: Clock,
  reportOf: (zone: string) => ObserverReport | undefined,
): RequestInterceptor {
  const built = new WeakMap<ObserverReport, Zone>();
  const zoneAt = (origin: string): Zone | undefined => {
    const zone = foldNameText(origin).slice(reportLabel.length + 1);
    const report = foldNameText(origin) === reportOrigin(zone) ? reportOf(zone) : undefined;
    if (report !== undefined && !built.has(report)) built.set(report, buildZone(report, zone));
    return report && built.get(report);
  };
  return servePrivateZones(clock, {
    labelPrefix: reportLabel,
    zone: zoneAt,
    soaSections(origin) {
      const serial = zoneAt(origin)?.serial;
      return serial === undefined
        ? undefined
        : { answers: [{ name: origin, class: 1, ttl: 0, type: "SOA", data: `. . ${serial} 0 0 0 0` }] };
    },
  });
}

function buildZone(report: ObserverReport, zone: string): Zone {
  const origin = reportOrigin(zone);
  const sets = reportRecords(report, origin);
  const serial = createHash("sha256").update(JSON.stringify(sets)).digest().readUInt32BE() || 1;
  const soa = { mname: ".", rname: ".", serial, refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 };
  const built = new Zone({ origin, soa, nameServers: [zone], nameServerTtl: 0 });
  built.load(new Map(sets.map((set) => [set.name, [set]])), serial);
  return built;
}
