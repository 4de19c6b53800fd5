import { DnsError, type StartMeter } from "@meridian/dns";
import type { BudgetReading, SubLimit } from "../resources/budget-reading.ts";
import { counted } from "../text/phrases.ts";
import { fixedLimitText } from "../text/stored-messages.ts";
import { hostBytes, receivedBytes } from "./view-cost.ts";
import type { TransferredView, ViewSize } from "./transferred-view.ts";
import { groupBy } from "../text/group-by.ts";

/** One transfer's part of the memory. */
export interface Reception extends Disposable {
  /** Limits the transfer while it arrives. */
  readonly startMeter: StartMeter;
  /** Call it once the transfer has arrived. A large one waits until the earlier large ones have ended. */
  waitToConvert(): Promise<void>;
}

/** One session's part of the memory. Disposing of it returns the memory to the other sessions. */
export interface ViewMemory extends Disposable {
  /** Accounts for a transfer. Dispose of the result when the transfer has been applied or has failed. */
  receive(): Reception;
  /** Why the session's view may not have this size, or `undefined` if it may. */
  problemWith(size: ViewSize): string | undefined;
  /** Accounts for a relayed zone of the current view, in place of the previous one. @returns false if it does not fit */
  reserveRelayed(): boolean;
  releaseRelayed(): void;
}

interface Account {
  readonly geoTag: string;
  readonly view: () => TransferredView;
  /** The size at which the view was last checked against the limit for all peers. */
  checkedBytes: number;
  relayedBytes: number;
}

/** All peers together may take this many times the limit of one. */
const allPeersFactor = 1.5;
/** A peer below this part of the limit is never refused because of the others. */
const guaranteedShare = 1 / 8;
/** Relayed zones always get this part of the limit. A broken link needs two, and an ordinary one takes under a quarter of its view. */
const relayedShare = 1 / 2;
/** What a host costs for each further peer that declares it, relative to the first. */
const repeatedHostShare = 1 / 8;
/** Summing over all peers' hosts is slow, so it is repeated only after a view has grown by this part of the limit. */
const uncheckedShare = 1 / 64;
/** Large transfers are converted one at a time, and until then take less than a fifth of their estimate. */
const concurrentFactor = 3;
/** A smaller transfer, of up to about 300 hosts, does not wait for the large ones. */
const largeTransferBytes = 2 ** 20;
/** No version publishes this much, because a record set is limited to 65,000 bytes in wire format. */
const setMax = { characters: 100_000, addresses: 4_096 };

/** Limits the memory that each peer's views take over all zones, including what is built for the hosts in them. */
export class PeerMemory {
  readonly #limitBytes: number;
  readonly #accounts = new Set<Account>();
  readonly #transfers = new Set<{ bytes: number }>();
  /** Resolves when all large transfers that have been received have ended. */
  #converted: Promise<unknown> = Promise.resolve();
  /** The last result of `distinctBytes` for metrics, and the views' rounded sizes at that time. */
  #measured = { sizes: "", bytes: 0 };

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** The usage of the largest peer. One that does not fit is reported by its session. */
  get reading(): BudgetReading {
    const peers = groupBy([...this.#accounts], ({ geoTag }) => geoTag);
    const sizes = peers.map(([account]) => this.#peerBytes(account, account.view().bytes));
    return { limitBytes: this.#limitBytes, usedBytes: Math.max(0, ...sizes), refused: [] };
  }

  subLimits(): readonly SubLimit[] {
    const views = Array.from(this.#accounts, ({ view }) => view());
    const sizes = views.map(({ bytes }) => Math.ceil(bytes / (uncheckedShare * this.#limitBytes))).join();
    if (sizes !== this.#measured.sizes) this.#measured = { sizes, bytes: distinctBytes(views) };
    const limitBytes = allPeersFactor * this.#limitBytes;
    return [{ budget: "all-peer-zones", limitBytes, usedBytes: this.#measured.bytes + this.#relayedBytes }];
  }

  open(geoTag: string, view: () => TransferredView): ViewMemory {
    const account: Account = { geoTag, view, checkedBytes: 0, relayedBytes: 0 };
    this.#accounts.add(account);
    return {
      receive: () => this.#receive(account),
      problemWith: (size) =>
        this.#peerProblem(account, size.bytes) ?? setProblem(size) ?? this.#fleetProblem(account, size),
      reserveRelayed: () => this.#reserveRelayed(account),
      releaseRelayed: () => void (account.relayedBytes = 0),
      [Symbol.dispose]: () => void this.#accounts.delete(account),
    };
  }

  get #relayedBytes(): number {
    return [...this.#accounts].reduce((sum, each) => sum + each.relayedBytes, 0);
  }

  /** Relayed zones get what the views leave, or `relayedShare`. They never displace a view, which this cluster's answers need. */
  #reserveRelayed(account: Account): boolean {
    account.relayedBytes = relayedBytes(account.view());
    const leftBytes = allPeersFactor * this.#limitBytes - this.#relayedBytes;
    const views = Array.from(this.#accounts, ({ view }) => view());
    const fits =
      this.#relayedBytes <= relayedShare * this.#limitBytes || distinctBytes(views, leftBytes) <= leftBytes;
    if (!fits) account.relayedBytes = 0;
    return fits;
  }

  #receive(account: Account): Reception {
    const transfer = { bytes: 0 };
    this.#transfers.add(transfer);
    const startMeter: StartMeter = () => {
      let bytes = 0;
      return (records) => {
        transfer.bytes = bytes += receivedBytes(records);
        const problem = this.#peerProblem(account, bytes);
        if (problem !== undefined) throw new DnsError("TooLarge", problem);
        const allBytes = [...this.#transfers].reduce((sum, each) => sum + each.bytes, 0);
        if (allBytes > concurrentFactor * this.#limitBytes && bytes * this.#transfers.size >= allBytes)
          throw new DnsError("BadTransfer", "too many large transfers are in progress");
      };
    };
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    const waitToConvert = async (): Promise<void> => {
      if (transfer.bytes < largeTransferBytes) return;
      const earlier = this.#converted;
      this.#converted = earlier.then(() => ended);
      await earlier;
    };
    return {
      startMeter,
      waitToConvert,
      [Symbol.dispose]: () => {
        this.#transfers.delete(transfer);
        end();
      },
    };
  }

  #peerProblem(account: Account, bytes: number): string | undefined {
    return this.#peerBytes(account, bytes) > this.#limitBytes
      ? `its data exceeds the limit of ${mebibytes(this.#limitBytes)} MiB per peer`
      : undefined;
  }

  #fleetProblem(account: Account, size: ViewSize): string | undefined {
    const limitBytes = allPeersFactor * this.#limitBytes;
    account.checkedBytes = Math.min(account.checkedBytes, size.bytes);
    if (size.bytes - account.checkedBytes <= uncheckedShare * this.#limitBytes) return undefined;
    const isGuaranteed = this.#peerBytes(account, size.bytes) <= guaranteedShare * this.#limitBytes;
    const sizes = [...this.#accounts].map((each) => (each === account ? size : each.view()));
    if (!isGuaranteed && distinctBytes(sizes, limitBytes) > limitBytes)
      return `the data of all peers exceeds ${mebibytes(limitBytes)} MiB, ${allPeersFactor} times the limit per peer`;
    account.checkedBytes = size.bytes;
    return undefined;
  }

  /** The size of the peer's views in all zones, if the account's had `bytes`. */
  #peerBytes(account: Account, bytes: number): number {
    let sum = bytes;
    for (const each of this.#accounts)
      if (each !== account && each.geoTag === account.geoTag) sum += each.view().bytes;
    return sum;
  }
}

function setProblem({ largest = setMax }: ViewSize): string | undefined {
  if (largest.addresses > setMax.addresses)
    return `one of its address record sets exceeds the ${fixedLimitText} of ${counted(setMax.addresses, "record")}`;
  return largest.characters > setMax.characters
    ? `one of its TXT record sets exceeds the ${fixedLimitText} of ${counted(setMax.characters, "character")}`
    : undefined;
}

/** The memory of views that may share hosts. The result is exact only above `enoughBytes`, which saves time. */
function distinctBytes(sizes: readonly ViewSize[], enoughBytes = 0): number {
  let bytes = sizes.reduce((sum, size) => sum + size.bytes, 0);
  const seen = new Set<string>();
  for (const size of sizes) {
    if (bytes <= enoughBytes) break;
    for (const host of size.hosts())
      if (seen.size === seen.add(host).size) bytes -= (1 - repeatedHostShare) * hostBytes(host);
  }
  return bytes;
}

function mebibytes(bytes: number): number {
  return Number((bytes / 2 ** 20).toFixed(1));
}

/** Estimates the peak memory of the zone that a relay builds from a view. */
function relayedBytes({ records, metadata, reports }: TransferredView): number {
  let bytes = 1_024 * (records.size + metadata.size + reports.size);
  for (const { A, AAAA, policyText = "" } of records.values())
    bytes += 64 * (A.length + AAAA.length) + 10 * policyText.length;
  for (const texts of [reports.values(), ...metadata.values()])
    for (const text of texts) bytes += 10 * text.length;
  return bytes;
}
