import { EventEmitter } from "node:events";
import type { DnsClient } from "@meridian/dns";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { deepEqual } from "@meridian/kube";
import { addressFamilies, type AddressFamily, type FamilyTargets } from "../../names/address-family.ts";
import { canonicalName } from "../../names/dns-name.ts";
import type { AddressLimit } from "../../resources/address-limit.ts";
import { FairSlots } from "../../tasks/fair-slots.ts";
import { namespaceOf } from "../../tasks/namespace-of.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import { queryAddresses, type AddressAnswers, type AddressLookupOptions } from "./address-lookup.ts";
import type { AddressLookupState } from "./exposed-addresses.ts";

export interface AddressCacheOptions {
  readonly dnsClient: Pick<DnsClient, "query">;
  /** The servers to query, in order. */
  readonly servers: () => readonly Endpoint[];
  readonly deadlineMs: number;
  readonly periodMs: number;
  readonly tasks: TaskScope;
  /** Default: all addresses are kept. */
  readonly limit?: AddressLimit | undefined;
}

interface Entry {
  readonly name: string;
  readonly keys: Set<string>;
  state: AddressLookupState;
  /** The number of addresses in the last answers, before truncation. */
  readonly sizes: Record<AddressFamily, number>;
  isFailing: boolean;
  cancelRefresh?: () => void;
}

/** The minimum interval between lookups of a name, which is also the retry delay after a failure. */
const refreshMinMs = 5000;
/** The limit on concurrent lookups, of which one namespace gets at most half. */
const lookupsMax = 128;
/** How many names without subscribers stay cached until their next refresh. */
const unusedMax = 1_000;
/** Lookups are paced by the records that they return beyond the usual number, or reading them would take all of the CPU. */
const pacing = { usualRecords: 16, msPerRecord: 0.02 };

interface AddressCacheEvents {
  /** A name that was read for `key` has been resolved, or has new addresses. */
  change: [key: string];
}

/**
 * Caches the addresses of host names, as resolved by the edge DNS servers. Reads never block: names are looked up in
 * the background, and refreshed when their TTL or the period ends. If a lookup fails, the last good answer of that
 * family is kept.
 */
export class AddressCache extends EventEmitter<AddressCacheEvents> {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: AddressCacheOptions;
  readonly #entries = new Map<string, Entry>();
  /** The entries without subscribers, oldest first. */
  readonly #unused = new Set<Entry>();
  readonly #slots = new FairSlots<Entry>(lookupsMax);
  readonly #namesOf = new Map<string, ReadonlySet<string>>();
  /** Counts each name once for the cache, and once for each subscriber, which copies its addresses. */
  readonly #limit: AddressLimit | undefined;
  /** When the pause for the last large answer ends, in monotonic milliseconds. */
  #pacedUntilMs = -Infinity;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: AddressCacheOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#limit = options.limit;
    options.tasks.signal.addEventListener("abort", () =>
      this.#entries.forEach((entry) => entry.cancelRefresh?.()),
    );
  }

  /**
   * Runs `read` with a lookup function and subscribes `key` to changes of the names that it looks up. This replaces the
   * key's previous subscriptions. A name without subscribers is evicted.
   */
  reading<T>(key: string, read: (lookUp: (hostname: string) => AddressLookupState) => T): T {
    const used = new Set<string>();
    const result = read((hostname) => {
      used.add(canonicalName(hostname));
      return this.#lookUp(canonicalName(hostname), key);
    });
    this.#release(key, used);
    return result;
  }

  forget(key: string): void {
    this.#release(key, new Set());
  }

  #release(key: string, used: ReadonlySet<string>): void {
    for (const name of this.#namesOf.get(key) ?? []) {
      const entry = this.#entries.get(name);
      if (entry === undefined || used.has(name)) continue;
      if (entry.keys.delete(key)) this.#count(entry, -1);
      if (entry.keys.size > 0) continue;
      // Otherwise edits could add names to the queue faster than they leave it.
      if (this.#slots.cancel(entry)) this.#evict(entry);
      else this.#unused.add(entry);
      if (this.#unused.size > unusedMax) this.#evict(this.#unused.values().next().value!);
    }
    if (used.size === 0) this.#namesOf.delete(key);
    else this.#namesOf.set(key, used);
  }

  #evict(entry: Entry): void {
    entry.cancelRefresh?.();
    this.#unused.delete(entry);
    this.#entries.delete(entry.name);
    this.#count(entry, -1);
  }

  #lookUp(name: string, key: string): AddressLookupState {
    const present = this.#entries.get(name);
    const entry: Entry = present ?? {
      name,
      keys: new Set(),
      state: { state: "pending" },
      sizes: { A: 0, AAAA: 0 },
      isFailing: false,
    };
    if (!entry.keys.has(key)) {
      entry.keys.add(key);
      this.#count(entry, 1);
      this.#updateLimit();
    }
    this.#unused.delete(entry);
    if (present === undefined) {
      this.#entries.set(name, entry);
      this.#enqueue(entry);
    } else this.#slots.share(entry, [namespaceOf(key)]);
    return entry.state;
  }

  #enqueue(entry: Entry): void {
    if (entry.keys.size === 0) return this.#evict(entry);
    this.#slots.request(entry, [...entry.keys].map(namespaceOf), (slot) =>
      this.#options.tasks.start("address lookup", async (signal) => {
        using _slot = slot;
        await this.#refresh(entry, signal);
        await this.#pace(entry, signal);
      }),
    );
  }

  async #refresh(entry: Entry, signal: AbortSignal): Promise<void> {
    const { dnsClient, servers, deadlineMs, periodMs } = this.#options;
    const found = await queryAddresses(entry.name, { dnsClient, servers: servers(), deadlineMs, signal });
    const state = merged(entry.state, found);
    this.#logFailure(entry, found, state);
    if (signal.aborted || this.#entries.get(entry.name) !== entry) return;
    this.#resize(entry, found);
    this.#setState(entry, state);
    const freshMs = Math.max(refreshMinMs, found.ttlSeconds * 1000);
    // Not `sleep`: adding a listener to a signal takes time in proportion to those that it has.
    entry.cancelRefresh = this.#runtime.clock.after(Math.min(periodMs, freshMs), () => this.#enqueue(entry));
  }

  /** Keeps the lookup's slot, so that only namespaces with large answers slow down. */
  async #pace({ sizes }: Entry, signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    const pauseMs = pacing.msPerRecord * (sizes.A + sizes.AAAA - pacing.usualRecords);
    if (pauseMs <= 0) return;
    this.#pacedUntilMs = Math.max(this.#pacedUntilMs, clock.monotonicMs()) + pauseMs;
    await clock.sleep(this.#pacedUntilMs - clock.monotonicMs(), signal);
  }

  #count({ sizes }: Entry, copies: number): void {
    for (const family of addressFamilies) this.#limit?.count(sizes[family], copies);
  }

  #resize(entry: Entry, found: AddressAnswers): void {
    const copies = 1 + entry.keys.size;
    this.#count(entry, -copies);
    for (const family of addressFamilies) {
      const answer = found[family];
      if ("addresses" in answer) entry.sizes[family] = answer.addresses.length;
    }
    this.#count(entry, copies);
    this.#updateLimit();
  }

  /** After the limit has risen, a name regains addresses with its next lookup. */
  #updateLimit(): void {
    if (this.#limit?.update() === true)
      for (const entry of this.#entries.values()) this.#setState(entry, entry.state);
  }

  #setState(entry: Entry, found: AddressLookupState): void {
    const state = this.#limited(found, entry);
    if (deepEqual(state, entry.state)) return;
    entry.state = state;
    for (const key of entry.keys) this.emit("change", key);
  }

  #limited(state: AddressLookupState, { sizes }: Entry): AddressLookupState {
    if (state.state !== "known" || this.#limit === undefined) return state;
    const [A, AAAA] = [this.#limit.truncate(state.targets.A), this.#limit.truncate(state.targets.AAAA)];
    const isTruncated = A.length < sizes.A || (AAAA.length > 0 && AAAA.length < sizes.AAAA);
    return isTruncated ? { ...state, targets: { A, AAAA }, isTruncated } : state;
  }

  /** Logs the first of a series of failures, with k8gb's message. A name can keep failing for a long time. */
  #logFailure(entry: Entry, { A }: AddressAnswers, state: AddressLookupState): void {
    const failed = "verdict" in A ? A : state.state === "failed" ? state : undefined;
    if (failed !== undefined && !entry.isFailing)
      this.#runtime.log.warn("Dig error", { name: entry.name, verdict: failed.verdict });
    entry.isFailing = failed !== undefined;
  }
}

/** Resolves a name's A and AAAA records once, without caching, following CNAMEs. An empty answer is not a failure. */
export async function lookUpAddresses(
  name: string,
  options: AddressLookupOptions,
): Promise<Exclude<AddressLookupState, { state: "pending" }>> {
  return merged({ state: "pending" }, await queryAddresses(name, options));
}

/** Merges new answers into the previous state. A family whose query failed keeps its addresses. */
function merged(
  before: AddressLookupState,
  { A, AAAA }: AddressAnswers,
): Exclude<AddressLookupState, { state: "pending" }> {
  const known = knownBefore(before);
  const v4 = "addresses" in A ? A.addresses : known.A;
  const v6 = "addresses" in AAAA ? AAAA.addresses : known.AAAA;
  // The name counts as failed until its A query succeeds. A failure of AAAA alone is tolerated, as old servers cause
  // it.
  if (v4 === undefined) return { state: "failed", verdict: "verdict" in A ? A.verdict : "no answer" };
  if (v6 !== undefined) return { state: "known", targets: { A: v4, AAAA: v6 } };
  if (v4.length > 0) return { state: "known", targets: { A: v4, AAAA: [] }, unknownFamily: "AAAA" };
  // The name has no IPv4 address and may be IPv6-only, so an empty result would be wrong.
  return { state: "failed", verdict: "verdict" in AAAA ? AAAA.verdict : "no answer" };
}

function knownBefore(before: AddressLookupState): Partial<FamilyTargets> {
  if (before.state !== "known") return {};
  const { targets, unknownFamily } = before;
  return unknownFamily === undefined ? targets : { A: targets.A };
}
