import { parseGoDuration, parseTime, type ConfigMap } from "@meridian/kube";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { authorAnnotations, drainAuthor, nameServerAnnotation } from "./drain-object.ts";
import { shown } from "./request-fields.ts";

/** Annotations, because released versions ignore a drain that has an unknown field. */
const names = {
  drainMs: "meridian/drain-over",
  undrainMs: "meridian/undrain-over",
  startShare: "meridian/start-share",
} as const;

/** Every annotation that is read from a drain's ConfigMap. */
export const drainAnnotations: readonly string[] = [
  ...Object.values(names),
  ...Object.values(authorAnnotations),
  nameServerAnnotation,
];

/** How a drain begins and ends. Without a duration, it does so at once. */
export interface DrainMove {
  /** The share falls for this long after the drain was made. */
  readonly drainMs?: number | undefined;
  /** The share rises for this long before the drain expires. */
  readonly undrainMs?: number | undefined;
  /** The percentage at which the first move starts. Default: 100 if it falls, 0 if it rises. */
  readonly startShare?: number | undefined;
}

/** Where a drain's move stands at some time. */
export interface MoveStep extends Pick<Drain, "share" | "isRising" | "moveEnd"> {
  /** When the next step is due, in wall-clock milliseconds. */
  readonly nextAt?: number | undefined;
}

/** With the end state, that makes ten steps. */
export const moveStepsMax = 9;
const stepMsMin = 1_000;

/** Replaces the move of a drain's ConfigMap. */
export function withDrainMove(object: ConfigMap, { drainMs, undrainMs, startShare }: DrainMove): ConfigMap {
  const annotations = omitUndefined({
    ...object.metadata.annotations,
    [names.drainMs]: drainMs === undefined ? undefined : goDuration(drainMs),
    [names.undrainMs]: undrainMs === undefined ? undefined : goDuration(undrainMs),
    [names.startShare]: startShare?.toString(),
  });
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** Reads a drain's move. With any invalid annotation there is none, so the drain applies in full, as in released versions. */
export function parseDrainMove(
  { metadata: { annotations = {} } }: ConfigMap,
  until: number | undefined,
): { readonly move: DrainMove; readonly problems: readonly string[] } {
  const problems: string[] = [];
  const read = (name: string, parse: (text: string) => number | undefined, fix: string) => {
    const text = annotations[name]?.trim() ?? "";
    const value = text === "" ? undefined : parse(text);
    if (text !== "" && value === undefined) problems.push(`the annotation ${name} is ${shown(text)}; ${fix}`);
    return value;
  };
  const durationFix = "set it to a duration of at least 1s, for example 10m or 1h30m";
  const drainMs = read(names.drainMs, parseDuration, durationFix);
  const undrainMs = read(names.undrainMs, parseDuration, durationFix);
  const startShare = read(names.startShare, parseShare, "set it to a whole number from 0 to 100");
  if (drainMs !== undefined)
    read(authorAnnotations.since, parseTime, "set it to a time such as 2030-01-31T18:00:00Z, or remove it");
  if (undrainMs !== undefined && until === undefined)
    problems.push(`the annotation ${names.undrainMs} needs data.until; set that to the end of the move`);
  return { move: problems.length > 0 ? {} : omitUndefined({ drainMs, undrainMs, startShare }), problems };
}

/** The step of an unexpired drain. It depends only on the object and the time, so replicas and restarts agree on it. */
export function moveStep(object: ConfigMap, until: number | undefined, now: number): MoveStep {
  const { drainMs, undrainMs, startShare } = parseDrainMove(object, until).move;
  const { since = now } = drainAuthor(object);
  const from = drainMs === undefined ? (startShare ?? 0) : 0;
  const riseAt = until === undefined || undrainMs === undefined ? undefined : until - undrainMs;
  const falling =
    drainMs !== undefined && startShare !== 0 && now < since + drainMs
      ? stepOf({ from: startShare ?? 100, to: 0, start: since, ms: drainMs }, now)
      : undefined;
  if (undrainMs === undefined || riseAt === undefined) return falling ?? {};
  if (now < riseAt && from === 0) return { ...falling, nextAt: Math.min(riseAt, falling?.nextAt ?? riseAt) };
  const rising = stepOf({ from, to: 100, start: riseAt, ms: undrainMs }, now);
  // Moves that overlap meet halfway.
  const nextAt = Math.min(rising.nextAt, falling?.nextAt ?? Infinity);
  return { ...((falling?.share ?? 0) > rising.share ? falling : { ...rising, isRising: true }), nextAt };
}

/** The first step also holds before the start, which another clock may have set. */
function stepOf(
  { from, to, start, ms }: Readonly<Record<"from" | "to" | "start" | "ms", number>>,
  now: number,
): Readonly<Record<"share" | "nextAt" | "moveEnd", number>> {
  const steps = Math.min(moveStepsMax, Math.floor(ms / stepMsMin));
  const step = Math.max(0, Math.floor(((now - start) * steps) / ms)) + 1;
  const share = Math.min(99, Math.max(1, Math.round(from + ((to - from) * step) / (steps + 1))));
  return { share, nextAt: start + Math.ceil((step * ms) / steps), moveEnd: start + ms };
}

function parseDuration(text: string): number | undefined {
  const ms = Math.round(Number(parseGoDuration(text.toLowerCase())) / 1e6);
  return ms >= stepMsMin ? ms : undefined;
}

function parseShare(text: string): number | undefined {
  const share = /^\d{1,3}%?$/.test(text) ? parseInt(text, 10) : NaN;
  return share <= 100 ? share : undefined;
}

/** What follows "is drained" for a gradual move. Empty if there is none. */
export function moveClause({ drainMs, undrainMs }: DrainMove): string {
  const falls = drainMs === undefined ? "" : `; its share falls gradually over ${goDuration(drainMs)}`;
  const rises = undrainMs === undefined ? "" : `; it returns gradually in the last ${goDuration(undrainMs)}`;
  return falls + rises;
}

function goDuration(ms: number): string {
  return ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1000}s`;
}
