import { Wakeup, type Clock, type HttpResponse } from "@meridian/runtime";
import type { LabState } from "../lab-state.ts";
import { respondText } from "./respond-text.ts";

export interface StateSource {
  readonly state: LabState;
  subscribe(listener: (state: LabState) => void): () => void;
}

/** The limit on concurrent streams. Each page uses one, and a browser opens at most six connections to a server. */
const streamsMax = 32;
/** The minimum interval between two snapshots on a stream. */
const intervalMs = 30;

/**
 * Sends full snapshots as server-sent events named `state`. A slow reader may skip some, but always gets the latest.
 */
export class StateStreams {
  readonly #clock: Clock;
  readonly #source: StateSource;
  #open = 0;

  constructor(clock: Clock, source: StateSource) {
    this.#clock = clock;
    this.#source = source;
  }

  /** Opens a stream that lasts until the signal aborts, or responds with 503 if too many are open. */
  respond(signal: AbortSignal): HttpResponse {
    if (this.#open >= streamsMax) {
      const busy = respondText(503, `too many open lab pages (limit ${streamsMax})`);
      return { ...busy, headers: { ...busy.headers, "retry-after": "5" } };
    }
    return { status: 200, headers: { "content-type": "text/event-stream" }, body: this.#states(signal) };
  }

  async *#states(signal: AbortSignal): AsyncGenerator<Uint8Array, void> {
    let sent = 0;
    const wakeup = new Wakeup();
    const unsubscribe = this.#source.subscribe(() => wakeup.wake());
    this.#open++;
    try {
      yield encoder.encode("retry: 1000\n\n");
      while (!signal.aborted) {
        const { state } = this.#source;
        if (state.counter > sent) {
          sent = state.counter;
          yield encoder.encode(`event: state\nid: ${state.counter}\ndata: ${JSON.stringify(state)}\n\n`);
          await this.#clock.sleep(intervalMs, signal).catch(() => {});
        } else {
          await wakeup.wait(signal);
        }
      }
    } finally {
      this.#open--;
      unsubscribe();
    }
  }
}

const encoder = new TextEncoder();
