import type { ResourceRecord, Verdict } from "@meridian/dns";
import type { ZoneHarnessOptions } from "./zone-harness.ts";

/** Record data from the edge DNS server and the peers, keyed by `name type`. `fail` simulates a timeout. */
export type ZoneAnswers = Map<string, readonly string[] | "fail">;

/**
 * Simulates an edge DNS server that is authoritative for the parent zone. All servers give the same answers, and names
 * that are not in the map get NXDOMAIN.
 */
export function answersFrom(answers: ZoneAnswers): NonNullable<ZoneHarnessOptions["answer"]> {
  return ({ name, type, servers }): Verdict => {
    const server = servers[0];
    const data = answers.get(`${name} ${type}`);
    if (server === undefined || data === "fail") return { state: "unreachable", reason: "no reply in time" };
    const records: readonly ResourceRecord[] = (data ?? []).map((each) => ({
      name,
      type,
      ttl: 30,
      data: each,
    }));
    const outcome = data === undefined ? "nxdomain" : records.length > 0 ? "data" : "nodata";
    return {
      state: "answered",
      outcome,
      authoritative: true,
      records,
      authority: [],
      additional: [],
      server,
    };
  };
}
