import { parseGoDuration } from "@meridian/kube";

interface CronField {
  readonly label: string;
  readonly min: number;
  readonly max: number;
  /** The names of the values, starting at `min`. */
  readonly names?: readonly string[];
}

const fields: readonly CronField[] = [
  { label: "minute", min: 0, max: 59 },
  { label: "hour", min: 0, max: 23 },
  { label: "day of the month", min: 1, max: 31 },
  { label: "month", min: 1, max: 12, names: "jan feb mar apr may jun jul aug sep oct nov dec".split(" ") },
  { label: "day of the week", min: 0, max: 6, names: "sun mon tue wed thu fri sat".split(" ") },
];

const macros = ["@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly"];

/** Validates a CronJob's schedule. Returns the error messages. */
export function validateCronSchedule(schedule: string): string[] {
  if (schedule.includes("TZ")) return ["cannot use TZ or CRON_TZ in schedule, use timeZone field instead"];
  if (schedule.startsWith("@")) {
    const isInterval = schedule.startsWith("@every ") && parseGoDuration(schedule.slice(7)) !== undefined;
    return isInterval || macros.includes(schedule)
      ? []
      : [`must be '@every <duration>' or one of ${macros.join(", ")}`];
  }
  const parts = schedule.trim().split(/\s+/);
  if (parts.length !== fields.length) return [`expected exactly 5 fields, found ${parts.length}`];
  return fields
    .filter(
      (field, index) => !parts[index]?.split(",").every((range) => range === "" || isRange(range, field)),
    )
    .map(({ label, min, max }) => `the ${label} must be '*', or values or ranges from ${min} to ${max}`);
}

function isRange(text: string, { min, max, names = [] }: CronField): boolean {
  const match = /^(?:[*?](?:-[^/]*)?|(\+?\w+)(?:-(\+?\w+))?)(?:\/\+?0*[1-9]\d*)?$/.exec(text.toLowerCase());
  if (match === null) return false;
  const valueOf = (word: string): number =>
    names.includes(word) ? min + names.indexOf(word) : /^\+?\d+$/.test(word) ? Number(word) : NaN;
  const [, first = String(min), last = first] = match;
  return min <= valueOf(first) && valueOf(first) <= valueOf(last) && valueOf(last) <= max;
}

/** Validates the name of a time zone in the IANA database. Returns the error messages. */
export function validateTimeZone(timeZone: string): string[] {
  try {
    new Intl.DateTimeFormat("en", { timeZone });
    return [];
  } catch {
    return ["must be an IANA time zone, such as 'Europe/Prague'"];
  }
}
