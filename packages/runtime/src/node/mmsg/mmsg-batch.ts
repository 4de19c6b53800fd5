import { deferred, type AnswerDatagram, type DatagramClient } from "../../network.ts";
import { ReusedClient } from "../../reused-client.ts";
import { BatchMemory } from "./batch-memory.ts";
import { libcError, loadLibc, type Libc } from "./libc.ts";
import type { MmsgDescriptor } from "./mmsg-socket.ts";
import { socketAddress } from "./socket-address.ts";

/** `MSG_WAITFORONE` and `MSG_DONTWAIT`. */
const flag = { waitForOne: 0x1_0000, doNotWait: 0x40 } as const;
const errno = {
  interrupted: 4,
  tryAgain: 11,
  badDescriptor: 9,
  badAddress: 14,
  invalid: 22,
  noSocket: 88,
} as const;

/**
 * Handles a `deferred` message. The arguments are copies, and `peer` can be passed to `MmsgBatch.reply` on any thread.
 */
export type DeferMmsg = (message: Uint8Array, client: DatagramClient, peer: Uint8Array) => void;

/** Options of {@link MmsgBatch.serve}. */
export interface ServeMmsgOptions {
  /** If true, blocks for up to 40 ms until a datagram arrives. Otherwise does not block. */
  readonly wait: boolean;
  /** Called after datagrams arrive and before the first is answered, to pick up state that changed during the wait. */
  readonly onReceived?: () => void;
  /** Handles `deferred` messages. If unset, they are dropped. */
  readonly defer?: DeferMmsg | undefined;
}

/**
 * Receives up to 64 datagrams with one system call, answers each in place, and sends the responses with another,
 * without allocating. Use one per thread. A receive blocks the thread for at most 40 ms.
 *
 * Datagrams are never truncated. A socket on a wildcard address replies from the queried address. A response that the
 * kernel rejects is counted and does not delay the others.
 */
export class MmsgBatch implements Disposable {
  /** Datagrams received since the batch was created. */
  received = 0;
  answered = 0;
  /** Responses that the kernel rejected: no route, blocked by a packet filter, or a full send buffer. */
  unsendable = 0;
  /** Datagrams from source port 0, which cannot be replied to. */
  unanswerable = 0;
  readonly #libc: Libc;
  readonly #descriptor: MmsgDescriptor;
  readonly #width: number;
  readonly #memory: BatchMemory;
  readonly #client = new ReusedClient("udp");

  constructor(descriptor: MmsgDescriptor, { width = 64 }: { readonly width?: number } = {}) {
    const { octetCount, isWildcard } = descriptor;
    this.#libc = loadLibc();
    this.#descriptor = descriptor;
    this.#width = width;
    this.#memory = new BatchMemory(this.#libc, { width, octetCount, withControl: isWildcard });
  }

  /**
   * Receives and answers at most one batch.
   *
   * @returns the number of datagrams received
   * @throws an `Error` if the socket is no longer usable
   */
  serve(answer: AnswerDatagram, options: ServeMmsgOptions): number {
    const memory = this.#memory;
    const { fd, octetCount } = this.#descriptor;
    const waiting = options.wait ? flag.waitForOne : flag.doNotWait;
    const count = this.#libc.recvmmsg(fd, memory.receiveHeaders, this.#width, waiting, 0);
    if (count <= 0) return this.#receivedNothing();
    options.onReceived?.();
    const { bytes, outputs } = memory;
    const { addressAt: addressOffset } = socketAddress[octetCount];
    const client = this.#client;
    let sends = 0;
    for (let index = 0; index < count; index++) {
      const addressAt = memory.addressAt(index);
      const port = (bytes[addressAt + 2]! << 8) | bytes[addressAt + 3]!;
      if (port === 0) {
        // Only spoofed packets use port 0, and replying to one would make sendmmsg stop at that message.
        this.unanswerable++;
        continue;
      }
      client.setOctets(bytes, addressAt + addressOffset, octetCount, port);
      const inputAt = memory.inputAt(index);
      const received = memory.receivedBytes(index);
      const length = answer(bytes, inputAt, received, client, outputs[sends]!);
      if (length > 0) memory.setSend(sends++, index, length);
      else if (length === deferred)
        options.defer?.(bytes.slice(inputAt, inputAt + received), client.copy(), this.#peerOf(index));
    }
    this.received += count;
    this.answered += sends;
    this.#send(sends);
    return count;
  }

  /** Sends the reply to a deferred datagram, from the address that it was sent to. Never blocks. */
  reply(peer: Uint8Array, datagram: Uint8Array): void {
    const memory = this.#memory;
    const [output] = memory.outputs;
    if (datagram.length > output!.length || datagram.length === 0) return;
    const { addressBytes } = memory;
    memory.bytes.set(peer.subarray(0, addressBytes), memory.addressAt(0));
    memory.bytes.set(peer.subarray(addressBytes), memory.controlAt(0));
    output!.set(datagram);
    memory.setSend(0, 0, datagram.length);
    this.#send(1);
  }

  [Symbol.dispose](): void {
    this.#memory[Symbol.dispose]();
  }

  #peerOf(index: number): Uint8Array {
    const memory = this.#memory;
    const { bytes, addressBytes, controlBytes } = memory;
    const peer = new Uint8Array(addressBytes + controlBytes);
    const addressAt = memory.addressAt(index);
    const controlAt = memory.controlAt(index);
    peer.set(bytes.subarray(addressAt, addressAt + addressBytes));
    peer.set(bytes.subarray(controlAt, controlAt + controlBytes), addressBytes);
    return peer;
  }

  #send(count: number): void {
    const libc = this.#libc;
    const memory = this.#memory;
    const { fd } = this.#descriptor;
    let from = 0;
    while (from < count) {
      const headers = from === 0 ? memory.sendHeaders : memory.sendHeader(from);
      const sent = libc.sendmmsg(fd, headers, count - from, flag.doNotWait);
      if (sent > 0) {
        from += sent;
        continue;
      }
      // Skip the message that failed, and try the rest.
      this.unsendable++;
      from++;
    }
  }

  #receivedNothing(): number {
    const code = this.#libc.errno();
    // These errors are permanent and would make the caller spin. All others are transient.
    if (
      code === errno.badDescriptor ||
      code === errno.badAddress ||
      code === errno.invalid ||
      code === errno.noSocket
    )
      throw libcError(this.#libc, "recvmmsg");
    return 0;
  }
}
