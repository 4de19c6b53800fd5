import { composeMessage, parseMessage, type Message, type Zone } from "@meridian/dns";
import { drainConfigMap, gslbType, type Gslb } from "@meridian/gslb";
import { configMapType, findCondition } from "@meridian/kube";
import {
  createBackend,
  createGslb,
  createIngress,
  setBackendReady,
} from "@meridian/meridian/internal/testdata/demo-objects";
import { SimulatedFleet } from "@meridian/meridian/internal/testdata/simulated-fleet";
import {
  createParentKey,
  parentAddress,
  serveParent,
} from "@meridian/meridian/internal/testdata/simulated-parent";
import { ReusedClient } from "@meridian/runtime";
import { fleetKeyText } from "../fleet/fleet-keys.ts";
import { zoneName } from "../fleet/fleet-map.ts";

export type Annotations = Readonly<Record<string, string>>;

export interface Layout {
  readonly tags: readonly string[];
  readonly strategy: { readonly type: string; readonly primaryGeoTag?: string };
  /** Without the prefix `meridian/`. */
  readonly annotations: Annotations;
  /** The clusters that have a second replica. */
  readonly replicated?: readonly string[];
  /** The clusters that lack the peer key. */
  readonly keyless?: readonly string[];
  /** The clusters that have no Gslb. */
  readonly absent?: readonly string[];
  /** Default: `publicAddress` and `privateAddress`. */
  readonly addressesOf?: (tag: string) => readonly string[];
  readonly settings?: Annotations;
  /** Whether the clusters find each other in a parent zone, and update it. Default: they are given addresses. */
  readonly hasParent?: boolean;
}

interface Query {
  readonly name?: string;
  readonly type?: string;
  readonly from?: string;
}

export const host: string = `app.${zoneName}`;
export const clients = { external: "203.0.113.1", internal: "172.16.0.1" } as const;
const allTags = ["eu", "us", "za"];
export const publicAddress = (tag: string): string => `198.18.${allTags.indexOf(tag)}.1`;
export const privateAddress = (tag: string): string => `10.100.${allTags.indexOf(tag)}.1`;
/** The clusters that are equally near to both clients. */
export const nearClusters: readonly string[] = ["eu", "us"];
const app = { namespace: "demo", name: "app" };

const prefixed = <T>(annotations: Readonly<Record<string, T>>): Record<string, T> =>
  Object.fromEntries(Object.entries(annotations).map(([name, value]) => [`meridian/${name}`, value]));

/** Clusters with one host, whose load balancers report a public and a private address. */
export class SteeredFleet extends SimulatedFleet {
  readonly layout: Layout;
  parent: Zone | undefined;

  private constructor(seed: number, layout: Layout) {
    super({ seed, link: { delayMs: { min: 1, max: 12 } } });
    this.layout = layout;
  }

  static async open(seed: number, layout: Layout): Promise<SteeredFleet> {
    const fleet = new SteeredFleet(seed, layout);
    const glue = layout.tags.map((tag) => [tag, fleet.#serverOf(tag)] as const);
    if (layout.hasParent === true) fleet.parent = await serveParent(fleet, glue);
    for (const tag of layout.tags) await fleet.#addCluster(tag);
    await fleet.pass(layout.hasParent === true ? 40_000 : 12_000);
    return fleet;
  }

  nodesOf(tag: string): readonly string[] {
    return this.layout.replicated?.includes(tag) === true ? [tag, `${tag}2`] : [tag];
  }

  async setReady(tag: string, isReady: boolean): Promise<void> {
    await this.complete(setBackendReady(this.clusters.get(tag)!.client, app.name, isReady));
  }

  /** Patches the Gslb in these clusters. `null` removes an annotation. */
  async annotate(
    annotations: Readonly<Record<string, string | null>>,
    tags: readonly string[] = this.layout.tags,
  ): Promise<void> {
    await this.patch({ metadata: { annotations: prefixed(annotations) } }, tags);
  }

  async patch(body: object, tags: readonly string[] = this.layout.tags): Promise<void> {
    for (const tag of tags)
      await this.complete(this.clusters.get(tag)!.client.patch(gslbType, app, { type: "merge", body }));
  }

  /** Stores a drain in the drained cluster, and returns a function that deletes it. */
  async drain(tag: string, annotations: Annotations = {}): Promise<() => Promise<unknown>> {
    const object = drainConfigMap({ cluster: tag }, "k8gb");
    const metadata = { ...object.metadata, annotations: prefixed(annotations) };
    await this.complete(this.clusters.get(tag)!.client.create(configMapType, { ...object, metadata }));
    const name = { namespace: "k8gb", name: metadata.name! };
    return () => this.complete(this.clusters.get(tag)!.client.delete(configMapType, name));
  }

  /** A condition of a cluster's Gslb, as `<status> <reason>: <message>`. */
  async condition(tag: string, type: string): Promise<string> {
    const gslb = await this.complete(this.clusters.get(tag)!.client.get<Gslb>(gslbType, app));
    const found = findCondition(gslb.status?.conditions, type);
    return found === undefined ? "absent" : `${found.status} ${found.reason}: ${found.message}`;
  }

  query(replica: string, { name = host, type = "A", from = clients.external }: Query = {}): Message {
    const query = composeMessage({ id: 7, questions: [{ name, type, class: 1 }] });
    const client = new ReusedClient("tcp", { address: from, port: 40_000 });
    const length = this.clusters.get(replica)!.authority.answerExempt(query, 0, query.length, client, output);
    return parseMessage(output.slice(0, length));
  }

  /** The data of one answer, sorted and joined. */
  answer(replica: string, options?: Query): string {
    return this.query(replica, options)
      .answers.map(({ data }) => data)
      .sort()
      .join();
  }

  /** The fraction of some queries that got each answer. */
  count(replica: string, from: string = clients.external): ReadonlyMap<string, number> {
    const queries = 1_000;
    const counts = new Map<string, number>();
    for (let index = 0; index < queries; index++) {
      const answer = this.answer(replica, { from });
      counts.set(answer, (counts.get(answer) ?? 0) + 1 / queries);
    }
    return counts;
  }

  #serverOf(tag: string): string {
    return `10.${this.layout.tags.indexOf(tag)}.0.1`;
  }

  async #addCluster(tag: string): Promise<void> {
    const { tags, strategy, annotations, replicated = [], keyless = [], absent = [] } = this.layout;
    const peers = tags.flatMap((peer) => (peer === tag ? [] : `${peer}=${this.#serverOf(peer)}`));
    const settings = {
      EXT_GSLB_CLUSTERS_GEO_TAGS: tags.join(),
      ...(this.parent === undefined
        ? { MERIDIAN_PEERS: peers.join() }
        : { EDGE_DNS_SERVERS: parentAddress, MERIDIAN_RFC2136_SERVERS: parentAddress }),
      MERIDIAN_LEADER_ELECTION: String(replicated.includes(tag)),
      MERIDIAN_INTERNAL_NETWORKS: "172.16.0.0/16",
      MERIDIAN_GEOIP_CONFIG_MAP: "geo",
      ...this.layout.settings,
    };
    this.add(tag, this.#serverOf(tag), {
      settings,
      ...(!keyless.includes(tag) && { peerKey: fleetKeyText }),
    });
    const { client } = await this.start(tag);
    if (this.parent !== undefined) await this.complete(createParentKey(this.clusters.get(tag)!.client));
    if (replicated.includes(tag)) {
      this.addReplica(`${tag}2`, `10.${tags.indexOf(tag)}.0.2`, tag);
      this.balance(`${tag}2`);
      await this.start(`${tag}2`);
    }
    const near = [
      ...Object.values(clients),
      ...nearClusters.flatMap((each) => [publicAddress(each), privateAddress(each)]),
    ];
    const networks = Object.fromEntries([
      ["0.0.0.0/0", "far"],
      ...near.map((address) => [`${address}/32`, "near"]),
    ]);
    const geo = {
      metadata: { namespace: "k8gb", name: "geo" },
      data: { "geo.yaml": JSON.stringify({ networks }) },
    };
    await this.complete(client.create(configMapType, { apiVersion: "v1", kind: "ConfigMap", ...geo }));
    await this.complete(createBackend(client, app.name));
    if (absent.includes(tag)) return;
    const targets = this.layout.addressesOf?.(tag) ?? [publicAddress(tag), privateAddress(tag)];
    await this.complete(createIngress(client, app.name, { targets }));
    await this.complete(createGslb(client, app.name, { strategy, annotations: prefixed(annotations) }));
  }
}

const output = new Uint8Array(65_535);
