import type { Verdict } from "@meridian/dns";

export interface SoaFields {
  readonly serial: number;
  readonly refresh: number;
  readonly expire: number;
}

/** The SOA in a response's answer section, or `undefined` if there is none. */
export function soaIn(verdict: Verdict | undefined): SoaFields | undefined {
  if (verdict?.state !== "answered" || verdict.outcome !== "data") return undefined;
  const data = verdict.records.find(({ type }) => type === "SOA")?.data ?? "";
  const [serial = NaN, refresh = NaN, , expire = NaN] = data.split(/\s+/).slice(2).map(Number);
  return Number.isInteger(serial) ? { serial, refresh, expire } : undefined;
}

export function serialIn(verdict: Verdict | undefined): number | undefined {
  return soaIn(verdict)?.serial;
}
