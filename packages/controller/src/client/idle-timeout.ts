import type { Clock } from "@meridian/runtime";

/** An idle timeout. Dispose of it when the stream ends. */
export interface IdleTimeout extends Disposable {
  /** Records activity. This is cheap, because the timer is not rescheduled. */
  touch(): void;
}

/** Calls `onIdle` once, after `ms` without activity. */
export function idleTimeout(
  clock: Pick<Clock, "after" | "monotonicMs">,
  ms: number,
  onIdle: () => void,
): IdleTimeout {
  let lastActivityMs = clock.monotonicMs();
  const check = (): void => {
    const restMs = lastActivityMs + ms - clock.monotonicMs();
    if (restMs <= 0) onIdle();
    else cancel = clock.after(restMs, check);
  };
  let cancel = clock.after(ms, check);
  return {
    touch: () => void (lastActivityMs = clock.monotonicMs()),
    [Symbol.dispose]: () => cancel(),
  };
}
