import { messageOf, type Runtime } from "@meridian/runtime";
import { DnsError } from "../../dns-error.ts";
import {
  foldNameText,
  foldTypeText,
  WorkSlices,
  ZoneFileReader,
  type RecordSet,
  type Zone,
  type ZoneFileOptions,
  type ZoneFileProblem,
  type ZoneFileResult,
} from "../../index.ts";
import type { FileZoneSettings } from "../config/dns-settings.ts";
import { watchedFile } from "../node/watched-file.ts";
import { unreadable } from "../read-credentials.ts";
import { ZoneFiles } from "./zone-files.ts";

/** A loaded zone, and the stamp of its file at that time. */
export interface ReadZone {
  readonly zone: Zone;
  readonly stamp: string;
}

/** A string that changes whenever the file may have changed; `undefined` if the file cannot be accessed. */
export function stampOf(path: string): Promise<string | undefined> {
  return watchedFile(path)
    .stamp()
    .catch(() => undefined);
}

/**
 * Reads a zone file in chunks, so that the whole text is never in memory.
 *
 * @throws DnsError from `checkMemory`
 */
export async function readZoneFile(
  { clock, log }: Pick<Runtime, "clock" | "log">,
  settings: Pick<FileZoneSettings, "file" | "origin" | "choices" | "updates"> &
    Pick<ZoneFileOptions, "hashSeed" | "checkMemory">,
  problems: string[],
): Promise<ReadZone | undefined> {
  const { file, origin, choices, hashSeed, checkMemory } = settings;
  const reader = new ZoneFileReader({ origin, hashSeed, checkMemory });
  const files = new ZoneFiles({ clock, log }, file.path);
  // Take the stamp first, so that a file that changes while it is read is read again at the next reload.
  const stamp = (await stampOf(file.path)) ?? "";
  let result: ZoneFileResult;
  try {
    result = await reader.read(await files.open(file.path), new WorkSlices(clock));
  } catch (error) {
    if (error instanceof DnsError) throw error;
    problems.push(unreadable(file, error));
    return undefined;
  }
  const describe = ({ file: path = file.path, line, message }: ZoneFileProblem): string =>
    `${line === 0 ? path : `${path}:${line}`}: ${message}`;
  const { zone, warnings = [], problems: errors = [] } = result;
  problems.push(...errors.map(describe));
  for (const warning of warnings) log.warn(describe(warning));
  if (zone === undefined || !addChoices(zone, choices, problems)) return undefined;
  // The stamp does not cover included files, so every reload must read them. Zones with updates are never read again.
  return { zone, stamp: files.hasIncludes && settings.updates === undefined ? "" : stamp };
}

/** Adds the record sets of `choices`, replacing those of the same name and type from the file. */
function addChoices(zone: Zone, choices: FileZoneSettings["choices"], problems: string[]): boolean {
  const before = problems.length;
  const owners = new Map<string, readonly RecordSet[]>();
  for (const { at, set } of choices) {
    try {
      const owner = foldNameText(set.name);
      const others = owners.get(owner) ?? givenSetsOf(zone, owner);
      const sets = [...others.filter(({ type }) => type !== foldTypeText(set.type)), set];
      for (const { message } of zone.check(new Map([[owner, sets]]))) problems.push(`${at}: ${message}`);
      owners.set(owner, sets);
    } catch (error) {
      problems.push(`${at}: ${messageOf(error)}`);
    }
  }
  if (problems.length > before) return false;
  // Keep the file's serial, because the update journal is based on it.
  if (owners.size > 0) zone.load(owners, zone.serial);
  return true;
}

/** The record sets of an owner, except the apex SOA and NS, which the zone manages itself. */
function givenSetsOf(zone: Zone, owner: string): readonly RecordSet[] {
  const sets = zone.recordSetsOf(owner);
  return owner === zone.origin ? sets.filter(({ type }) => type !== "SOA" && type !== "NS") : sets;
}
