import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { exposedAddress } from "./harness/application.ts";
import { boundCommand } from "../test/support/bound-command.ts";
import {
  balancedZone,
  DelegatedFleet,
  fleetTags,
  secondZone,
  nameServerOf,
} from "./harness/delegated-fleet.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { LoggedProcess } from "../test/support/logged-process.ts";
import { enterNamespace } from "./harness/namespace.ts";
import { peerAbsence, peerProgram } from "../test/support/peer-programs.ts";
import { withCommands } from "./harness/with-commands.ts";

// One external-dns per cluster, built from its upstream packages, publishes the delegation DNSEndpoints to BIND.

const app = { name: "external", strategy: "{ type: roundRobin, dnsTtlSeconds: 1 }" };
const tags = ["eu", "us"];
/** The IPv6 address that makes `us` dual-stack. The test never sends to it. */
const usIpv6 = "2001:db8::53";
const everywhere = tags.map((tag) => exposedAddress[tag]!);

interface Endpoint {
  readonly dnsName: string;
  readonly recordType: string;
  readonly recordTTL: number;
  readonly targets: readonly string[];
}
interface DnsEndpointObject {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly endpoints: readonly Endpoint[] };
  readonly status?: { readonly observedGeneration?: number };
}
interface ZoneObject {
  readonly metadata: { readonly finalizers?: readonly string[] };
  readonly spec: { readonly doFinalize?: boolean; readonly dnsZoneNegTTL: number };
  readonly status?: { readonly dnsServers?: readonly { readonly name: string }[] };
}

if (await enterNamespace()) {
  const absence = await peerAbsence("external-dns");
  if (absence === undefined)
    await withCommands(["named", "tsig-keygen", "dig", "kubectl", "openssl"], {
      subject: "delegations by external-dns",
      define,
    });
  else test("delegations by external-dns", (t) => t.skip(absence));
}

function define(): void {
  let fleet: DelegatedFleet;
  let program: string;
  const publishers = new Map<string, LoggedProcess>();

  const publish = (tag: string): void => {
    const secret = /secret "([^"]+)"/.exec(fleet.parent.keyText(`${tag}-key`))![1]!;
    const args = [
      `--kubeconfig=${fleet.cluster(tag).kubeconfig}`,
      `--rfc2136-host=${fleet.parent.address}`,
      `--rfc2136-zone=${fleet.parent.zone}`,
      `--rfc2136-tsig-keyname=${tag}-key`,
      `--rfc2136-tsig-secret=${secret}`,
      `--txt-prefix=k8gb-${tag}-`,
      `--txt-owner-id=k8gb-${tag}`,
      "--interval=500ms",
    ];
    const log = path.join(fleet.folder, `external-dns-${tag}.log`);
    publishers.set(tag, LoggedProcess.start(boundCommand([program, ...args]), log));
  };
  const endpointsOf = async (tag: string, zone: string): Promise<readonly string[]> => {
    const { spec } = await fleet
      .cluster(tag)
      .get<DnsEndpointObject>("-n", "k8gb", `dnsendpoint/k8gb-ns-extdns-${zone.replaceAll(".", "-")}`);
    return spec.endpoints.map(
      ({ dnsName, recordType, recordTTL, targets }) =>
        `${dnsName} ${recordTTL} ${recordType} ${targets.join(" ")}`,
    );
  };
  const nsLine = (zone: string, names: readonly string[]): string =>
    `${zone} 2 NS ${names.map((name) => nameServerOf(name, zone)).join(" ")}`;
  const endpointLines = (tag: string, zone: string, names: readonly string[]): readonly string[] => [
    nsLine(zone, names),
    `${nameServerOf(tag, zone)} 2 A ${fleet.cluster(tag).address}`,
    ...(tag === "us" ? [`${nameServerOf(tag, zone)} 2 AAAA ${usIpv6}`] : []),
  ];
  const glue = async (tag: string, zone: string): Promise<readonly string[]> =>
    (await fleet.parent.dig(nameServerOf(tag, zone), "A")).addresses;
  const ownersOf = async (zone: string): Promise<readonly string[]> => {
    const answers = await Promise.all(tags.map((tag) => fleet.parent.dig(`k8gb-${tag}-ns-${zone}`, "TXT")));
    return answers.flatMap(({ answer }) => answer.map((line) => /owner=([^,"]+)/.exec(line)?.[1] ?? line));
  };
  const endpointIs = (tag: string, zone: string, lines: readonly string[]): Promise<void> =>
    eventually(`the DNSEndpoint of ${zone} at ${tag} is right`, async () =>
      assert.deepEqual(await endpointsOf(tag, zone), lines),
    );
  const isGone = (tag: string, zone: string): Promise<void> =>
    eventually(`the DNSEndpoint of ${zone} at ${tag} is gone`, async () => {
      const name = `dnsendpoint/k8gb-ns-extdns-${zone.replaceAll(".", "-")}`;
      const { code, stdout } = await fleet.cluster(tag).tryKubectl(["-n", "k8gb", "get", name]);
      assert.notEqual(code, 0, stdout);
    });

  before(async () => {
    program = await peerProgram("external-dns");
    fleet = await DelegatedFleet.start({
      grants: Object.fromEntries(fleetTags.map((tag) => [`${tag}-key`, ["zonesub ANY"]])),
      settings: [`allow-transfer { ${tags.map((tag) => `key "${tag}-key";`).join(" ")} };`],
    });
    for (const tag of tags) {
      const addresses = tag === "us" ? { MERIDIAN_DNS_ADDRESSES: `10.53.0.2,${usIpv6}` } : {};
      await fleet.join(tag, { settings: { EXTDNS_ENABLED: "true", ...addresses } });
      publish(tag);
    }
  });
  after(async () => {
    for (const publisher of publishers.values()) await publisher[Symbol.asyncDispose]();
    await fleet[Symbol.asyncDispose]();
  });

  test("zone-delegation-lifecycle 1/5: both clusters publish the same NS set and their own glue, and BIND serves them", async () => {
    await fleet.delegates(tags);
    for (const tag of tags) {
      await endpointIs(tag, balancedZone, endpointLines(tag, balancedZone, tags));
      await eventually(`${tag} has its glue`, async () =>
        assert.deepEqual(await glue(tag, balancedZone), [fleet.cluster(tag).address]),
      );
      const zone = await fleet.cluster(tag).get<ZoneObject>("zonedelegation/cloud-example-com");
      assert.deepEqual(zone.metadata.finalizers, ["k8gb.io/finalizer"]);
      assert.notEqual(zone.spec.doFinalize, true);
      assert.deepEqual(
        [...new Set(zone.status?.dnsServers?.map(({ name }) => name))],
        tags.map((other) => nameServerOf(other)),
      );
    }
    assert.deepEqual((await fleet.parent.dig(nameServerOf("us"), "AAAA")).addresses, [usIpv6]);
    const owners = await ownersOf(balancedZone);
    assert.equal(owners.length, 1, `external-dns has one owner of a name: ${owners.join(", ")}`);
  });

  test("external-dns observes every DNSEndpoint, and the clusters find each other through its records", async () => {
    for (const tag of tags)
      await eventually(`external-dns at ${tag} has seen the DNSEndpoint`, async () => {
        const { metadata, status } = await fleet
          .cluster(tag)
          .get<DnsEndpointObject>("-n", "k8gb", "dnsendpoint/k8gb-ns-extdns-cloud-example-com");
        assert.equal(status?.observedGeneration, metadata.generation);
      });
    await fleet.deploy(app);
    await fleet.answers(app, everywhere);
  });

  test("in the steady state, neither the operator nor external-dns writes", async () => {
    const state = async (): Promise<string> => {
      const versions = await Promise.all(
        tags.map((tag) =>
          fleet
            .cluster(tag)
            .kubectl([
              "-n",
              "k8gb",
              "get",
              "dnsendpoints",
              "-o",
              "jsonpath={.items[*].metadata.resourceVersion}",
            ]),
        ),
      );
      return [await fleet.parent.serial(), ...versions].join(" ");
    };
    const before = await eventually("all is at rest", async () => {
      const first = await state();
      await throughout("at rest", async () => assert.equal(await state(), first), { forMs: 1_500 });
      return first;
    });
    await throughout("nobody writes", async () => assert.equal(await state(), before), { forMs: 4_000 });
  });

  test("a parent outage removes no cluster from the NS set", async () => {
    await fleet.parent.kill();
    await throughout(
      "the DNSEndpoints stay",
      async () => {
        for (const tag of tags)
          assert.deepEqual(await endpointsOf(tag, balancedZone), endpointLines(tag, balancedZone, tags));
      },
      { forMs: 5_000 },
    );
    await fleet.parent.restart();
    await fleet.delegates(tags);
  });

  test("zone-delegation-lifecycle 2/5 and 3/5: a zone is added to one cluster, then to the other", async () => {
    await fleet.serveSecondZone({ doFinalize: true }, ["eu"]);
    await fleet.delegates(["eu"], secondZone);
    await endpointIs("eu", secondZone, endpointLines("eu", secondZone, ["eu"]));
    const { code } = await fleet.cluster("us").tryKubectl(["get", "zonedelegation/cloud2-example-com"]);
    assert.notEqual(code, 0, "the ZoneDelegation is not created in us");
    await fleet.serveSecondZone({ doFinalize: true }, ["us"]);
    await fleet.delegates(tags, secondZone);
    for (const tag of tags) await endpointIs(tag, secondZone, endpointLines(tag, secondZone, tags));
    assert.deepEqual(await ownersOf(secondZone), ["k8gb-eu"]);
  });

  test("zone-delegation-lifecycle 4/5: a cluster leaves without waiting for the other", async () => {
    await fleet.cluster("us").kubectl(["delete", "zonedelegation/cloud2-example-com", "--timeout=60s"]);
    await fleet.delegates(["eu"], secondZone);
    await eventually("the address of us is gone", async () =>
      assert.deepEqual(await glue("us", secondZone), []),
    );
    await endpointIs("eu", secondZone, endpointLines("eu", secondZone, ["eu"]));
  });

  test("a cluster stays delegated when the one whose external-dns owns the NS set leaves", async () => {
    await fleet.serveSecondZone({ doFinalize: true }, ["us"]);
    await fleet.delegates(tags, secondZone);
    assert.deepEqual(await ownersOf(secondZone), ["k8gb-eu"]);
    let isOver = false;
    const watching = (async () => {
      while (!isOver) {
        const found = await fleet.parent.delegation(secondZone);
        assert.ok(found.includes(nameServerOf("us", secondZone)), `us is delegated to: ${found.join(", ")}`);
      }
    })();
    watching.catch(() => {}); // awaited below
    await fleet.cluster("eu").kubectl(["delete", "zonedelegation/cloud2-example-com", "--timeout=60s"]);
    await fleet.delegates(["us"], secondZone);
    isOver = true;
    await watching;
    assert.deepEqual(await glue("eu", secondZone), []);
    assert.deepEqual(await glue("us", secondZone), [fleet.cluster("us").address]);
  });

  test("zone-delegation-lifecycle 5/5: the last cluster to leave removes all of the zone's records", async () => {
    await fleet.cluster("us").kubectl(["delete", "zonedelegation/cloud2-example-com", "--timeout=60s"]);
    for (const tag of tags) await isGone(tag, secondZone);
    await eventually("the parent knows nothing of the zone", async () => {
      assert.equal((await fleet.parent.dig(secondZone, "NS")).status, "NXDOMAIN");
      for (const tag of tags)
        assert.equal((await fleet.parent.dig(nameServerOf(tag, secondZone), "A")).status, "NXDOMAIN");
      assert.deepEqual(await ownersOf(secondZone), []);
    });
    await fleet.delegatesNow(tags);
  });

  test("a cluster that uses RFC 2136 joins clusters that use external-dns, and all stop writing", async () => {
    await fleet.join("za", {
      settings: {
        MERIDIAN_RFC2136_SERVERS: fleet.parent.address,
        MERIDIAN_RFC2136_KEY_FILE: fleet.parent.keyFile("za-key"),
      },
    });
    await fleet.delegates(fleetTags);
    for (const tag of tags) await endpointIs(tag, balancedZone, endpointLines(tag, balancedZone, fleetTags));
    const serial = await eventually("nobody writes any more", async () => {
      const first = await fleet.parent.serial();
      const same = async (): Promise<void> => assert.equal(await fleet.parent.serial(), first);
      await throughout("the serial stays", same, { forMs: 1_500 });
      return first;
    });
    await throughout(
      "no cluster rewrites another's records",
      async () => assert.equal(await fleet.parent.serial(), serial),
      { forMs: 4_000 },
    );
  });

  test("either of two clusters with different providers can leave a zone first", async () => {
    const leave = (tag: string): Promise<string> =>
      fleet.cluster(tag).kubectl(["delete", "zonedelegation/cloud2-example-com", "--timeout=60s"]);
    // external-dns does not add to a record set that it did not create.
    await fleet.serveSecondZone({ doFinalize: true }, ["eu"]);
    await fleet.delegates(["eu"], secondZone);
    await fleet.serveSecondZone({ doFinalize: true }, ["za"]);
    await fleet.delegates(["eu", "za"], secondZone);
    await leave("za");
    await fleet.delegates(["eu"], secondZone);
    await fleet.serveSecondZone({ doFinalize: true }, ["za"]);
    await fleet.delegates(["eu", "za"], secondZone);
    await leave("eu");
    await fleet.delegates(["za"], secondZone);
    await leave("za");
    await isGone("eu", secondZone);
    await eventually("the parent knows nothing of the zone", async () =>
      assert.equal((await fleet.parent.dig(secondZone, "NS")).status, "NXDOMAIN"),
    );
  });
}
