import { deferred, type AnswerDatagram, type DatagramClient, type StreamConnection } from "@meridian/runtime";
import { freeBytes } from "@meridian/runtime/internal";

/** The maximum size of a DNS message over TCP (RFC 1035 §4.2.2). */
const messageOctetsMax = 65_535;
/** The responses to one read are sent together. A batch of this size is flushed before the next query is answered. */
const batchOctetsMax = 32 * 1024;
/** Offset of the batch, after the scratch space for the current response. */
const batchAt = messageOctetsMax + 1;
/** A batch up to this size is sent from a reused buffer, because allocating one costs more than answering a query. */
const smallBatchBytes = 4 * 1024;

/**
 * Batches the responses to one read of one connection. Each read is processed synchronously, so all connections of a
 * server share one instance, and idle connections hold no buffer.
 */
export class TcpOutput {
  readonly #octets: Uint8Array = new Uint8Array(batchAt + batchOctetsMax + 2 + messageOctetsMax);
  readonly #answer: Uint8Array = this.#octets.subarray(0, messageOctetsMax);
  #end: number = batchAt;
  #smallBatch: Uint8Array | undefined;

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

  /**
   * Sends a copy of the batch, because the next read reuses the shared buffer. If the connection has queued the copy,
   * returns its buffer, to be freed once it is sent.
   */
  flush(connection: StreamConnection): Uint8Array | undefined {
    const { length } = this;
    if (length === 0) return undefined;
    const isSmall = length <= smallBatchBytes;
    const copy = isSmall ? (this.#smallBatch ??= new Uint8Array(smallBatchBytes)) : new Uint8Array(length);
    copy.set(this.#octets.subarray(batchAt, this.#end));
    this.clear();
    if (connection.send(copy.subarray(0, length))) {
      if (!isSmall) freeBytes(copy);
      return undefined;
    }
    if (isSmall) this.#smallBatch = undefined;
    return copy;
  }

  clear(): void {
    this.#end = batchAt;
  }
}
