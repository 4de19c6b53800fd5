import type { HostRow, HostState } from "./fleet-model.ts";

/** From worst to best. */
export const hostStates: readonly HostState[] = ["down", "split", "degraded", "diverted", "ok"];

/** Sorts the worst hosts first, then by name. */
export function compareRows(a: HostRow, b: HostRow): number {
  const byName = a.host < b.host ? -1 : Number(a.host > b.host);
  return hostStates.indexOf(a.state) - hostStates.indexOf(b.state) || byName;
}
