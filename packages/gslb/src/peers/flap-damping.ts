/** A cluster is flapping if it returns from its third outage within a minute. */
const maxOutages = 3;
const windowMs = 60_000;
const firstHoldMs = 30_000;
export const maxHoldMs = 300_000;

/** A cluster's recent outages. Flapping lasts for a hold time, which each further outage restarts and doubles. */
export interface FlapState {
  /** When the latest outages began, oldest first. */
  readonly outagesAt: readonly number[];
  readonly hold?: { readonly ms: number; readonly until: number } | undefined;
}

export const noFlaps: FlapState = { outagesAt: [] };

/** When flapping ends, or `undefined` if the cluster is not flapping. */
export function flappingUntil({ hold }: FlapState, now: number): number | undefined {
  // A stored hold that ends too late comes from a clock that has since been set back.
  return hold !== undefined && hold.until > now && hold.until <= now + 2 * maxHoldMs ? hold.until : undefined;
}

export function afterOutage(state: FlapState, now: number): FlapState {
  const outagesAt = [...state.outagesAt.filter((at) => at <= now), now].slice(-maxOutages);
  if (flappingUntil(state, now) === undefined) return { outagesAt };
  return held(outagesAt, Math.min(maxHoldMs, 2 * state.hold!.ms), now);
}

export function afterRecovery(state: FlapState, now: number): FlapState {
  const { outagesAt } = state;
  if (flappingUntil(state, now) !== undefined) return held(outagesAt, state.hold!.ms, now);
  const isFlapping = outagesAt.filter((at) => at >= now - windowMs).length >= maxOutages;
  return isFlapping ? held(outagesAt, firstHoldMs, now) : { outagesAt };
}

function held(outagesAt: readonly number[], ms: number, now: number): FlapState {
  return { outagesAt, hold: { ms, until: now + ms } };
}
