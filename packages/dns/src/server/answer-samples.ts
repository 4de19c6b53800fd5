import { ipToText } from "@meridian/runtime/internal";
import { typeA } from "../message/type-numbers.ts";
import { counter, counterSlot } from "./answer-counters.ts";
import type { Response } from "./response.ts";
import { counterSlots } from "./shared-authority.ts";

/** The A and AAAA queries of a period, except those for `ReservedNames`. */
export interface AddressTraffic {
  readonly queries: number;
  /** The estimated number of responses for each address. A response with several addresses counts for one, chosen evenly. */
  readonly answers: ReadonlyMap<string, number>;
}

/** Each thread keeps this many of its latest answers, in four 32-bit words each. */
const samplesMax = 64;
/** The third word of an IPv4-mapped address. */
const mappedWord = 0xffff;
/** A record's compressed owner, type, class, TTL and length. */
const headOctets = 12;

function samplesIn({ buffer, byteOffset }: Float64Array): Int32Array {
  return new Int32Array(buffer, byteOffset + counter.samples * 8, samplesMax * 4);
}

function wordAt(octets: Uint8Array, at: number): number {
  return (octets[at]! << 24) | (octets[at + 1]! << 16) | (octets[at + 2]! << 8) | octets[at + 3]!;
}

/** Records which addresses one thread answers with. Does not allocate. */
export class AnswerSampler {
  readonly #counters: Float64Array;
  readonly #samples: Int32Array;

  constructor(counters: Float64Array) {
    this.#counters = counters;
    this.#samples = samplesIn(counters);
  }

  /** @param type A or AAAA */
  add(response: Response, type: number): void {
    const { output, answers, questionEnd } = response;
    this.#counters[counter.addressQueries]!++;
    // An alias comes first, and its target may be anywhere.
    if (answers === 0 || output[questionEnd] !== 0xc0 || output[questionEnd + 3] !== type) return;
    const count = this.#counters[counter.addressAnswers]! | 0;
    const stride = headOctets + (type === typeA ? 4 : 16);
    // Hashed, because the plain count would move in step with the rotation of the records.
    const hash = Math.imul(count ^ (count >>> 5), 0x9e3779b1) >>> 16;
    // A signature follows the addresses.
    let at = questionEnd + stride * (hash % (response.signed && answers > 1 ? answers - 1 : answers));
    if (output[at] !== 0xc0 || output[at + 3] !== type) at = questionEnd;
    at += headOctets;
    const samples = this.#samples;
    const to = (count & (samplesMax - 1)) * 4;
    const isIpv4 = type === typeA;
    samples[to] = isIpv4 ? 0 : wordAt(output, at);
    samples[to + 1] = isIpv4 ? 0 : wordAt(output, at + 4);
    samples[to + 2] = isIpv4 ? mappedWord : wordAt(output, at + 8);
    samples[to + 3] = wordAt(output, isIpv4 ? at : at + 12);
    this.#counters[counter.addressAnswers]!++;
  }
}

/** Returns a function that reads the traffic of all threads since its last call. Totals are exact, and so are up to 64 answers per thread. */
export function addressTrafficReader(memory: SharedArrayBuffer): () => AddressTraffic {
  const slots = Array.from({ length: counterSlots }, (_, slot) => {
    const counters = counterSlot(memory, slot);
    return {
      counters,
      queries: counters[counter.addressQueries]!,
      answers: counters[counter.addressAnswers]!,
    };
  });
  return () => {
    let queries = 0;
    const answers = new Map<string, number>();
    for (const slot of slots) {
      const before = slot.answers;
      queries -= slot.queries;
      queries += slot.queries = slot.counters[counter.addressQueries]!;
      slot.answers = slot.counters[counter.addressAnswers]!;
      const sampled = Math.min(samplesMax, slot.answers - before);
      for (let count = slot.answers - sampled; count < slot.answers; count++) {
        const address = addressAt(samplesIn(slot.counters), count % samplesMax);
        answers.set(address, (answers.get(address) ?? 0) + (slot.answers - before) / sampled);
      }
    }
    return { queries, answers };
  };
}

function addressAt(samples: Int32Array, index: number): string {
  const words = samples.subarray(index * 4, index * 4 + 4);
  const octets = new DataView(new ArrayBuffer(16));
  words.forEach((word, at) => octets.setInt32(at * 4, word));
  const isIpv4 = words[0] === 0 && words[1] === 0 && words[2] === mappedWord;
  return ipToText(new Uint8Array(octets.buffer, isIpv4 ? 12 : 0));
}
