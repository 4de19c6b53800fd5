import { shortText } from "./short-text.ts";

/** Enough for any valid `namespace/name`. */
const nameLengthMax = 320;

/** "eu", "eu and us", "eu, us and za". */
export function listed(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

/** "eu is", "eu and us are". */
export function listedAre(names: readonly string[]): string {
  return `${listed(names)} ${names.length === 1 ? "is" : "are"}`;
}

/** "a, b and 3 more". */
export function truncatedList(names: readonly string[], max = 10): string {
  const more = names.length > max ? ` and ${names.length - max} more` : "";
  const shown = names.slice(0, max).map((name) => shortText(name, nameLengthMax));
  return `${shown.join(", ")}${more}`;
}

/** "1 host", "10,000 hosts". */
export function counted(count: number, noun: string): string {
  // The first call of `toLocaleString` would block the event loop while it loads locale data.
  return `${String(count).replace(/\B(?=(\d{3})+$)/g, ",")} ${noun}${count === 1 ? "" : "s"}`;
}

/** Formats a share from 0 to 1. Never rounds to 0% or 100%, because either would suggest that some cluster gets no traffic. */
export function percent(share: number): string {
  if (share > 1e-6 && share < 0.005) return "<1%";
  if (share >= 0.995 && share < 1 - 1e-6) return ">99%";
  return `${Math.round(share * 100)}%`;
}

/** "45 s", "12 min", "3 h". */
export function durationText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

/** Completes "eu waits": "for another 12 min". @param now wall-clock milliseconds */
export function delayEnd(
  { isManual, until }: { readonly isManual: boolean; readonly until?: string },
  now: number,
): string {
  if (isManual) return 'until "meridian failback"';
  return until === undefined
    ? "for its failback delay"
    : `for another ${durationText(Date.parse(until) - now)}`;
}
