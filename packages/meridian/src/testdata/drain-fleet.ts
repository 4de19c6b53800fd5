import type { DrainScope } from "@meridian/console";
import { gslbType } from "@meridian/gslb";
import { seriesEventType } from "@meridian/kube";
import type { AnswerDatagram } from "@meridian/runtime";
import { drain, undrain, type DrainSession } from "../drain/drain-actions.ts";
import type { StoredDrain } from "../drain/drain-store.ts";
import { realFleet } from "../drain/open-drain-fleet.ts";
import { createBackend, createGslb, createIngress, setBackendReady } from "./demo-objects.ts";
import { peerSettings, zone } from "./simulated-cluster.ts";
import { SimulatedFleet } from "./simulated-fleet.ts";

export { zone };

const keyFile = (fill: string): string =>
  `key "meridian-peers" { algorithm hmac-sha256; secret "${Buffer.alloc(32, fill).toString("base64")}"; };`;
const peerKeys: Partial<Record<ClusterKind, string>> = { keyed: keyFile("A"), miskeyed: keyFile("B") };

/**
 * `static` is a plain DNS server without a view or healthy targets, which is how an unhealthy k8gb cluster looks. A
 * `replica` named `eu2` is a second operator of `eu`.
 */
export type ClusterKind = "keyed" | "miskeyed" | "keyless" | "static" | "replica";

const emptyZone = `$ORIGIN ${zone}.\n@ 30 SOA ns.example.com. h 1 1 1 1 1\n@ 30 NS ns.example.com.\n`;

const geoTagOf = (name: string): string => name.replace(/\d$/, "");

/** Simulated clusters whose only address for each host is 192.0.2.N, so that answers can be read as geo tags. */
export class DrainTestFleet extends SimulatedFleet {
  /** What the commands have printed. */
  readonly output: string[] = [];
  readonly #tags: readonly string[];

  private constructor(tags: readonly string[]) {
    super({ seed: 17 });
    this.#tags = tags;
  }

  /** Starts the clusters, each with the hosts `app` (round robin) and `main` (failover to `eu`). */
  static async open(
    kinds: Readonly<Record<string, ClusterKind>>,
    mainAnnotations: Readonly<Record<string, string>> = {},
    settingsByTag: Readonly<Record<string, Readonly<Record<string, string>>>> = {},
  ): Promise<DrainTestFleet> {
    const fleet = new DrainTestFleet(Object.keys(kinds));
    const servers = fleet.#tags.map((tag) => [geoTagOf(tag), fleet.#address(tag)] as const);
    const election = { MERIDIAN_LEADER_ELECTION: String(Object.values(kinds).includes("replica")) };
    for (const [tag, kind] of Object.entries(kinds)) {
      const address = fleet.#address(tag);
      const settings = { ...peerSettings(tag, servers), ...election, ...settingsByTag[tag] };
      if (kind === "replica") fleet.addReplica(tag, address, geoTagOf(tag));
      else fleet.add(tag, address, { settings, peerKey: peerKeys[kind] });
      await (kind === "static" ? fleet.serveZone(fleet.nodes.get(tag)!, emptyZone) : fleet.start(tag));
    }
    for (const tag of fleet.clusters.keys()) {
      if (kinds[tag] === "replica") continue;
      await fleet.addHost(tag, "app");
      await fleet.addHost(tag, "main", {
        strategy: { type: "failover", primaryGeoTag: "eu" },
        annotations: mainAnnotations,
      });
    }
    await fleet.pass(40_000);
    return fleet;
  }

  get now(): number {
    return [...this.nodes.values()].find(({ running }) => running)!.runtime.clock.now();
  }

  skewClock(tag: string, ms: number): void {
    this.nodes.get(tag)!.skewMs = ms;
  }

  /** Replaces a cluster with a server that answers every query with an rcode. */
  async failWith(tag: string, rcode: number): Promise<void> {
    this.kill(tag);
    const answer: AnswerDatagram = (...[input, offset, length, , output]) => {
      output.set(input.subarray(offset, offset + length));
      output.set([output[2]! | 0x80, rcode], 2);
      return length;
    };
    const { network } = this.nodes.get(tag)!.restart();
    await this.complete(network.serveUdp({ address: this.#address(tag), port: 53, answer }));
  }

  async addHost(
    tag: string,
    name: string,
    {
      strategy = { type: "roundRobin" },
      annotations = {},
    }: { readonly strategy?: object; readonly annotations?: Readonly<Record<string, string>> } = {},
  ): Promise<void> {
    const { client } = this.clusters.get(tag)!;
    const exposed = { "k8gb.io/exposed-ip-addresses": `192.0.2.${this.#tags.indexOf(tag) + 1}` };
    await this.complete(createBackend(client, name));
    await this.complete(createIngress(client, name));
    await this.complete(createGslb(client, name, { strategy, annotations: { ...exposed, ...annotations } }));
  }

  async annotate(
    tag: string,
    name: string,
    annotations: Readonly<Record<string, string | null>>,
  ): Promise<void> {
    const { client } = this.clusters.get(tag)!;
    await this.complete(
      client.patch(
        gslbType,
        { namespace: "demo", name },
        { type: "merge", body: { metadata: { annotations } } },
      ),
    );
  }

  async setReady(tag: string, name: string, ready: boolean): Promise<void> {
    await this.complete(setBackendReady(this.clusters.get(tag)!.client, name, ready));
  }

  /** The clusters in one cluster's answer, such as `eu+us`. */
  answer(tag: string, name: string): string {
    const sets = this.clusters.get(tag)!.authority.zone(zone)?.recordSetsOf(`${name}.${zone}`) ?? [];
    const tags = sets.flatMap(({ data }) => data).map((ip) => this.#tags[Number(ip.split(".")[3]) - 1]!);
    return tags.sort().join("+");
  }

  /** The distinct answers of the running clusters, so one item if they agree. */
  answers(name: string): readonly string[] {
    return [...new Set([...this.clusters.keys()].map((tag) => this.answer(tag, name)))];
  }

  /** Runs `action`, and returns every distinct answer that a cluster had at any step of the simulation. */
  async answersDuring(name: string, action: () => Promise<void>): Promise<readonly string[]> {
    const seen = new Set<string>();
    const stop = this.simulation.onStep(() => this.answers(name).forEach((answer) => seen.add(answer)));
    await action();
    stop();
    return [...seen].sort();
  }

  /** The events on ConfigMaps, as `reason: message`. */
  async events(tag: string): Promise<readonly string[]> {
    const { items } = await this.complete(
      this.clusters.get(tag)!.client.list(seriesEventType, { namespace: "k8gb" }),
    );
    return items
      .filter(({ regarding }) => regarding?.kind === "ConfigMap")
      .map(({ reason, note }) => `${reason}: ${note}`)
      .sort();
  }

  /** Does what `meridian drain --context <tag>` does. */
  drain(
    tag: string,
    {
      forMs,
      ...scope
    }: DrainScope & {
      readonly forMs?: number;
      readonly overMs?: number | undefined;
      readonly reason?: string;
    },
  ): Promise<readonly StoredDrain[]> {
    const until = forMs === undefined ? undefined : this.now + forMs;
    return this.complete(this.session(tag).then((session) => drain({ ...scope, until }, session)));
  }

  async undrain(tag: string, scope: DrainScope & { readonly overMs?: number | undefined }): Promise<boolean> {
    return (await this.complete(this.session(tag).then((session) => undrain(scope, session)))).done;
  }

  async session(tag: string): Promise<DrainSession> {
    const print = (line: string): void => void this.output.push(line);
    const fleet = await realFleet(this.nodes.get(tag)!.runtime.clock, [
      { name: tag, client: this.clusters.get(tag)!.client, namespace: undefined },
    ]);
    return { fleet, terminal: { print, printError: print }, now: this.now };
  }

  #address(tag: string): string {
    return `10.0.0.${this.#tags.indexOf(tag) + 1}`;
  }
}
