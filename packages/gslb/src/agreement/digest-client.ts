import type { TsigKey, DnsClient } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import { addressesOf } from "../delegation/discovery/dns-server-entries.ts";
import type { EdgeServers } from "../delegation/discovery/edge-servers.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import { nameLengthMax } from "../names/dns-name.ts";
import { nameServerName } from "../names/zone-names.ts";
import { peerServers } from "../peers/peer-servers.ts";
import type { Peers } from "../peers/peers.ts";
import { liveName } from "../protocol/published-host.ts";
import { digestLabel, parseDigestNode } from "./digest-records.ts";
import type { Fetched } from "./zone-agreement.ts";

export interface DigestClientOptions {
  readonly config: OperatorConfig;
  readonly dnsClient: Pick<DnsClient, "query">;
}

export interface DigestClientInputs {
  readonly cache: ClusterCache;
  readonly peers: Peers;
  readonly servedZones: ServedZones;
  readonly edgeServers: EdgeServers;
}

/** Queries other clusters for the nodes of their `AnswerTree`s. */
export class DigestClient {
  readonly #options: DigestClientOptions;
  readonly #inputs: DigestClientInputs;
  readonly #signal: AbortSignal;

  constructor(options: DigestClientOptions, inputs: DigestClientInputs, signal: AbortSignal) {
    this.#options = options;
    this.#inputs = inputs;
    this.#signal = signal;
  }

  /** See `ZoneAgreementOptions.fetch`. */
  async fetch(zone: string, geoTag: string, path: string): Promise<Fetched> {
    const { config } = this.#options;
    const { peers } = this.#inputs;
    const name = liveName(digestLabel(path), zone);
    if (name.length > nameLengthMax) return "none";
    const requiredKey = config.peerProof === "required" ? peers.key : undefined;
    if (geoTag === config.geoTag) return this.#query(name, await this.#foreignGlue(zone), requiredKey);
    const session = peers.sessions(zone).find((each) => each.geoTag === geoTag);
    if (session?.contact.isUp !== true || session.contact.via !== undefined) return undefined;
    return this.#query(name, session.notifyServers, session.sharedKey ?? requiredKey);
  }

  async #query(name: string, servers: readonly Endpoint[], key: TsigKey | undefined): Promise<Fetched> {
    if (servers.length === 0) return undefined;
    const verdict = await this.#options.dnsClient.query({ ...this.#limits, name, type: "TXT", servers, key });
    if (verdict.state !== "answered") return undefined;
    const node = parseDigestNode(verdict.records.flatMap(({ type, data }) => (type === "TXT" ? [data] : [])));
    return node === undefined ? "none" : { node, server: verdict.server };
  }

  /**
   * The addresses of this cluster's name server in the parent zone that are not its own. A cluster that was installed
   * with a copy of this one's settings is nobody's peer, and shows only there.
   */
  async #foreignGlue(zone: string): Promise<readonly Endpoint[]> {
    const { config, dnsClient } = this.#options;
    const { cache, servedZones, edgeServers } = this.#inputs;
    const [pair, servers] = [servedZones.pair(zone), edgeServers.endpoints];
    if (pair === undefined || servers.length === 0) return [];
    const name = nameServerName(pair, config.geoTag, config.nameServerPrefix);
    const own = addressesOf(
      name,
      cache.zones.lister.get(servedZones.holder(zone) ?? "")?.status?.dnsServers ?? [],
    );
    if (own.length === 0) return [];
    const type = own.every((address) => address.includes(":")) ? "AAAA" : "A";
    const verdict = await dnsClient.query({ ...this.#limits, name, type, servers, recursionDesired: true });
    const records = verdict.state === "answered" ? verdict.records : [];
    return peerServers(
      records.flatMap((record) => (record.type === type && !own.includes(record.data) ? [record.data] : [])),
      servers.map(({ port }) => port),
    );
  }

  get #limits(): { readonly deadlineMs: number; readonly signal: AbortSignal } {
    return { deadlineMs: this.#options.config.peerDeadlineMs, signal: this.#signal };
  }
}
