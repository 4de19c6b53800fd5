import type { Logger } from "@meridian/runtime";
import type { HostState, PeerStanding } from "../decide/traffic/standing.ts";
import { addressLimitRemedy, type AddressLimit } from "../resources/address-limit.ts";
import { includedAddresses } from "../resources/record-cost.ts";

/**
 * Limits the last healthy addresses that are retained for peers that publish no standing, such as k8gb. The `AddressLimit`
 * stops counting them once the peer withdraws them.
 */
export class RetainedAddresses {
  readonly #log: Pick<Logger, "warn">;
  readonly #limit: Pick<AddressLimit, "addressesMax">;
  /** By host: the number of addresses beyond four per peer and family. */
  readonly #counts = new Map<string, number>();
  #total = 0;
  #hasWarned = false;

  constructor(log: Pick<Logger, "warn">, limit: Pick<AddressLimit, "addressesMax">) {
    this.#log = log;
    this.#limit = limit;
  }

  /**
   * Counts a host's state in place of its last one.
   *
   * @param stored keeps its room if the limit falls. It also tells another replica what the leader has admitted.
   * @returns the state, with fewer addresses if they do not fit
   */
  admit(
    host: string,
    state: HostState | undefined,
    stored: () => HostState | undefined,
  ): HostState | undefined {
    this.#total -= this.#counts.get(host) ?? 0;
    this.#counts.delete(host);
    if (state?.peers === undefined) return state;
    const count = countIn(state);
    if (count === 0) return state;
    const before = stored();
    const isTruncatedByLeader = before?.isOverruled === true && countIn(before) === 0;
    const fits = count <= Math.max(countIn(before), this.#limit.addressesMax - this.#total);
    if (fits && !isTruncatedByLeader) {
      this.#counts.set(host, count);
      this.#total += count;
      return state;
    }
    if (!fits && !this.#hasWarned)
      this.#log.warn(
        `the last healthy addresses of peers exceed the memory budget, so further hosts retain only some; ${addressLimitRemedy}`,
        { host, keptPerSet: includedAddresses },
      );
    this.#hasWarned ||= !fits;
    const peers = Object.entries(state.peers).map(([geoTag, peer]) => [geoTag, truncated(peer)] as const);
    return { ...state, peers: Object.fromEntries(peers) };
  }
}

function countIn(state: HostState | undefined): number {
  return Object.values(state?.peers ?? {}).reduce((sum, peer) => sum + extraAddresses(peer), 0);
}

function extraAddresses({ isObserved, addresses }: PeerStanding): number {
  if (isObserved !== true || addresses === undefined) return 0;
  return (
    Math.max(0, addresses.A.length - includedAddresses) +
    Math.max(0, addresses.AAAA.length - includedAddresses)
  );
}

function truncated(peer: PeerStanding): PeerStanding {
  if (extraAddresses(peer) === 0) return peer;
  const { A, AAAA } = peer.addresses!;
  return { ...peer, addresses: { A: A.slice(0, includedAddresses), AAAA: AAAA.slice(0, includedAddresses) } };
}
