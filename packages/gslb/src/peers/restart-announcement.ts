import type { SoaFields } from "./soa-response.ts";

/**
 * The SOA timers with which a replica announces its shutdown. REFRESH 0 marks the announcement, and EXPIRE is how long
 * peers may keep the view without a response. The serial does not change, because the other replicas share it.
 */
export function restartTimers(windowSeconds: number): { readonly refresh: number; readonly expire: number } {
  return { refresh: 0, expire: windowSeconds };
}

/** The restart window in seconds that an SOA announces, or 0 if it announces none. */
export function announcedWindowSeconds({ refresh, expire }: SoaFields): number {
  return refresh === 0 && Number.isInteger(expire) ? expire : 0;
}
