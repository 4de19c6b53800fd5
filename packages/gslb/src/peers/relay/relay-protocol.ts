import { createHash } from "node:crypto";
import type { Message, RecordSet, Verdict } from "@meridian/dns";
import { formatEndpoint, type Endpoint } from "@meridian/runtime";
import { canonicalName } from "../../names/dns-name.ts";
import { stringsOf } from "../../protocol/txt-data.ts";
import type { ViewTransferContent } from "../transferred-view.ts";

/** What a relay knows from its own, direct contact with a peer. */
export interface RelayReport {
  /** The peer's own serial, from the relay's last transfer or signed SOA query. `undefined` if the peer has not stored one. */
  readonly serial: number | undefined;
  /** Only without a serial: the time since the peer last notified the relay of a change. */
  readonly notifiedMs?: number;
  /** The time since the peer last answered the relay. */
  readonly ageMs: number;
  /** How long the relay's failure detector tolerates silence from the peer. */
  readonly timeoutMs: number;
  /** What remains of the peer's announced restart window, or 0. */
  readonly restartMs: number;
  /** Set if the relay forwards queries to the peer, which 0.2.0 does not. */
  readonly forwards?: true;
  /** Set if the relay has no current zone to transfer. `age` then gets another name, so that 0.2.0 tries other relays. */
  readonly lacksZone?: true;
}

export const relayLabelPrefix = "_via-";

/** Stands where a peer's geo tag does, as a relay or an observer. No geo tag has a space. */
export function witnessName(server: Endpoint): string {
  return `witness ${formatEndpoint(server)}`;
}

/**
 * The zone in which a relay serves its copy of a peer's view: `_via-<hash of the geo tag>.<zone>`. The first label is
 * exactly as long as `_localtargets`, so every name that fits in the view also fits here.
 */
export function relayOrigin(geoTag: string, zone: string): string {
  const hash = createHash("sha256").update(canonicalName(geoTag)).digest("hex");
  return `${relayLabelPrefix}${hash.slice(0, 8)}.${canonicalName(zone)}`;
}

/** Moves a name from one origin to another. Both are children of the same zone, with first labels of equal length. */
export function renamed(name: string, origin: string): string {
  return `${canonicalName(name).slice(0, -origin.length)}${origin}`;
}

export function withOrigin(transfer: ViewTransferContent, origin: string): ViewTransferContent {
  const move = (sets: readonly RecordSet[]): readonly RecordSet[] =>
    sets.map((set) => ({ ...set, name: renamed(set.name, origin) }));
  return transfer.kind === "whole"
    ? { ...transfer, sets: move(transfer.sets) }
    : { ...transfer, removed: move(transfer.removed), added: move(transfer.added) };
}

/**
 * Encodes a report as the response to an SOA query. An older version looks the name up in the load-balanced zone, where
 * tenants cannot create an SOA or put a TXT record into the additional section, so they cannot forge a report.
 */
export function reportSections(origin: string, report: RelayReport): Pick<Message, "answers" | "additional"> {
  const owner = { name: origin, class: 1, ttl: 0 };
  const strings = [
    `${report.lacksZone ? "polled-age" : "age"}=${Math.ceil(report.ageMs)}`,
    `timeout=${Math.ceil(report.timeoutMs)}`,
    `restart=${Math.floor(report.restartMs)}`,
    ...(report.forwards ? ["forwards=1"] : []),
    ...(report.notifiedMs === undefined ? [] : [`notified=${Math.floor(report.notifiedMs)}`]),
  ];
  return {
    answers: report.serial === undefined ? [] : [{ ...owner, type: "SOA", data: soaData(report.serial) }],
    additional: [{ ...owner, type: "TXT", data: strings.map((text) => `"${text}"`).join(" ") }],
  };
}

export function soaData(serial: number): string {
  return `. . ${serial} 0 0 0 0`;
}

/** The inverse of `reportSections`. Any other response, or none, says nothing about the peer. */
export function reportIn(verdict: Verdict, origin: string): RelayReport | undefined {
  if (verdict.state !== "answered") return undefined;
  const dataOf = (records: typeof verdict.records, type: string): string =>
    records.find((record) => record.type === type && canonicalName(record.name) === origin)?.data ?? "";
  const strings = stringsOf(dataOf(verdict.additional, "TXT"));
  const valueOf = (...keys: readonly string[]): number =>
    wholeNumber(strings.find((text) => keys.includes(text.split("=")[0]!))?.replace(/^.*?=/, ""));
  const soa = dataOf(verdict.records, "SOA");
  const report = {
    ...(soa === ""
      ? { serial: undefined, notifiedMs: valueOf("notified") }
      : { serial: wholeNumber(soa.split(/\s+/)[2]) }),
    ageMs: valueOf("age", "polled-age"),
    timeoutMs: valueOf("timeout"),
    restartMs: valueOf("restart"),
  };
  if (Object.values(report).some(Number.isNaN)) return undefined;
  return {
    ...report,
    ...(valueOf("forwards") === 1 && { forwards: true }),
    ...(Number.isNaN(valueOf("age")) && { lacksZone: true }),
  };
}

function wholeNumber(text = ""): number {
  return /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN;
}
