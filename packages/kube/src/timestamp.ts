/**
 * Formats milliseconds since the epoch as an RFC 3339 UTC time in whole seconds, as used in metadata:
 * `2026-01-02T03:04:05Z`.
 */
export function formatTime(ms: number): string {
  return `${new Date(Math.floor(ms / 1000) * 1000).toISOString().slice(0, 19)}Z`;
}

/**
 * Formats milliseconds since the epoch as a MicroTime, as used in leases and events: `2026-01-02T03:04:05.678000Z`.
 * kube-apiserver requires exactly six decimal places. Fractions of a millisecond are preserved.
 */
export function formatMicroTime(ms: number): string {
  const micros = Math.floor(ms * 1000);
  const wholeMs = Math.floor(micros / 1000);
  return `${new Date(wholeMs).toISOString().slice(0, 23)}${String(micros - wholeMs * 1000).padStart(3, "0")}Z`;
}

/**
 * Parses an RFC 3339 time with up to nine decimal places into milliseconds since the epoch, with microsecond precision.
 * Returns `undefined` if the string is malformed or the date does not exist.
 */
export function parseTime(text: string): number | undefined {
  const parts = rfc3339.exec(text)?.groups;
  if (parts === undefined) return undefined;
  const date = `${parts["date"]}T${parts["time"]}`;
  const wholeMs = Date.parse(`${date}${parts["zone"]?.toUpperCase()}`);
  if (Number.isNaN(wholeMs) || !isRealDay(parts["date"] ?? "")) return undefined;
  const micros = Number((parts["fraction"] ?? "").slice(0, 6).padEnd(6, "0"));
  return wholeMs + micros / 1000;
}

const rfc3339 =
  /^(?<date>\d{4}-\d\d-\d\d)[Tt](?<time>\d\d:\d\d:\d\d)(?:\.(?<fraction>\d{1,9}))?(?<zone>[Zz]|[+-]\d\d:\d\d)$/;

/** `Date.parse` accepts dates such as 30 February and rolls them over into the next month. */
function isRealDay(date: string): boolean {
  const ms = Date.parse(`${date}T00:00:00Z`);
  return !Number.isNaN(ms) && new Date(ms).toISOString().startsWith(date);
}
