import assert from "node:assert/strict";
import { test } from "node:test";
import type { LoadBalancerIngress } from "@meridian/kube";
import type { Gslb } from "../../resources/gslb.ts";
import { exposedAddresses, type ExposedSources, type AddressLookupState } from "./exposed-addresses.ts";
import type { ObjectAddresses } from "../kinds/reference-kind.ts";

const hostnames = "k8gb.io/exposed-hostnames";
const addresses = "k8gb.io/exposed-ip-addresses";

const names: Readonly<Record<string, AddressLookupState>> = {
  "one.test": { state: "known", targets: { A: ["198.51.100.1"], AAAA: ["2001:db8::1"] } },
  "two.test": { state: "known", targets: { A: ["198.51.100.2"], AAAA: [] } },
  "empty.test": { state: "known", targets: { A: [], AAAA: [] } },
  "slow.test": { state: "pending" },
  "app.test": { state: "known", targets: { A: ["203.0.113.9"], AAAA: [] } },
  "dead.test": { state: "failed", verdict: "no reply in 2000 ms" },
};

interface Case {
  readonly name: string;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly sources?: Partial<Pick<ExposedSources, "override">> & {
    readonly addresses?: readonly LoadBalancerIngress[];
  };
  /** Addresses of both families, the start of the problem message, or `unknown`. */
  /** The addresses that are used despite a problem. */
  readonly remaining?: readonly string[];
  readonly expect: readonly string[] | RegExp | "unknown";
}

const cases: readonly Case[] = [
  { name: "having no addresses is not an error", expect: [] },
  {
    name: "the object's addresses",
    sources: { addresses: [{ ip: "192.0.2.1" }, { ip: "192.0.2.2" }] },
    expect: ["192.0.2.1", "192.0.2.2"],
  },
  {
    name: "both families of the object, without duplicates",
    sources: { addresses: [{ ip: "192.0.2.1" }, { ip: "2001:db8::9" }, { ip: "192.0.2.1" }] },
    expect: ["192.0.2.1", "2001:db8::9"],
  },
  {
    name: "the object's host name",
    sources: { addresses: [{ hostname: "one.test" }] },
    expect: ["198.51.100.1", "2001:db8::1"],
  },
  {
    name: "an address in the hostname field",
    sources: { addresses: [{ hostname: "192.0.2.1" }] },
    expect: ["192.0.2.1"],
  },
  {
    name: "an entry with both an address and a host name",
    sources: {
      addresses: [
        { ip: "192.0.2.1", hostname: "one.test" },
        { ip: "", hostname: "two.test" },
      ],
    },
    expect: ["192.0.2.1", "198.51.100.1", "198.51.100.2", "2001:db8::1"],
  },
  {
    name: "an object's host name that has no addresses",
    sources: { addresses: [{ hostname: "empty.test" }] },
    expect: [],
  },
  {
    name: "an object's name that is not looked up yet",
    sources: { addresses: [{ hostname: "slow.test" }] },
    expect: "unknown",
  },
  {
    name: "an object's name that cannot be resolved",
    sources: { addresses: [{ hostname: "dead.test" }] },
    expect: /dead.test .* cannot be resolved: no reply/,
  },
  {
    name: "the configuration overrides the object",
    sources: { addresses: [{ ip: "192.0.2.1" }], override: ["203.0.113.1"] },
    expect: ["203.0.113.1"],
  },
  {
    name: "the addresses annotation overrides the configuration",
    annotations: { [addresses]: "10.0.0.1" },
    sources: { override: ["203.0.113.1"] },
    expect: ["10.0.0.1"],
  },
  {
    name: "two addresses in the annotation, spaces around",
    annotations: { [addresses]: "10.0.0.1, 10.0.0.2" },
    expect: ["10.0.0.1", "10.0.0.2"],
  },
  {
    name: "the hostnames annotation overrides the addresses annotation",
    annotations: { [hostnames]: "one.test", [addresses]: "10.0.0.1" },
    expect: ["198.51.100.1", "2001:db8::1"],
  },
  {
    name: "two host names, order kept",
    annotations: { [hostnames]: "two.test, one.test" },
    expect: ["198.51.100.2", "198.51.100.1", "2001:db8::1"],
  },
  {
    name: "an empty addresses annotation",
    annotations: { [addresses]: "" },
    expect: /is "", and "" is not an IP address/,
  },
  {
    name: "a name in the addresses annotation",
    annotations: { [addresses]: "192.169.0.test" },
    expect: /"192.169.0.test" is not an IP address/,
  },
  {
    name: "an invalid first address",
    annotations: { [addresses]: "256.256.256.256,10.0.0.1" },
    expect: /"256.256.256.256" is not an IP address/,
  },
  { name: "a trailing comma", annotations: { [addresses]: "10.0.0.1," }, expect: ["10.0.0.1"] },
  { name: "a blank host names annotation", annotations: { [hostnames]: " " }, expect: /is empty/ },
  {
    name: "the hostnames annotation wins even if its lookup fails",
    annotations: { [hostnames]: "dead.test", [addresses]: "10.0.0.1" },
    expect: /dead.test .* cannot be resolved: no reply/,
  },
  {
    name: "an invalid host name in the annotation",
    annotations: { [hostnames]: "one..test" },
    expect: /one\.\.test .* is not a valid host name: the name has an empty label/,
  },
  {
    name: "a host name without address",
    annotations: { [hostnames]: "one.test,empty.test" },
    expect: /empty.test .* has no A or AAAA records/,
    remaining: ["198.51.100.1", "2001:db8::1"],
  },
  {
    name: "an address in the host names annotation",
    annotations: { [hostnames]: "192.0.2.1" },
    expect: /192\.0\.2\.1 .* is an IP address, not a host name; move it to annotation k8gb\.io\/exposed-ip/,
  },
  {
    name: "a balanced host name is rejected, because it would keep dead clusters' addresses alive",
    annotations: { [hostnames]: "one.test,app.test" },
    expect: /app\.test .* is itself a Gslb host .*; use the host name of this cluster's load balancer/,
    remaining: ["198.51.100.1", "2001:db8::1"],
  },
  {
    name: "the object's host name is itself balanced",
    sources: { addresses: [{ hostname: "app.test" }] },
    expect: /app\.test \(the referenced object\) is itself a Gslb host/,
  },
  {
    name: "the object has an address and a host name that is itself balanced",
    sources: { addresses: [{ ip: "192.0.2.1", hostname: "app.test" }] },
    expect: ["192.0.2.1"],
  },
];

for (const { name, annotations = {}, sources = {}, expect, remaining } of cases) {
  test(`exposed: ${name}`, () => {
    const gslb: Gslb = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "g", annotations } };
    const lookUp = (host: string): AddressLookupState => names[host] ?? { state: "pending" };
    const isBalanced = (host: string): boolean => host === "app.test";
    const { addresses: entries = [], override = [] } = sources;
    // The object is not read if a source with higher precedence gives the addresses.
    const isStated = override.length > 0 || Object.keys(annotations).length > 0;
    const objectAddresses = (): ObjectAddresses => {
      assert.ok(!isStated, "the object was asked");
      return { entries, isUnknown: false, problems: [] };
    };
    const { targets, problem } = exposedAddresses(gslb, { objectAddresses, override, lookUp, isBalanced });
    if (expect instanceof RegExp) {
      assert.match(problem ?? "", expect);
      assert.deepEqual(targets && [...targets.A, ...targets.AAAA], remaining);
    } else {
      assert.equal(problem, undefined);
      assert.deepEqual(targets === undefined ? "unknown" : [...targets.A, ...targets.AAAA], expect);
    }
  });
}

test("exposed: a family that is unknown for one host name is unknown overall, for the annotation and for the object", () => {
  const gslb: Gslb = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "g" } };
  const four: AddressLookupState = {
    state: "known",
    targets: { A: ["198.51.100.2"], AAAA: [] },
    unknownFamily: "AAAA",
  };
  const sources: ExposedSources = {
    objectAddresses: () => ({
      entries: [{ hostname: "four.test" }, { hostname: "one.test" }],
      isUnknown: false,
      problems: [],
    }),
    override: [],
    lookUp: (name) => (name === "four.test" ? four : names[name]!),
    isBalanced: () => false,
  };
  const expected = {
    targets: { A: ["198.51.100.2", "198.51.100.1"], AAAA: ["2001:db8::1"] },
    unknownFamily: "AAAA",
    hostnames: new Map([
      ["198.51.100.2", "four.test"],
      ["198.51.100.1", "one.test"],
      ["2001:db8::1", "one.test"],
    ]),
  };
  const annotations = { [hostnames]: "four.test,one.test" };
  for (const metadata of [gslb.metadata, { ...gslb.metadata, annotations }]) {
    const { source: _source, ...found } = exposedAddresses({ ...gslb, metadata }, sources);
    assert.deepEqual(found, expected);
  }
});

for (const address of ["0.0.0.0", "224.0.0.1", "239.1.1.1", "255.255.255.255", "::", "0::0", "FF02::1"])
  test(`exposed: ${address} is dropped and reported, for the annotation and for the object`, () => {
    const given = [address, "223.0.0.1", "ff::1"];
    const sources: ExposedSources = {
      objectAddresses: () => ({ entries: given.map((ip) => ({ ip })), isUnknown: false, problems: [] }),
      override: [],
      lookUp: () => ({ state: "pending" }),
      isBalanced: () => false,
    };
    for (const annotations of [{}, { [addresses]: given.join() }]) {
      const gslb: Gslb = {
        apiVersion: "k8gb.io/v1beta1",
        kind: "Gslb",
        metadata: { name: "g", annotations },
      };
      const { targets, problem = "" } = exposedAddresses(gslb, sources);
      assert.deepEqual(targets, { A: ["223.0.0.1"], AAAA: ["ff::1"] });
      assert.match(problem, /which clients cannot connect to/);
    }
  });

test("only the first 100 host names are resolved", () => {
  const annotations = { [hostnames]: Array.from({ length: 500 }, (_, index) => `n${index}.test`).join() };
  let lookups = 0;
  const { targets, problem } = exposedAddresses(
    { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { annotations } },
    {
      objectAddresses: () => assert.fail(),
      override: [],
      isBalanced: () => false,
      lookUp: () => (lookups++, names["two.test"]!),
    },
  );
  assert.deepEqual([lookups, targets?.A], [100, ["198.51.100.2"]]);
  assert.match(problem!, /exposed-hostnames has 500 host names, and only the first 100 are resolved/);
});

test("only the first 5,000 addresses are used", () => {
  const ips = Array.from({ length: 6000 }, (_, index) => `10.0.${index >> 8}.${index & 255}`);
  for (const annotations of [{}, { [addresses]: ips.join() }]) {
    const { targets, problem } = exposedAddresses(
      { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { annotations } },
      {
        objectAddresses: () => ({ entries: ips.map((ip) => ({ ip })), isUnknown: false, problems: [] }),
        override: [],
        isBalanced: () => false,
        lookUp: () => assert.fail(),
      },
    );
    assert.deepEqual(targets?.A, ips.slice(0, 5000));
    assert.match(problem!, /has 6000 addresses, and only the first 5000 are used/);
  }
});
