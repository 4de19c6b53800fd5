import assert from "node:assert/strict";
import { gslbType } from "@meridian/gslb";
import { ingressType, serviceType } from "@meridian/kube";
import { peerSettings, type Settings } from "@meridian/meridian/internal/testdata/simulated-cluster";
import { SimulatedFleet } from "@meridian/meridian/internal/testdata/simulated-fleet";
import { foreignType, ingressRules, ClusterFixture, zone } from "./cluster-fixture.ts";

/** The geo tags available to a fleet. */
export const tags: readonly string[] = ["eu", "us", "cz", "af", "ru", "ap", "uk", "ca"];
const istio = "networking.istio.io";
const istioGateways = foreignType(istio, "v1", "Gateway");
const virtualServices = foreignType(istio, "v1", "VirtualService");
/** The name of the deployed application. */
export const name = "app";
export const host: string = `${name}.${zone}`;
/** The application's addresses in a cluster. */
export const addressesOf = (tag: string): readonly string[] =>
  ["192.0.2", "198.51.100"].map((network) => `${network}.${tags.indexOf(tag) + 1}`);

/** How the Gslb refers to its application. */
export type Variant = "embedded" | "referenced" | "istio";
export const variants: readonly Variant[] = ["embedded", "referenced", "istio"];

type SettingsOf = (tag: string) => Settings;

/** Complete clusters in one simulation, configured as each other's peers. */
export class FleetFixture {
  readonly #clusters = new Map<string, ClusterFixture>();
  readonly #fleet: SimulatedFleet;
  readonly #members: readonly string[];
  readonly #settingsOf: SettingsOf;

  private constructor(members: readonly string[], settingsOf: SettingsOf) {
    this.#fleet = new SimulatedFleet({ seed: members.length });
    this.#members = members;
    this.#settingsOf = settingsOf;
  }

  /**
   * Opens a fleet with the first `count` geo tags, and adds the given settings to the required ones. If `started` is
   * set, only that many clusters run, and the others can `join` later.
   */
  static async open(
    count: number,
    {
      started = count,
      settingsOf = () => ({}),
    }: {
      readonly started?: number;
      readonly settingsOf?: SettingsOf;
    } = {},
  ): Promise<FleetFixture> {
    const fleet = new FleetFixture(tags.slice(0, count), settingsOf);
    for (const tag of tags.slice(0, started)) await fleet.join(tag);
    return fleet;
  }

  /** Starts a member that is not running yet. */
  async join(geoTag: string): Promise<void> {
    const servers = this.#members.map((tag, network) => [tag, `10.0.${network}.1`] as const);
    const settings = { ...peerSettings(geoTag, servers), ...this.#settingsOf(geoTag) };
    const place = { geoTag, network: this.#members.indexOf(geoTag), fleet: this.#fleet };
    this.#clusters.set(geoTag, await ClusterFixture.open(settings, { place }));
  }

  /** The geo tags of the running clusters. */
  get tags(): readonly string[] {
    return [...this.#clusters.keys()];
  }

  /** Returns the cluster with a geo tag. */
  at(tag: string): ClusterFixture {
    return this.#clusters.get(tag)!;
  }

  /** Deploys the application in the named clusters (default: all). The strategy may differ per cluster. */
  async deploy(
    variant: Variant,
    strategyOf: (tag: string) => object,
    at: readonly string[] = this.tags,
  ): Promise<void> {
    for (const tag of at) {
      const fixture = this.at(tag);
      await fixture.serve(name);
      await deployments[variant](
        fixture,
        addressesOf(tag).map((ip) => ({ ip })),
        strategyOf(tag),
      );
    }
  }

  /** Waits until every cluster answers with the addresses of `members`. */
  async answers(...members: readonly string[]): Promise<void> {
    for (const tag of this.#clusters.keys()) await this.answersAt(tag, ...members);
  }

  /** Waits until one cluster answers with the addresses of `members`. */
  async answersAt(tag: string, ...members: readonly string[]): Promise<void> {
    const expected =
      members.length === 0 ? "nodata" : `data ${members.flatMap(addressesOf).toSorted().join()}`;
    let found = "";
    // If a NOTIFY is lost, the change arrives one polling period later.
    for (let tries = 0; tries < 70 && found !== expected; tries += 1) {
      if (tries > 0) await this.at(tag).settle(500);
      found = await this.at(tag).dig(host);
    }
    assert.equal(found, expected, `${host} at ${tag}`);
  }

  /** Stops all clusters. */
  async close(): Promise<void> {
    for (const fixture of this.#clusters.values()) await fixture.close();
  }
}

const deployments: Readonly<
  Record<Variant, (fixture: ClusterFixture, entries: readonly object[], strategy: object) => Promise<void>>
> = {
  embedded: async (fixture, entries, strategy) => {
    const ingress = { rules: ingressRules({ [host]: name }) };
    await fixture.create(gslbType, name, { spec: { strategy, ingress } });
    await fixture.settle();
    await fixture.patchStatus(ingressType, name, { loadBalancer: { ingress: entries } });
  },
  referenced: async (fixture, entries, strategy) => {
    await fixture.ingress(name, { [host]: name });
    await fixture.patchStatus(ingressType, name, { loadBalancer: { ingress: entries } });
    const ref = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
    await fixture.gslb(name, ref, { spec: { strategy } });
  },
  istio: async (fixture, entries, strategy) => {
    await fixture.define(istioGateways);
    await fixture.define(virtualServices);
    const labels = { app: "istio-ingressgateway" };
    await fixture.create(serviceType, "gateway", {
      labels,
      spec: { type: "LoadBalancer", ports: [{ name: "http", port: 80 }] },
    });
    await fixture.patchStatus(serviceType, "gateway", { loadBalancer: { ingress: entries } });
    await fixture.create(istioGateways, "edge", { spec: { selector: labels } });
    const http = [{ route: [{ destination: { host: name } }] }];
    await fixture.create(virtualServices, name, {
      spec: { hosts: [host], gateways: ["default/edge"], http },
    });
    await fixture.gslb(
      name,
      { apiVersion: `${istio}/v1`, kind: "VirtualService", name },
      { spec: { strategy } },
    );
  },
};
