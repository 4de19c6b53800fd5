/** The settings of response rate limiting (RRL), which limits similar responses to one client network. */
export interface RateLimitOptions {
  /** Responses per second for each client prefix, response class and name. Default 1,000. */
  readonly perSecond?: number;
  /** Error responses, such as FORMERR, REFUSED and SERVFAIL, per second for each client prefix. Default 50. */
  readonly errorsPerSecond?: number;
  /** Every nth limited response is sent empty with TC, so that real clients retry over TCP. 0 drops all. Default 2. */
  readonly slip?: number;
  /** The prefix length by which IPv4 clients are grouped. Default 24. */
  readonly ipv4PrefixBits?: number;
  /** The prefix length by which IPv6 clients are grouped. Default 56. */
  readonly ipv6PrefixBits?: number;
  /** The number of accounts in the table, rounded up to a power of two. Each takes 16 bytes. Default 65,536. */
  readonly accountsMax?: number;
  /** Counts the responses that would be limited, but still sends them. Default false. */
  readonly logOnly?: boolean;
  /** Exempts 127.0.0.0/8 and ::1, which cannot be spoofed from outside. Default true. */
  readonly exemptLoopback?: boolean;
}

/**
 * The response classes. Each keys its accounts by a different name: the QNAME for `positive`, the zone for `nodata` and
 * `nxdomain`, the zone cut for `referral`, the wildcard for `wildcard`, and none for `error`.
 */
export const responseClass = {
  positive: 0,
  nodata: 1,
  nxdomain: 2,
  referral: 3,
  wildcard: 4,
  error: 5,
} as const;

export const responseClassNames: readonly string[] = Object.keys(responseClass);

/** Whether a response is sent, sent empty with TC, or dropped. */
export const rateVerdict = { pass: 0, slip: 1, drop: 2 } as const;

export interface LimitedClient {
  /** An IPv4 address is in the first 4 octets. */
  readonly octets: Uint8Array;
  readonly octetCount: 4 | 16;
}

/** The rate limit table that all threads of a server share. It can be sent to a worker. */
export interface SharedRateLimit {
  readonly options: Required<RateLimitOptions>;
  readonly seed: number;
  readonly memory: SharedArrayBuffer;
}

/** Cumulative counts of limited responses, indexed by response class. */
export interface RateLimitCounters {
  readonly slipped: readonly number[];
  readonly dropped: readonly number[];
}

const defaults: Required<RateLimitOptions> = {
  perSecond: 1_000,
  errorsPerSecond: 50,
  slip: 2,
  ipv4PrefixBits: 24,
  ipv6PrefixBits: 56,
  accountsMax: 65_536,
  logOnly: false,
  exemptLoopback: true,
};

/** The burst allowance: an account may use this much of its rate in advance. */
const burstMs = 1_000;
const classCount = responseClassNames.length;
const counterWords = 4 * classCount;

/**
 * Response rate limiting (RRL). It limits similar responses to one network, so that the server cannot be used for
 * reflection attacks with spoofed addresses.
 *
 * Accounts are in a fixed-size table in shared memory, so `check` does not allocate. Each key has two candidate slots,
 * so a flood of other keys rarely evicts a busy account. An account is a single timestamp, as in the generic cell rate
 * algorithm (GCRA): in any T seconds, about (T + 1) times the limit is allowed. Threads that update an account
 * concurrently may fail to charge a response, but never charge one twice.
 */
export class RateLimit {
  readonly shared: SharedRateLimit;
  readonly #mask: number;
  readonly #seed: number;
  readonly #options: Required<RateLimitOptions>;
  readonly #intervalMs: number;
  readonly #errorIntervalMs: number;
  readonly #nextArrivalMs: Float64Array;
  readonly #tags: Int32Array;
  readonly #limited: Int32Array;
  readonly #counters: Int32Array;

  constructor(shared: SharedRateLimit) {
    const { options, seed, memory } = shared;
    const accounts = accountsFor(options);
    this.shared = shared;
    this.#mask = accounts - 1;
    this.#seed = seed;
    this.#options = options;
    this.#intervalMs = burstMs / options.perSecond;
    this.#errorIntervalMs = burstMs / options.errorsPerSecond;
    this.#nextArrivalMs = new Float64Array(memory, 0, accounts);
    this.#tags = new Int32Array(memory, 8 * accounts, accounts);
    this.#limited = new Int32Array(memory, 12 * accounts, accounts);
    this.#counters = new Int32Array(memory, 16 * accounts, counterWords);
  }

  /** Creates a table. The seed prevents attackers from choosing names that share an account. */
  static create(options: RateLimitOptions & { readonly seed: number }): RateLimit {
    const { seed, ...given } = options;
    const complete = { ...defaults, ...given };
    const memory = new SharedArrayBuffer(16 * accountsFor(complete) + 4 * counterWords);
    return new RateLimit({ options: complete, seed, memory });
  }

  /**
   * Charges one response to its account. Use it only for UDP responses to queries without a valid cookie or signature.
   * `kind` is a `responseClass`, `nameHash` is 0 for errors, and `nowMs` is the wall clock, which all threads share.
   *
   * @returns a `rateVerdict`
   */
  // oxlint-disable-next-line max-params -- an options object per answer would be the hot path's only allocation
  check(client: LimitedClient, kind: number, nameHash: number, nowMs: number): 0 | 1 | 2 {
    const { octets, octetCount } = client;
    const options = this.#options;
    if (options.exemptLoopback && isLoopback(octets, octetCount)) return 0;
    const bits = octetCount === 4 ? options.ipv4PrefixBits : options.ipv6PrefixBits;
    const first = mix(this.#hashPrefix(octets, bits) ^ nameHash, kind + octetCount);
    const second = mix(first, 0x5bd1e995);
    const tag = mix(second, nameHash) | 1; // 0 marks an empty slot
    const at = this.#find(first, second, tag);
    const interval = kind === responseClass.error ? this.#errorIntervalMs : this.#intervalMs;
    const nextArrival = this.#nextArrivalMs;
    // A timestamp far beyond the burst allowance was written before the clock was set back.
    const from =
      nextArrival[at]! > nowMs && nextArrival[at]! <= nowMs + 2 * burstMs ? nextArrival[at]! : nowMs;
    // Allow half an interval of slack, so that accumulated rounding errors do not limit a response.
    if (from - nowMs < burstMs - interval / 2) {
      nextArrival[at] = from + interval;
      return 0;
    }
    const count = ++this.#limited[at]!;
    const slips = options.slip > 0 && count % options.slip === 0;
    this.#count(slips ? kind : classCount + kind);
    if (options.logOnly) return 0;
    return slips ? 1 : 2;
  }

  /** The counters of all threads. In log-only mode, they count the responses that would have been limited. */
  get counters(): RateLimitCounters {
    const all = Array.from({ length: 2 * classCount }, (_, index) => {
      const [low, high] = [this.#counters[2 * index]!, this.#counters[2 * index + 1]!];
      return (low >>> 0) + high * 2 ** 32;
    });
    return { slipped: all.slice(0, classCount), dropped: all.slice(classCount) };
  }

  /** Returns the account's slot. A new account takes whichever of its two slots has the earlier timestamp. */
  #find(first: number, second: number, tag: number): number {
    const tags = this.#tags;
    const a = first & this.#mask;
    if (tags[a] === tag) return a;
    const spread = second & this.#mask;
    const b = spread === a ? a ^ 1 : spread;
    if (tags[b] === tag) return b;
    const at = this.#nextArrivalMs[a]! <= this.#nextArrivalMs[b]! ? a : b;
    tags[at] = tag;
    this.#nextArrivalMs[at] = 0;
    this.#limited[at] = 0;
    return at;
  }

  #hashPrefix(octets: Uint8Array, bits: number): number {
    let hash = this.#seed;
    const whole = bits >>> 3;
    for (let index = 0; index < whole; index++) hash = Math.imul(hash ^ octets[index]!, 0x01000193);
    const rest = bits & 7;
    return rest === 0 ? hash : Math.imul(hash ^ (octets[whole]! >>> (8 - rest)), 0x01000193);
  }

  #count(index: number): void {
    if (Atomics.add(this.#counters, 2 * index, 1) === -1) Atomics.add(this.#counters, 2 * index + 1, 1);
  }
}

function accountsFor({ accountsMax }: Required<RateLimitOptions>): number {
  return 2 ** Math.ceil(Math.log2(Math.max(2, accountsMax)));
}

function isLoopback(octets: Uint8Array, octetCount: number): boolean {
  if (octetCount === 4) return octets[0] === 127;
  for (let index = 0; index < 15; index++) if (octets[index] !== 0) return false;
  return octets[15] === 1;
}

/** The finalizer of MurmurHash3, over two words. */
function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ (a >>> 16), 0x85ebca6b) ^ b;
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
