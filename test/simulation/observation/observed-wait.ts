import type { Certainty } from "./selection.ts";

/** The start of a wait is rounded up to whole seconds, and the answer may take another one to change. */
const slackMs = 2_000;

/** One cluster's failback delay for a peer that publishes no standing. It rests on that cluster's own observations. */
export class ObservedWait {
  #hasServed = false;
  #mayStartMs: number;
  #mustStartMs = -Infinity;

  /** @param sinceMs the start of the observation. Before it, anything may have happened. */
  constructor(sinceMs: number) {
    this.#mayStartMs = sinceMs;
  }

  /** @param hasStandby whether a less preferred cluster is certain to be used instead */
  observe(
    healthy: Certainty,
    { hasStandby, nowMs }: { readonly hasStandby: boolean; readonly nowMs: number },
  ): void {
    if (healthy !== "surely") this.#mayStartMs = nowMs;
    if (healthy === "surely") this.#hasServed = true;
    if (healthy === "not" && this.#hasServed) this.#mustStartMs = nowMs;
    if (!hasStandby) this.#mustStartMs = -Infinity;
  }

  isWaiting(delayMs: number, nowMs: number): Certainty {
    if (nowMs < this.#mustStartMs + delayMs) return "surely";
    return nowMs < this.#mayStartMs + delayMs + slackMs ? "maybe" : "not";
  }
}
