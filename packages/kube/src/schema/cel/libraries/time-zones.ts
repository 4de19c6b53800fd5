import { SizedCache } from "../../sized-cache.ts";
import { charge, prepareOnce } from "../cost-meter.ts";
import { type CelLibrary, quoteExcerpt } from "./library.ts";

/** The library's accessors load the time zone on every call, so `t.getHours(zone)` becomes `__inZone(t, zone).getHours()`. */
export const timeZoneLibrary: CelLibrary = {
  functions: {
    "__inZone(google.protobuf.Timestamp, string): google.protobuf.Timestamp": inZone,
    "google.protobuf.Timestamp.__getDayOfYear(): int": dayOfYear,
  },
};

/** A formatter holds native memory, which the garbage collector is slow to release. */
const formatters = new SizedCache<string, Intl.DateTimeFormat>(1_000);
const formatterCost = 10_000;
const offsetCost = 10;

/** Returns the time whose UTC fields are those of `time` in the zone. */
function inZone(time: Date, zone: string): Date {
  charge(offsetCost);
  const formatter = prepareOnce(`zone ${zone}`, formatterCost, () =>
    formatters.get(zone, 1, () => formatterFor(zone)),
  );
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /GMT([+-])(\d+):(\d+)(?::(\d+))?/.exec(formatter.format(time)) ?? [];
  const offsetMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
  return new Date(time.getTime() + (sign === "-" ? -offsetMs : offsetMs));
}

/** Counts from 0. The library's own function is off by one while the server's time zone has daylight saving time. */
function dayOfYear(time: Date): bigint {
  return BigInt((time.getTime() - new Date(time).setUTCMonth(0, 1)) / 86_400_000);
}

function formatterFor(zone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone: zone || "UTC", timeZoneName: "longOffset" });
  } catch (error) {
    throw new Error(`unknown time zone ${quoteExcerpt(zone)}`, { cause: error });
  }
}
