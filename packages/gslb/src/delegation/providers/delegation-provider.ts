import type { AddressFamily, FamilyTargets } from "../../names/address-family.ts";
import type { ZonePair } from "../../names/zone-names.ts";

/** The delegation that this cluster wants in the parent zone. All names are canonical, without a trailing dot. */
export interface DelegatedZone extends ZonePair {
  /** TTL of the NS and address records, in seconds (`NS_RECORD_TTL`). */
  readonly ttlSeconds: number;
  /** The name of this cluster's DNS server in the parent zone. */
  readonly ownNameServer: string;
  /** The glue addresses of that name. Both families are empty while they are unknown. */
  readonly ownAddresses: FamilyTargets;
  /** The lookup of this cluster's addresses failed for this family, so the parent's existing records must be kept. */
  readonly unknownFamily?: AddressFamily;
  /** The sorted NS set: this cluster's server and every peer whose address is known, except drained ones. Never empty. */
  readonly nameServers: readonly string[];
  /** Whether `ensure` removes this cluster's NS record, unless it is the last one. The glue stays if the backend allows. */
  readonly isDrained?: boolean;
  /** The peers' servers that `nameServers` leaves out because they are drained. Absent if there are none. */
  readonly drainedPeers?: readonly string[];
  /** Whether this is the only known cluster, so that withdrawing it removes the whole delegation. */
  readonly isLast: boolean;
  /**
   * Whether another zone of this cluster has the same name server name, as `a.b.example.com` and `a-b.example.com` do.
   * A withdrawal then removes the NS record but keeps the glue.
   */
  readonly isNameServerShared?: boolean;
}

/**
 * Writes the delegations of load-balanced zones to their parent zones. `ensure` and `withdraw` are idempotent and
 * called repeatedly: each reads the current state and writes only if it differs. As far as the backend allows, neither
 * touches another cluster's records. A failure rejects with an error that names the server or object and its response.
 * The caller reports it in the `Programmed` condition and retries.
 */
export interface DelegationProvider {
  /** The name used in logs and conditions, for example `external-dns`. */
  readonly name: string;
  /**
   * Makes the parent zone delegate to this cluster. Resolves once the backend has accepted the change.
   *
   * @returns `unsettled` after a write that a concurrent one from another cluster may overwrite; call again soon
   */
  ensure(zone: DelegatedZone, signal: AbortSignal): Promise<"unsettled" | void>;
  /**
   * Removes this cluster from the delegation, or the whole delegation if `isLast`. Succeeds if it is already gone.
   *
   * @returns `waiting` if the call must be repeated later, or `withdrawn` once the backend has no records of this
   *   cluster. Resolvers may still cache them for their TTL.
   */
  withdraw(zone: DelegatedZone, signal: AbortSignal): Promise<"withdrawn" | "waiting">;
  /**
   * The canonical names of the servers in the current delegation, for discovering geo tags. Without this method,
   * discovery relies on DNS queries to the parent's servers.
   */
  members?(zone: ZonePair, signal: AbortSignal): Promise<readonly string[]>;
}
