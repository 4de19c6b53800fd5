import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { dnsEndpointType, gslbType, registerGslbMetrics, zoneDelegationType } from "@meridian/gslb";
import { ingressType, namespaceType, secretType } from "@meridian/kube";
import { Registry } from "prom-client";
import { zone } from "./cluster-fixture.ts";
import { answerText, ask } from "./cluster-queries.ts";
import { FleetFixture } from "./fleet-fixture.ts";

// ACME DNS-01 challenges in a fleet of eu, us and cz. Gslbs are in the namespace `default`.

const keyFile = `key "meridian-peers" { algorithm hmac-sha256; secret "${btoa("a peer key for the ACME tests")}"; };`;
const app = "_acme-challenge.app";
type Entry = readonly [name: string, type: string, ...targets: string[]];

const full = (name: string): string => (name.endsWith(".") ? name : `${name}.${zone}`);

class AcmeFleet {
  readonly fleet: FleetFixture;

  private constructor(fleet: FleetFixture) {
    this.fleet = fleet;
  }

  static async open(
    t: TestContext,
    { settings = {}, keyless = "" }: { settings?: Record<string, string>; keyless?: string } = {},
  ): Promise<AcmeFleet> {
    const fleet = await FleetFixture.open(3, { settingsOf: () => settings });
    t.after(() => fleet.close());
    for (const tag of fleet.tags) {
      await fleet.at(tag).create(namespaceType, "other");
      await fleet.at(tag).serve("up");
      const key = {
        namespace: "k8gb",
        labels: { "meridian/dns-keys": "tsig" },
        data: { key: btoa(keyFile) },
      };
      if (tag !== keyless) await fleet.at(tag).create(secretType, "peers", key);
    }
    await fleet.at("eu").settle(35_000);
    return new AcmeFleet(fleet);
  }

  settle(ms = 1_000): Promise<void> {
    return this.fleet.at("eu").settle(ms);
  }

  /** Creates the DNSEndpoint `cluster/namespace/name`. */
  async write(path: string, ...entries: readonly Entry[]): Promise<void> {
    const [tag = "", namespace = "", name = ""] = path.split("/");
    const endpoints = entries.map(([owner, recordType, ...targets]) => ({
      dnsName: full(owner),
      recordType,
      targets,
    }));
    const labels = { "k8gb.io/dnstype": "local" };
    await this.fleet.at(tag).create(dnsEndpointType, name, { namespace, labels, spec: { endpoints } });
    await this.settle();
  }

  async gslb(tag: string, name: string, host: string): Promise<void> {
    await this.fleet.at(tag).ingress(name, { [full(host)]: "up" });
    await this.fleet.at(tag).gslb(name, { apiVersion: "networking.k8s.io/v1", kind: ingressType.kind, name });
    await this.settle();
  }

  /** Each cluster's answer: its records, or else its response code. */
  answers(name: string, type = "TXT"): readonly string[] {
    return this.fleet.tags.map((tag) => {
      const { rcode, answers } = ask(this.fleet.at(tag), full(name), { type, transport: "tcp" });
      const data = answers.map((record) => record.data).sort();
      return data.join() || (rcode === 3 ? "nxdomain" : "nodata");
    });
  }

  assertAll(name: string, expected: string, type = "TXT"): void {
    assert.deepEqual(this.answers(name, type), [expected, expected, expected], `${name} ${type}`);
  }

  async events(tag: string, name: string, namespace: string): Promise<string> {
    await this.settle();
    return (await this.fleet.at(tag).events(name, namespace)).join("\n");
  }
}

test("values from all DNSEndpoints and clusters are merged as separate records, and removed as quickly", async (t) => {
  const acme = await AcmeFleet.open(t, { settings: { MERIDIAN_TXT_TARGETS: "strings" } });
  const { fleet } = acme;
  await acme.gslb("eu", "app", "app");
  await acme.write("eu/default/plain", [app, "TXT", "a", "b"]);
  await acme.write("eu/default/wildcard", [`_ACME-Challenge.App.${zone}.`, "txt", "C"]);
  await acme.write("us/default/plain", [app, "TXT", '"\\097"', 'd "é"']);
  acme.assertAll(app, '"C","a","b","d \\"\\195\\169\\""');
  assert.equal(ask(fleet.at("cz"), full(app), { type: "TXT" }).answers[0]?.ttl, 5);
  assert.equal(await acme.events("eu", "wildcard", "default"), "");

  await fleet.at("eu").remove(dnsEndpointType, "plain");
  await fleet.at("us").remove(dnsEndpointType, "plain");
  await acme.settle();
  acme.assertAll(app, '"C"');
  await fleet.at("eu").remove(dnsEndpointType, "wildcard");
  await acme.settle();
  acme.assertAll(app, "nxdomain");
});

test("other records, and a cluster without the key, stay local", async (t) => {
  const acme = await AcmeFleet.open(t, { keyless: "cz" });
  await acme.write("eu/default/mixed", [app, "TXT", "a"], ["spf", "TXT", "b"], [app, "A", "192.0.2.9"]);
  await acme.write("cz/default/alone", [app, "TXT", "c"]);
  assert.deepEqual(acme.answers(app), ['"a"', '"a"', '"c"']);
  assert.deepEqual(acme.answers("spf"), ['"b"', "nxdomain", "nxdomain"]);
  assert.deepEqual(acme.answers(app, "A"), ["192.0.2.9", "nodata", "nodata"]);
});

test("only the owner's namespace and trusted ones get a challenge served, in any cluster", async (t) => {
  const acme = await AcmeFleet.open(t);
  await acme.write("eu/other/early", [app, "TXT", "early"]);
  acme.assertAll(app, '"early"');
  await acme.gslb("eu", "app", "app");
  acme.assertAll(app, "nxdomain");

  await acme.write("us/other/remote", [app, "TXT", "remote"]);
  await acme.write("us/default/owner", [app, "TXT", "owner"]);
  await acme.write("cz/k8gb/operator", [app, "TXT", "operator"]);
  await acme.fleet.at("cz").create(namespaceType, "cert-manager");
  await acme.write("cz/cert-manager/issuer", [app, "TXT", "issuer"]);
  acme.assertAll(app, '"issuer","operator","owner"');
  const refusal =
    /^DNSEndpoint ChallengeRefused: .* namespace default of cluster eu; create the DNSEndpoint in .*$/;
  assert.match(await acme.events("eu", "early", "other"), refusal);
  assert.match(await acme.events("us", "remote", "other"), refusal);

  for (const name of ["app", app]) {
    const { challenges = [] } = acme.fleet.at("us").cluster.operator.explain(full(name));
    assert.deepEqual(
      challenges
        .map(({ geoTag, namespace, refusal: why }) => `${geoTag}/${namespace} ${why === undefined}`)
        .sort(),
      ["cz/cert-manager true", "cz/k8gb true", "us/default true", "us/other false"],
    );
  }

  const registry = new Registry();
  const program = { version: "", commit: "", runtime: "", arch: "", os: "" };
  registerGslbMetrics(registry, acme.fleet.at("us").cluster.operator.readings, program);
  const metric = await registry.getSingleMetricAsString("meridian_acme_challenges");
  assert.match(metric, /geotag="cz",state="served"\} 2/);
  assert.match(metric, /geotag="us",state="refused"\} 1/);

  await acme.fleet.at("eu").remove(gslbType, "app");
  await acme.settle();
  acme.assertAll(app, '"early","issuer","operator","owner","remote"');
});

test("another namespace cannot answer a challenge with a CNAME, a delegation or a wildcard", async (t) => {
  const acme = await AcmeFleet.open(t);
  await acme.write("eu/other/alias", [app, "CNAME", "elsewhere.example"]);
  await acme.write("us/other/delegation", [app, "NS", "ns.elsewhere.example"]);
  await acme.write("cz/other/wildcard", ["*.app", "TXT", "x"], ["*.apps", "TXT", "x"]);
  await acme.gslb("eu", "app", "app");
  await acme.gslb("eu", "apps", "*.apps");
  assert.deepEqual(acme.answers(app), ["nxdomain", "nxdomain", "nodata"]);
  assert.equal(acme.answers("www.app")[2], '"x"');
  acme.assertAll("_acme-challenge.shop.apps", "nodata");
  assert.match(await acme.events("eu", "alias", "other"), /ChallengeRefused: \S+ CNAME is not served/);
  await acme.write("eu/default/owner", [app, "TXT", "owner"]);
  acme.assertAll(app, '"owner"');
});

test("a CNAME at the name or a delegation above it takes precedence in its cluster", async (t) => {
  const acme = await AcmeFleet.open(t);
  await acme.write("eu/default/value", [app, "TXT", "a"]);
  await acme.write("us/default/alias", [app, "CNAME", "elsewhere.example"]);
  assert.deepEqual(acme.answers(app), ['"a"', "elsewhere.example.", '"a"']);
  await acme.fleet.at("us").remove(dnsEndpointType, "alias");
  await acme.write("us/default/above", ["app", "CNAME", "elsewhere.example"]);
  acme.assertAll(app, '"a"');
  await acme.write("eu/default/delegation", ["app", "NS", "ns.elsewhere.example"]);
  assert.deepEqual(acme.answers(app), ["nodata", "nxdomain", "nxdomain"]);
  assert.match(await acme.events("eu", "value", "default"), /the NS record at app\.\S+ hides it/);
});

test("a challenge does not take its name out of a wildcard host", async (t) => {
  const acme = await AcmeFleet.open(t);
  await acme.gslb("eu", "apps", "*.apps");
  await acme.write("us/default/deep", ["_acme-challenge.a.b.apps", "TXT", "a"]);
  acme.assertAll("_acme-challenge.a.b.apps", '"a"');
  const names = ["b.apps", "a.b.apps", "x.b.apps", "x.a.b.apps", "c.apps"];
  for (const name of names) acme.assertAll(name, "192.0.2.1", "A");
  // A name that exists for another reason is not matched, with or without the challenge.
  await acme.write("cz/default/sibling", ["y.z.b.apps", "A", "192.0.2.9"]);
  assert.deepEqual(acme.answers("a.b.apps", "A"), ["192.0.2.1", "192.0.2.1", "nodata"]);
  await acme.fleet.at("cz").remove(dnsEndpointType, "sibling");
  await acme.settle();
  acme.assertAll("a.b.apps", "192.0.2.1", "A");
  await acme.fleet.at("eu").setReady("up", false);
  await acme.settle();
  for (const name of names) acme.assertAll(name, "nodata", "A");
  await acme.fleet.at("eu").remove(gslbType, "apps");
  await acme.settle();
  acme.assertAll("x.b.apps", "nxdomain", "A");
});

test("challenges work at the apex and with the longest name, and move into a nested zone", async (t) => {
  const acme = await AcmeFleet.open(t);
  const longest = `_acme-challenge.${`${"x".repeat(54)}.`.repeat(3)}${"y".repeat(54)}`;
  assert.equal(full(longest).length, 253);
  const names = ["_acme-challenge", longest, "_acme-challenge.inner", "_acme-challenge.a.inner"];
  await acme.write("eu/default/names", ...names.map((name): Entry => [name, "TXT", "a"]));
  for (const name of names) acme.assertAll(name, '"a"');
  const spec = { parentZone: zone, loadBalancedZone: full("inner"), dnsZoneNegTTL: 7 };
  for (const tag of acme.fleet.tags) await acme.fleet.at(tag).create(zoneDelegationType, "inner", { spec });
  await acme.settle(35_000);
  for (const name of names) acme.assertAll(name, '"a"');
  await acme.fleet.at("eu").remove(dnsEndpointType, "names");
  await acme.settle();
  for (const name of names) acme.assertAll(name, "nxdomain");
  assert.match(answerText(acme.fleet.at("us"), full(names[3]!), "TXT"), /SOA of inner\.\S+ for 7$/);
});

test("an invalid value is reported, and does not affect the others", async (t) => {
  const acme = await AcmeFleet.open(t);
  await acme.write("eu/other/bad", [app, "TXT", '"open', "", "x".repeat(70_000), "good"]);
  acme.assertAll(app, '"good"');
  assert.match(await acme.events("eu", "bad", "other"), /\(and 2 more\) is not served: target "\\"open"/);
});

test("an unreachable peer's values are served for a minute, and again when it returns", async (t) => {
  const acme = await AcmeFleet.open(t);
  const { simulation } = acme.fleet.at("eu");
  await acme.write("eu/default/value", [app, "TXT", "a"]);
  for (const tag of ["us", "cz"]) simulation.partition("eu", tag);
  await acme.settle(55_000);
  acme.assertAll(app, '"a"');
  await acme.settle(15_000);
  assert.deepEqual(acme.answers(app), ['"a"', "nxdomain", "nxdomain"]);
  simulation.heal();
  await acme.settle(5_000);
  acme.assertAll(app, '"a"');
});

test("values are created, kept and removed across a cut link, through the third cluster", async (t) => {
  const acme = await AcmeFleet.open(t);
  acme.fleet.at("eu").simulation.partition("eu", "us");
  await acme.write("eu/default/value", [app, "TXT", "a"]);
  await acme.settle(70_000);
  acme.assertAll(app, '"a"');
  await acme.fleet.at("eu").remove(dnsEndpointType, "value");
  await acme.settle(2_000);
  acme.assertAll(app, "nxdomain");
});

test("a restarted cluster has the peers' values when it is ready, and protects hosts of peers that it cannot reach", async (t) => {
  const acme = await AcmeFleet.open(t);
  const us = acme.fleet.at("us");
  await acme.gslb("eu", "app", "app");
  await acme.write("eu/default/value", [app, "TXT", "a"]);
  await acme.write("us/default/owner", [app, "TXT", "b"]);
  await acme.write("us/other/remote", [app, "TXT", "remote"]);
  await us.restart();
  await us.simulation.complete(us.cluster.ready);
  acme.assertAll(app, '"a","b"');
  assert.equal(await acme.events("us", "owner", "default"), "");

  for (const tag of ["eu", "cz"]) us.simulation.partition("us", tag);
  await us.restart();
  await us.simulation.complete(us.cluster.ready);
  assert.equal(acme.answers(app)[1], "nxdomain");
});
