import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { meridianMain } from "../test/support/child-server.ts";
import { run } from "../test/support/command.ts";
import { exposedAddress } from "./harness/application.ts";
import {
  balancedZone,
  DelegatedFleet,
  fleetTags,
  secondZone,
  nameServerOf,
  ownRecordsOnly,
} from "./harness/delegated-fleet.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { enterNamespace } from "./harness/namespace.ts";
import { withCommands } from "./harness/with-commands.ts";

// Each cluster writes its delegation to a parent zone in BIND with its own TSIG key. BIND refuses all zone transfers.

const app = { name: "written", strategy: "{ type: roundRobin, dnsTtlSeconds: 1 }" };
const leaving = { ...app, name: "leaving", host: `leaving.${secondZone}` };
const [eu, us, za] = [exposedAddress["eu"]!, exposedAddress["us"]!, exposedAddress["za"]!];

interface ZoneObject {
  readonly metadata: { readonly deletionTimestamp?: string };
  readonly status?: {
    readonly dnsServers?: readonly { readonly name: string; readonly address: string }[];
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly message: string;
    }[];
  };
}

const zoneObject = "zonedelegation/cloud-example-com";
const secondZoneObject = "zonedelegation/cloud2-example-com";

if (await enterNamespace()) {
  await withCommands(["named", "nsupdate", "tsig-keygen", "dig", "kubectl", "openssl"], {
    subject: "a parent zone in BIND that clusters update",
    define,
  });
}

function define(): void {
  let fleet: DelegatedFleet;
  const settings = { MERIDIAN_RFC2136_SERVERS: "10.53.0.53" };

  const programmed = async (
    name: string,
    status: "True" | "False",
    expectedMessage: RegExp,
  ): Promise<void> => {
    await eventually(`Programmed is ${status} at ${name}`, async () => {
      const zone = await fleet.cluster(name).get<ZoneObject>(zoneObject);
      const found = zone.status?.conditions?.find(({ type }) => type === "Programmed");
      assert.equal(found?.status, status, JSON.stringify(zone.status?.conditions));
      assert.match(found.message, expectedMessage);
    });
  };
  const giveKey = async (name: string, text = fleet.parent.keyText(`${name}-key`)): Promise<void> => {
    const secret = {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "parent-key", namespace: "k8gb", labels: { "meridian/dns-keys": "parent" } },
      stringData: { "update.key": text },
    };
    await fleet.cluster(name).kubectl(["apply", "-f", "-"], JSON.stringify(secret));
  };
  const glueOf = async (name: string, zone = balancedZone): Promise<readonly string[]> =>
    (await fleet.parent.dig(nameServerOf(name, zone), "A")).addresses;
  const joined = async (name: string, more: Readonly<Record<string, string>> = {}): Promise<void> => {
    await fleet.join(name, { settings: { ...settings, ...more } });
    await giveKey(name);
  };

  before(async () => {
    fleet = await DelegatedFleet.start({ grants: ownRecordsOnly, settings: ["allow-transfer { none; };"] });
  });
  after(async () => {
    await fleet[Symbol.asyncDispose]();
  });

  test("a missing key is reported in the condition, and adding it writes the delegation immediately", async () => {
    await fleet.join("eu", { settings });
    await programmed(
      "eu",
      "False",
      /no TSIG key found for parent zone example\.com; add one .* to a Secret labelled/,
    );
    assert.deepEqual(await fleet.parent.delegation(balancedZone), []);
    await giveKey("eu");
    await fleet.delegates(["eu"]);
    await programmed("eu", "True", /RFC 2136/);
    assert.deepEqual(await glueOf("eu"), ["10.53.0.1"]);
  });

  test("a wrong key is reported and changes nothing, and the correct key takes effect immediately", async () => {
    const serial = await fleet.parent.serial();
    const secret = Buffer.from("quite another secret of 32 bytes").toString("base64");
    await giveKey("eu", `key "eu-key" { algorithm hmac-sha256; secret "${secret}"; };`);
    await programmed("eu", "False", /failed to query .*BADSIG/);
    assert.equal(await fleet.parent.serial(), serial);
    await giveKey("eu");
    await programmed("eu", "True", /RFC 2136/);
    assert.equal(await fleet.parent.serial(), serial, "nothing was to be written");
  });

  test("new clusters add their NS, A and AAAA records without touching those of others", async () => {
    await joined("us", { MERIDIAN_DNS_ADDRESSES: "10.53.0.2,2001:db8::53" });
    await fleet.delegates(["eu", "us"]);
    await joined("za");
    await fleet.delegates(["eu", "us", "za"]);
    for (const [index, tag] of ["eu", "us", "za"].entries())
      assert.deepEqual(await glueOf(tag), [`10.53.0.${index + 1}`]);
    assert.deepEqual((await fleet.parent.dig(nameServerOf("us"), "AAAA")).addresses, ["2001:db8::53"]);
    await fleet.deploy(app);
    await fleet.answers(app, [eu, us, za]);
  });

  test("nothing is written in the steady state", async () => {
    await Promise.all(["eu", "us", "za"].map((tag) => programmed(tag, "True", /./)));
    const serial = await fleet.parent.serial();
    await throughout(
      "the parent's serial stays",
      async () => assert.equal(await fleet.parent.serial(), serial),
      { forMs: 4_000 },
    );
  });

  test("a cluster's key cannot change another cluster's glue", async () => {
    const deleted = await fleet.parent.update("eu-key", [`update delete ${nameServerOf("us")} A`]);
    assert.match(deleted.stderr, /REFUSED/);
    assert.deepEqual(await glueOf("us"), ["10.53.0.2"]);
  });

  test("a parent outage removes no cluster from the answers or the delegation", async () => {
    await fleet.parent.kill();
    await programmed("eu", "False", /failed to query .* in parent zone example\.com/);
    const known = async (): Promise<void> => {
      for (const [tag, cluster] of fleet.clusters) {
        assert.deepEqual((await cluster.dig("written.cloud.example.com")).addresses, [eu, us, za].toSorted());
        const { status } = await cluster.get<ZoneObject>(zoneObject);
        assert.equal(status?.dnsServers?.length, 4, `${tag} still knows all, us by both families`);
      }
    };
    await throughout("every cluster keeps all its peers", known, { forMs: 5_000 });
    // Health changes still propagate while the parent is down.
    await fleet.setReady("eu", app.name, false);
    await fleet.answers(app, [us, za]);
    await fleet.setReady("eu", app.name, true);
    await fleet.answers(app, [eu, us, za]);
    await fleet.parent.restart();
    await fleet.delegates(["eu", "us", "za"]);
    await programmed("eu", "True", /./);
  });

  test("a dead cluster's records stay in the parent, and the others keep working", async () => {
    await fleet.cluster("za").kill();
    await fleet.answers(app, [eu, us], ["eu", "us"]);
    await throughout("the delegation stays", () => fleet.delegatesNow(fleetTags), { forMs: 3_000 });
    await fleet.cluster("za").restart();
    await fleet.answers(app, [eu, us, za]);
  });

  test("a drained name server leaves both NS sets and keeps its glue, until it is undrained", async () => {
    const meridian = async (name: string, ...args: readonly string[]): Promise<string> => {
      const { kubeconfig } = fleet.cluster(name);
      const { code, stdout, stderr } = await run(process.execPath, [
        meridianMain,
        ...args,
        "--kubeconfig",
        kubeconfig,
      ]);
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    await meridian("eu", "drain", "eu", "--name-server", "--wait");
    await fleet.delegatesNow(["us", "za"]);
    assert.deepEqual(await glueOf("eu"), ["10.53.0.1"]);
    await eventually("no cluster lists eu", async () => {
      for (const { address } of fleet.clusters.values()) {
        const { stdout } = await run("dig", [`@${address}`, balancedZone, "NS", "+short"]);
        assert.deepEqual(stdout.trim().split("\n").sort(), [
          `${nameServerOf("us")}.`,
          `${nameServerOf("za")}.`,
        ]);
      }
    });
    assert.match(await meridian("eu", "status"), /drain\/eu +all hosts, name server/);
    const checks = ["--server", fleet.parent.address, "--timeout", "1"];
    assert.match(await meridian("eu", "doctor", ...checks), /it is drained, so the parent zone does not/);
    assert.match(await meridian("eu", "history"), /The drain of eu includes its name server/);
    await meridian("eu", "undrain", "eu");
    await fleet.delegates(fleetTags);
    await fleet.answers(app, [eu, us, za]);
  });

  test("a cluster that leaves a zone answers until its delegation is removed, and waits for no peer", async () => {
    await fleet.serveSecondZone({ doFinalize: true });
    await fleet.delegates(fleetTags, secondZone);
    await fleet.deploy(leaving);
    await fleet.answers(leaving, [eu, us, za]);
    const cluster = fleet.cluster("za");
    let isOver = false;
    const answering = (async () => {
      while (!isOver) {
        const isSentHere = (await fleet.parent.delegation(secondZone)).includes(
          nameServerOf("za", secondZone),
        );
        const { status } = await cluster.dig(leaving.host);
        if (isSentHere) assert.equal(status, "NOERROR");
      }
    })();
    answering.catch(() => {}); // awaited below
    await cluster.kubectl(["delete", secondZoneObject, "--timeout=60s"]);
    isOver = true;
    await answering;
    await fleet.delegatesNow(["eu", "us"], secondZone);
    assert.deepEqual([await glueOf("za", secondZone), await glueOf("us", secondZone)], [[], ["10.53.0.2"]]);
    await eventually("za no longer serves the zone", async () => {
      assert.equal((await cluster.dig(leaving.host)).status, "REFUSED");
    });
    await fleet.answers(leaving, [eu, us], ["eu", "us"]);
    await fleet.delegatesNow(fleetTags);
  });

  test("the last cluster to leave removes all of the zone's records, without a zone transfer", async () => {
    for (const tag of ["us", "eu"])
      await fleet.cluster(tag).kubectl(["delete", secondZoneObject, "--timeout=60s"]);
    assert.equal((await fleet.parent.dig(secondZone, "NS")).status, "NXDOMAIN");
    for (const tag of fleetTags)
      assert.equal((await fleet.parent.dig(nameServerOf(tag, secondZone), "A")).status, "NXDOMAIN");
    await fleet.delegatesNow(fleetTags);
  });
}
