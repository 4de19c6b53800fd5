import { deferred, type AnswerDatagram, type DatagramClient, type StreamConnection } from "@meridian/runtime";
import { freeBytes } from "./free-bytes.ts";

/** The maximum size of a DNS message over TCP (RFC 1035 §4.2.2). */
const messageOctetsMax = 65_535;
/** The responses to one read are sent together. A batch of this size is flushed before the next query is answered. */
const batchOctetsMax = 32 * 1024;
/** Offset of the batch, after the scratch space for the current response. */
const batchAt = messageOctetsMax + 1;

/**
 * Batches the responses to one read of one connection. Each read is processed synchronously, so all connections of a
 * server share one instance, and idle connections hold no buffer.
 */
export class TcpOutput {
  readonly #octets: Uint8Array = new Uint8Array(batchAt + batchOctetsMax + 2 + messageOctetsMax);
  readonly #answer: Uint8Array = this.#octets.subarray(0, messageOctetsMax);
  #end: number = batchAt;

  get length(): number {
    return this.#end - batchAt;
  }

  get full(): boolean {
    return this.length >= batchOctetsMax;
  }

  /** Answers the message at `input[at]` and adds the response to the batch. Returns the result of `answer`. */
  // oxlint-disable-next-line max-params -- an options object per question would be the hot path's only allocation
  add(answer: AnswerDatagram, input: Uint8Array, at: number, length: number, client: DatagramClient): number {
    const answered = answer(input, at, length, client, this.#answer);
    if (answered === 0 || answered === deferred) return answered;
    const octets = this.#octets;
    const end = this.#end;
    octets[end] = answered >>> 8;
    octets[end + 1] = answered;
    octets.copyWithin(end + 2, 0, answered);
    this.#end = end + 2 + answered;
    return answered;
  }

  /** Sends a copy of the batch. Returns it if the connection has queued it, to be freed once it is sent. */
  flush(connection: StreamConnection): Uint8Array | undefined {
    if (this.#end === batchAt) return undefined;
    const batch = this.#octets.slice(batchAt, this.#end);
    this.#end = batchAt;
    if (!connection.send(batch)) return batch;
    freeBytes(batch);
    return undefined;
  }

  clear(): void {
    this.#end = batchAt;
  }
}
