import type { Language } from "./language.ts";

/** Formats hours, minutes and seconds in the user's time zone. */
export function timeOfDay(language: Language): Intl.DateTimeFormat {
  return new Intl.DateTimeFormat(language, {
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
    hourCycle: "h23",
  });
}
