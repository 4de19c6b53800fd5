import assert from "node:assert/strict";
import { test } from "node:test";
import { formatEndpoint, NetworkError, type Endpoint, type Network } from "@meridian/runtime";
import { chooseLayout, type LayoutRequest } from "./choose-layout.ts";

/** A network that fails to bind the endpoints whose `address:port/transport` matches a rule. */
function networkWith(rules: readonly (readonly [RegExp, NetworkError["code"]])[]): Network {
  const held = new Set<string>();
  const open = async (at: Endpoint, transport: string): Promise<AsyncDisposable & { local: Endpoint }> => {
    const place = `${formatEndpoint(at)}/${transport}`;
    const code = held.has(place) ? "AddressInUse" : rules.find(([pattern]) => pattern.test(place))?.[1];
    if (code !== undefined) throw new NetworkError(code, place);
    held.add(place);
    return { local: at, [Symbol.asyncDispose]: async () => void held.delete(place) };
  };
  const network: Pick<Network, "bindUdp" | "listenTcp"> = {
    bindUdp: async (at) => ({ ...(await open(at, "udp")), send() {} }),
    listenTcp: (at) => open(at, "tcp"),
  };
  return network as Network;
}

const plain: LayoutRequest = { clusterCount: 3, singleAddress: false };

const choices = [
  { name: "the first network", rules: [], request: plain, expect: "127.0.10.53:5300" },
  {
    name: "the next network if a DNS port is in use",
    rules: [[/^127\.0\.10\.3:5300\/udp/, "AddressInUse"]],
    request: plain,
    expect: "127.0.11.53:5300",
  },
  {
    name: "the previous network",
    rules: [],
    request: { ...plain, previous: { kind: "own-addresses", network: 42 } },
    expect: "127.0.42.53:5300",
  },
  {
    name: "another network, with a warning, if the previous one is in use",
    rules: [[/^127\.0\.42\.1:6443/, "AddressInUse"]],
    request: { ...plain, previous: { kind: "own-addresses", network: 42 } },
    expect: "127.0.10.53:5300",
    note: /127\.0\.42\.1:6443\/tcp is in use/,
  },
  {
    name: "a single address, with a warning, if the system has no others",
    rules: [[/^127\.0\.(?!0)/, "AddressNotAvailable"]],
    request: plain,
    expect: "127.0.0.1:5300",
    note: /address 127\.0\.10\.254 is not available/,
  },
  {
    name: "a single address on request",
    rules: [],
    request: { ...plain, singleAddress: true },
    expect: "127.0.0.1:5300",
  },
  {
    name: "other ports on a single address if the default ones are in use",
    rules: [[/^127\.0\.0\.1:5300/, "AddressInUse"]],
    request: { ...plain, singleAddress: true },
    expect: "127.0.0.1:5330",
  },
] as const;

for (const { name, rules, request, expect, ...more } of choices) {
  test(`chooses ${name}`, async () => {
    const chosen = await chooseLayout(networkWith(rules), request);
    assert.equal(formatEndpoint(chosen.layout.parent.dns), expect);
    if ("note" in more) assert.match(chosen.notes.join("; "), more.note);
    else assert.deepEqual(chosen.notes, []);
  });
}

test("two fleets that choose concurrently get different networks", async () => {
  const network = networkWith([]);
  const [one, other] = await Promise.all([chooseLayout(network, plain), chooseLayout(network, plain)]);
  assert.notDeepEqual(one.layout.addressing, other.layout.addressing);
});

const refusals = [
  {
    name: "a port that is in use on all addresses",
    rules: [[/:5399\/udp/, "AddressInUse"]],
    request: { ...plain, dnsPort: 5399 },
    code: "PortTaken",
    says: /127\.0\.10\.53:5399\/udp is in use.*ss -lnup 'sport = :5399'.*--port/,
  },
  {
    name: "a port below 1024 without being root",
    rules: [[/:53\//, "PermissionDenied"]],
    request: { ...plain, dnsPort: 53 },
    code: "PermissionDenied",
    says: /no permission to listen on 127\.0\.10\.53:53\/udp.*--port 5300/,
  },
] as const;

for (const { name, rules, request, code, says } of refusals) {
  test(`${name} is reported with a remedy`, async () => {
    await assert.rejects(chooseLayout(networkWith(rules), request), (error: Error & { code?: string }) => {
      assert.equal(error.code, code);
      assert.match(error.message, says);
      return true;
    });
  });
}

test("the error names the port that is in use everywhere, not another fleet's claim", async () => {
  const network = networkWith([
    [/^127\.0\.10\.254:6443\/tcp/, "AddressInUse"],
    [/:5300\/udp/, "AddressInUse"],
  ]);
  await assert.rejects(chooseLayout(network, plain), /127\.0\.11\.53:5300\/udp is in use/);
});
