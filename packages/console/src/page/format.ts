import { durationText } from "@meridian/gslb/internal";

export const number = (value: number): string => value.toLocaleString("en");

/** Such as "12 min ago". */
export function ago(at: string, now: number): string {
  const ms = now - Date.parse(at);
  return ms < 60_000 ? "just now" : `${durationText(ms)} ago`;
}

/** The local date and time, with the time zone. */
export function fullTime(at: string | number): string {
  return new Date(at).toLocaleString("en-GB", {
    day: "numeric",
    month: "short",
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
    timeZoneName: "short",
  });
}

/** The local time, with the date unless that is today. */
export function time(at: string | number): string {
  const date = new Date(at);
  const today = date.toDateString() === new Date().toDateString();
  return date.toLocaleString("en-GB", { timeStyle: "medium", dateStyle: today ? undefined : "medium" });
}
