import type { Libc } from "./libc.ts";
import { PinnedMemory } from "./pinned-memory.ts";
import { socketAddress } from "./socket-address.ts";

/** Size of `struct mmsghdr` on 64-bit Linux: a `struct msghdr` followed by the message length. */
const headerBytes = 64;
const headerAt = {
  name: 0,
  nameLength: 8,
  vector: 16,
  vectorCount: 24,
  control: 32,
  controlLength: 40,
} as const;
/** Offsets within a header, in 32-bit words. */
const controlLengthWord = headerAt.controlLength >>> 2;
const messageLengthWord = 56 >>> 2;
const vectorBytes = 16;
const addressStride = 32;
const controlStride = 64;
const datagramBytesMax = 65_535;
/**
 * Fits the largest datagram, so none is truncated; untouched pages use no memory. Most messages use only the start of
 * their slot, and an odd number of cache lines spreads those starts over different cache sets.
 */
const messageStride = 65_536 + 5 * 64;

/** Size of `struct in_pktinfo` and `struct in6_pktinfo` with their headers, by address length. */
const controlBytes = { 4: 32, 16: 40 } as const;

/**
 * The structures for `recvmmsg` and `sendmmsg`, initialized once. Received message `i` is stored in input `i` and its
 * sender in address `i`. Outgoing message `k` is read from output `k`.
 */
export class BatchMemory implements Disposable {
  readonly bytes: Uint8Array;
  /** Native addresses of the header arrays. */
  readonly receiveHeaders: number;
  readonly sendHeaders: number;
  /** The buffer of each outgoing message. */
  readonly outputs: readonly Uint8Array[];
  /** Sizes of a sender's socket address and of the packet info control message (0 if it is not used). */
  readonly addressBytes: 16 | 28;
  readonly controlBytes: 0 | 32 | 40;
  readonly #memory: PinnedMemory;
  readonly #words: Int32Array;
  readonly #sendHeadersAt: number;
  readonly #vectorsAt: number;
  readonly #addressesAt: number;
  readonly #controlsAt: number;
  readonly #inputsAt: number;
  /** For each outgoing message, the index of the received message whose sender it is addressed to. */
  readonly #receivers: Uint16Array;

  constructor(
    libc: Libc,
    layout: { readonly width: number; readonly octetCount: 4 | 16; readonly withControl: boolean },
  ) {
    const { width, octetCount, withControl } = layout;
    this.addressBytes = socketAddress[octetCount].bytes;
    this.controlBytes = withControl ? controlBytes[octetCount] : 0;
    this.#sendHeadersAt = width * headerBytes;
    this.#vectorsAt = 2 * this.#sendHeadersAt;
    this.#addressesAt = this.#vectorsAt + 2 * width * vectorBytes;
    this.#controlsAt = this.#addressesAt + width * addressStride;
    this.#inputsAt = this.#controlsAt + width * controlStride;
    const outputsAt = this.#inputsAt + width * messageStride;
    this.#memory = new PinnedMemory(libc, outputsAt + width * messageStride);
    this.bytes = this.#memory.bytes;
    this.#words = this.#memory.words;
    this.receiveHeaders = this.#memory.address;
    this.sendHeaders = this.#memory.address + this.#sendHeadersAt;
    this.outputs = Array.from({ length: width }, (_, index) => {
      const start = outputsAt + index * messageStride;
      return this.bytes.subarray(start, start + datagramBytesMax);
    });
    this.#receivers = Uint16Array.from({ length: width }, (_, index) => index);
    for (let index = 0; index < width; index++) {
      this.#point(index, { headersAt: 0, vector: index, message: this.inputAt(index) });
      this.#point(index, {
        headersAt: this.#sendHeadersAt,
        vector: width + index,
        message: outputsAt + index * messageStride,
      });
      this.#memory.setLong(this.#vectorsAt + index * vectorBytes + 8, datagramBytesMax);
    }
  }

  /** Native address of the header of outgoing message `index`. */
  sendHeader(index: number): number {
    return this.sendHeaders + index * headerBytes;
  }

  inputAt(index: number): number {
    return this.#inputsAt + index * messageStride;
  }

  addressAt(index: number): number {
    return this.#addressesAt + index * addressStride;
  }

  controlAt(index: number): number {
    return this.#controlsAt + index * controlStride;
  }

  /** Length of received message `index`. */
  receivedBytes(index: number): number {
    return this.#words[index * (headerBytes >>> 2) + messageLengthWord]!;
  }

  /** Sets the length of outgoing message `index` and addresses it to the sender of received message `receiver`. */
  setSend(index: number, receiver: number, length: number): void {
    const words = this.#words;
    words[(this.#vectorsAt + (this.outputs.length + index) * vectorBytes + 8) >>> 2] = length;
    if (this.#receivers[index] !== receiver) this.#redirect(index, receiver);
    if (this.controlBytes > 0) this.#copyControl(index, receiver);
  }

  [Symbol.dispose](): void {
    this.#memory[Symbol.dispose]();
  }

  #point(
    index: number,
    to: { readonly headersAt: number; readonly vector: number; readonly message: number },
  ): void {
    const memory = this.#memory;
    const at = to.headersAt + index * headerBytes;
    const vectorAt = this.#vectorsAt + to.vector * vectorBytes;
    memory.setPointer(vectorAt, to.message);
    memory.setPointer(at + headerAt.name, this.addressAt(index));
    // Equals the value that the kernel writes back, so it need not be reset before each receive.
    memory.words[(at + headerAt.nameLength) >>> 2] = this.addressBytes;
    memory.setPointer(at + headerAt.vector, vectorAt);
    memory.setLong(at + headerAt.vectorCount, 1);
    if (this.controlBytes === 0) return;
    memory.setPointer(at + headerAt.control, this.controlAt(index));
    memory.setLong(at + headerAt.controlLength, this.controlBytes);
  }

  #redirect(index: number, receiver: number): void {
    const at = this.#sendHeadersAt + index * headerBytes;
    this.#memory.setPointer(at + headerAt.name, this.addressAt(receiver));
    if (this.controlBytes > 0) this.#memory.setPointer(at + headerAt.control, this.controlAt(receiver));
    this.#receivers[index] = receiver;
  }

  /** Reuses the received packet info, so that the response is sent from the address that was queried. */
  #copyControl(index: number, receiver: number): void {
    const words = this.#words;
    const received = receiver * (headerBytes >>> 2) + controlLengthWord;
    words[((this.#sendHeadersAt + index * headerBytes) >>> 2) + controlLengthWord] = words[received]!;
    words[received] = this.controlBytes;
    this.#clearInterface(this.controlAt(receiver));
  }

  /** Lets the routing table choose the outgoing interface, except for IPv6 link-local addresses. */
  #clearInterface(controlAt: number): void {
    const { bytes } = this;
    const dataAt = controlAt + 16;
    const isV4 = this.controlBytes === 32;
    if (!isV4 && bytes[dataAt] === 0xfe && (bytes[dataAt + 1]! & 0xc0) === 0x80) return;
    this.#words[(isV4 ? dataAt : dataAt + 16) >>> 2] = 0;
  }
}
