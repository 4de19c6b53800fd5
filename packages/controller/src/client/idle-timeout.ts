import type { Clock } from "@meridian/runtime";

/** An idle timeout. Dispose of it when the stream ends. */
export interface Silence extends Disposable {
  /** Records activity. This is cheap, because the timer is not rescheduled. */
  heard(): void;
}

/** Calls `onIdle` once, after `ms` without activity. */
export function expectSpeech(
  clock: Pick<Clock, "after" | "monotonicMs">,
  ms: number,
  onSilence: () => void,
): Silence {
  let heardAtMs = clock.monotonicMs();
  const check = (): void => {
    const restMs = heardAtMs + ms - clock.monotonicMs();
    if (restMs <= 0) onSilence();
    else cancel = clock.after(restMs, check);
  };
  let cancel = clock.after(ms, check);
  return {
    heard: () => void (heardAtMs = clock.monotonicMs()),
    [Symbol.dispose]: () => cancel(),
  };
}
