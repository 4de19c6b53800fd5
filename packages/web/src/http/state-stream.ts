import { Wakeup, type Clock, type HttpResponse } from "@meridian/runtime";
import { respondText } from "./respond-text.ts";

/** A server-sent event. Its data is sent as JSON. */
export interface StateEvent {
  readonly name: string;
  readonly id: string;
  readonly data: unknown;
}

export interface StateSource {
  /** The event that brings a reader from the event `id` to the latest state. Its ID is `id` if nothing has changed. */
  since(id: string | undefined): StateEvent;
  subscribe(listener: () => void): () => void;
}

/** The limit on concurrent streams. Each page uses one, and a browser opens at most six connections to a server. */
const streamsMax = 32;
/** The minimum interval between two events on a stream. */
const intervalMs = 30;
/** An `EventSource` cannot see comments, so an idle stream sends an event named `ping` at this interval. */
const pingMs = 5_000;

/** Sends a changing state as server-sent events. Nothing is queued: a slow reader skips to the latest state. */
export class StateStreams {
  readonly #clock: Clock;
  readonly #source: StateSource;
  #open = 0;

  constructor(clock: Clock, source: StateSource) {
    this.#clock = clock;
    this.#source = source;
  }

  /**
   * Opens a stream that lasts until the signal aborts, or responds with 503 if too many are open.
   *
   * @param lastId the last event that the reader got on an earlier stream
   */
  respond(signal: AbortSignal, lastId?: string): HttpResponse {
    if (this.#open >= streamsMax) {
      const busy = respondText(503, `too many open pages (limit ${streamsMax})`);
      return { ...busy, headers: { ...busy.headers, "retry-after": "5" } };
    }
    const body = this.#events(signal, lastId);
    return { status: 200, headers: { "content-type": "text/event-stream" }, body };
  }

  async *#events(signal: AbortSignal, lastId: string | undefined): AsyncGenerator<Uint8Array, void> {
    // Requests that arrive together all pass the check in `respond`. An `EventSource` reconnects when its stream ends.
    if (this.#open >= streamsMax) return;
    const wakeup = new Wakeup();
    const unsubscribe = this.#source.subscribe(() => wakeup.wake());
    this.#open++;
    try {
      yield encoder.encode("retry: 1000\n\n");
      for (let isFirst = true, isIdle = false; !signal.aborted; isFirst = false) {
        const { name, id, data } = this.#source.since(lastId);
        if (isFirst || id !== lastId) {
          lastId = id;
          yield encoder.encode(`event: ${name}\nid: ${id}\ndata: ${JSON.stringify(data)}\n\n`);
          await this.#clock.sleep(intervalMs, signal).catch(() => {});
        } else if (isIdle) {
          yield encoder.encode(`event: ping\ndata: {"now":${this.#clock.now()}}\n\n`);
        }
        isIdle = await this.#wait(wakeup, signal);
      }
    } finally {
      this.#open--;
      unsubscribe();
    }
  }

  /** Returns whether a ping is due. */
  async #wait(wakeup: Wakeup, signal: AbortSignal): Promise<boolean> {
    let isDue = false;
    const cancel = this.#clock.after(pingMs, () => {
      isDue = true;
      wakeup.wake();
    });
    await wakeup.wait(signal);
    cancel();
    return isDue;
  }
}

const encoder = new TextEncoder();
