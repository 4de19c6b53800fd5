import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { planChallenges, type Challenge, type HostOwners } from "../decide/acme-challenge.ts";
import type { IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import { RecordIndex } from "../publish/record-index.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { finish } from "../tasks/steps.ts";
import { ChallengeEvents } from "./challenge-events.ts";
import { Challenges } from "./challenges.ts";

const zone = "z.example";
const nameOf = (label: string): string => `_acme-challenge.${label}.${zone}`;

function txt(label: string, count: number): DnsEndpointRecord {
  const targets = Array.from({ length: count }, (_, at) => `v${at}`);
  return { dnsName: nameOf(label), recordType: "TXT", targets };
}

/** Drives `Challenges` as the zone publisher does, and counts its work. */
class Fixture {
  readonly counts = { screened: 0, planned: 0, events: 0 };
  readonly objects = new Map<string, IndexedEndpoint>();
  readonly index = new RecordIndex();
  /** The namespace that owns each host. */
  readonly hosts = new Map<string, string>();
  readonly owners: HostOwners & { revision: number } = {
    revision: 1,
    of: (host) => (this.hosts.has(host) ? new Map([["eu", this.hosts.get(host)!]]) : undefined),
    below: () => [],
  };
  readonly challenges = new Challenges({
    geoTag: "eu",
    trustedNamespaces: [],
    zones: () => [zone],
    owners: this.owners,
    peers: { of: () => ((this.counts.planned += 1), []) },
    events: new ChallengeEvents({ record: () => void (this.counts.events += 1) }, { warn() {} }),
  });

  constructor() {
    this.challenges.startReporting();
    this.#settle([]);
  }

  put(key: string, since: number, records: readonly DnsEndpointRecord[] | undefined): void {
    const [namespace, name] = key.split("/") as [string, string];
    const object = { apiVersion: "v1", kind: "DNSEndpoint", metadata: { namespace, name } };
    const source = { key, since: String(since).padStart(4, "0"), isOwn: false };
    if (records === undefined) this.objects.delete(key);
    else this.objects.set(key, { object, source: { ...source, records } });
    this.#settle([key]);
  }

  own(label: string, namespace: string | undefined): void {
    if (namespace === undefined) this.hosts.delete(`${label}.${zone}`);
    else this.hosts.set(`${label}.${zone}`, namespace);
    this.owners.revision += 1;
    this.#settle([]);
  }

  /** The work that a change causes. */
  cost(change: () => void): Fixture["counts"] {
    Object.assign(this.counts, { screened: 0, planned: 0, events: 0 });
    change();
    return { ...this.counts };
  }

  served(label: string): readonly string[] {
    return this.challenges.setsOf(nameOf(label), this.index)[0]?.data ?? [];
  }

  #settle(touched: readonly string[]): void {
    let keys = [...touched, ...this.challenges.takeStaleKeys()];
    do {
      const changed = keys.flatMap((key) => {
        this.counts.screened += 1;
        const { source, commit } = finish(this.challenges.prepare(key, this.objects.get(key), this.index));
        commit();
        return [...(source === undefined ? this.index.remove(key) : this.index.set(source))];
      });
      this.challenges.update(this.index, new Set(changed));
      keys = [...this.challenges.takeStaleKeys()];
    } while (keys.length > 0);
  }
}

/** A fixture with 20 DNSEndpoints of 200 values, of which the first five are within the limit. */
function overLimit(): Fixture {
  const fixture = new Fixture();
  for (let at = 0; at < 20; at += 1) fixture.put(`tenant/x${at}`, at, hundredNames(at));
  return fixture;
}

function hundredNames(object: number): readonly DnsEndpointRecord[] {
  return Array.from({ length: 100 }, (_, at) => txt(`h${at}-${object}`, 2));
}

test("a DNSEndpoint beyond the limit costs one event, and no other is screened or planned again", () => {
  const fixture = overLimit();
  const added = fixture.cost(() => fixture.put("tenant/new", 20, hundredNames(20)));
  assert.deepEqual(added, { screened: 1, planned: 0, events: 1 });
  const deleted = fixture.cost(() => fixture.put("tenant/x10", 10, undefined));
  assert.deepEqual(deleted, { screened: 1, planned: 0, events: 0 });
});

test("a DNSEndpoint whose values are refused for another's host is not planned", () => {
  const fixture = new Fixture();
  fixture.own("app", "owner");
  const cost = fixture.cost(() => fixture.put("tenant/x", 1, [txt("app", 10)]));
  assert.deepEqual(cost, { screened: 1, planned: 0, events: 1 });
});

test("a new owner screens only the DNSEndpoints within the limit, and the others when they move up", () => {
  const fixture = overLimit();
  assert.deepEqual(
    fixture.cost(() => fixture.own("h0-5", "owner")),
    { screened: 5, planned: 1, events: 0 },
  );
  fixture.put("tenant/x0", 0, undefined);
  assert.deepEqual(
    ["h0-5", "h1-5", "h0-6", "h1-6"].map((label) => fixture.served(label).length),
    [0, 2, 2, 0],
  );
});

test("after any changes, the answers and refusals are those of planning all values from scratch", () => {
  const { random } = new Simulation({ seed: 1 }).node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const below = (limit: number): number => Math.floor(random.float() * limit);
  const fixture = new Fixture();
  const aliases = new Set<string>();
  for (let step = 0; step < 120; step += 1) {
    const [kind, label, key] = [below(8), `h${below(90)}`, `${below(5) === 0 ? "a" : "b"}/x${below(8)}`];
    if (kind === 0) fixture.own(label, [undefined, "a", "b"][below(3)]);
    else if (kind === 1) fixture.put(key, 0, undefined);
    else if (kind === 2) {
      if (!aliases.delete(nameOf(`x.${label}`))) aliases.add(nameOf(`x.${label}`));
      const records = [...aliases].map((dnsName) => ({
        dnsName,
        recordType: "CNAME",
        targets: ["x.example"],
      }));
      fixture.put("c/aliases", 0, records);
    } else {
      const labels = new Set(Array.from({ length: 40 }, () => `${below(2) === 0 ? "x." : ""}h${below(90)}`));
      const records = [...labels].map((each) => txt(each, 1 + below(18)));
      fixture.put(key, below(3), records);
    }
    if (step % 4 !== 0) continue;

    const sources = [...fixture.objects.values()].map(({ source }) => source);
    const challenges = sources
      .sort((a, b) => (`${a.since} ${a.key}` < `${b.since} ${b.key}` ? -1 : 1))
      .flatMap(({ key: [namespace = ""], records }) =>
        records.flatMap(({ dnsName: name = "", recordType, targets }): Challenge[] =>
          recordType === "TXT"
            ? (targets ?? []).map((text) => ({
                name,
                namespace,
                geoTag: "eu",
                isTrusted: false,
                data: `"${text}"`,
              }))
            : [],
        ),
      );
    const { answers, refusals } = planChallenges({
      zone,
      geoTag: "eu",
      owners: fixture.owners,
      challenges,
      redirection: (name) => (aliases.has(name) ? `the CNAME record at ${name}` : undefined),
    });
    const served = [...fixture.challenges.names()].map(
      (name) => [name, fixture.challenges.setsOf(name, fixture.index)[0]?.data] as const,
    );
    assert.deepEqual(new Map(served), answers, `step ${step}`);
    assert.deepEqual(
      fixture.challenges.explained.map(({ refusal }) => refusal),
      challenges.map((challenge) => refusals.get(challenge)),
    );
  }
});

for (const [shape, labels, addressCount, servedCount] of [
  ["an ordinary wildcard", "a.", 4, 1_000],
  ["a wildcard 100 labels up", "a.".repeat(99), 1, 0],
  ["a wildcard with 4,000 addresses", "", 4_000, 10],
] as const)
  test(`${servedCount} of a namespace's 1,000 challenges fit below ${shape}`, () => {
    const fixture = new Fixture();
    const targets = Array.from({ length: addressCount }, (_, at) => `10.0.${at >> 8}.${at & 255}`);
    fixture.put("tenant/wildcard", 0, [{ dnsName: `*.${zone}`, recordType: "A", targets }]);
    fixture.put(
      "tenant/x",
      1,
      Array.from({ length: 1_000 }, (_, at) => txt(`${labels}h${at}`, 1)),
    );
    fixture.put("other/x", 2, [txt("other", 1)]);
    const refusals = fixture.challenges.explained.flatMap(({ refusal }) => refusal ?? []);
    assert.equal(refusals.length, 1_000 - servedCount);
    for (const refusal of refusals) assert.match(refusal, /wildcard above it .* 4 MiB per namespace; delete/);
    assert.equal(fixture.served("other").length, 1);
  });

test("wildcard copies and redirections follow changes at any depth", () => {
  const { random } = new Simulation({ seed: 1 }).node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const below = (limit: number): number => Math.floor(random.float() * limit);
  const nameAt = (depth: number): string => `${"a.".repeat(depth)}${zone}`;
  for (const depth of [3, 14]) {
    const fixture = new Fixture();
    const label = `${"a.".repeat(depth - 1)}a`;
    fixture.put("tenant/x", 0, [txt(label, 1)]);
    const placed = new Map<string, { at: number; prefix: string }>();
    for (let step = 0; step < 300; step += 1) {
      const [key, prefix] = [`tenant/r${below(2)}`, ["*.", "*.", "b.", ""][below(4)]!];
      const at = prefix === "" ? 1 + below(depth) : below(depth + 1);
      placed.set(key, { at, prefix });
      fixture.put(key, 0, [
        { dnsName: prefix + nameAt(at), recordType: prefix === "" ? "NS" : "A", targets: ["10.0.0.1"] },
      ]);
      const all = [...placed.values()];
      const encloser = Math.max(...all.map((each) => each.at));
      const copies = all.some((each) => each.at === encloser && each.prefix === "*.")
        ? 2 * (depth - encloser)
        : 0;
      const isHidden = all.some((each) => each.prefix === "");
      assert.equal([...fixture.challenges.names()].length, isHidden ? 0 : 1 + copies, `step ${step}`);
    }
  }
});

test("repeated wildcard entries are checked once", (t) => {
  const fixture = new Fixture();
  const { mock } = t.mock.method(fixture.owners, "below");
  fixture.put(
    "tenant/x",
    0,
    Array.from({ length: 100 }, () => ({ ...txt("", 1), dnsName: `*.${zone}` })),
  );
  assert.equal(mock.callCount(), 1);
});

test("a DNSEndpoint is screened again if an owner changed while it was prepared", () => {
  const fixture = new Fixture();
  const { challenges, index } = fixture;
  const source = { key: "tenant/x", since: "", isOwn: false, records: [txt("app", 1)] };
  const object = { apiVersion: "v1", kind: "DNSEndpoint", metadata: {} };
  const { commit } = finish(challenges.prepare(source.key, { source, object }, index));
  fixture.own("app", "owner");
  commit();
  challenges.update(index, new Set());
  assert.deepEqual([fixture.served("app"), challenges.takeStaleKeys()], [[], [source.key]]);
});

test("the values beyond 20,000 in a DNSEndpoint are one refusal", () => {
  const fixture = new Fixture();
  fixture.put("tenant/x", 0, [txt("a", 30_000)]);
  const { explained } = fixture.challenges;
  assert.deepEqual([fixture.served("a").length, explained.length], [16, 20_001]);
  assert.match(explained.at(-1)!.refusal!, /has over 20,000 challenge values/);
});
