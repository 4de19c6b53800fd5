import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { deploy, exposedAddress, hostOf, setReady } from "./harness/application.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { Fleet } from "../test/support/fleet.ts";
import { cut, enterNamespace, heal, silence } from "./harness/namespace.ts";

// Clusters crash, restart and are partitioned. The test uses its own network namespace so that it can drop packets.

const eu = exposedAddress["eu"]!;
const us = exposedAddress["us"]!;
const za = exposedAddress["za"]!;
const periodSeconds = 2;

/** Exceeds the time to detect an unreachable peer: one polling interval, the query timeout and the reconcile. */
const noticedMs = (periodSeconds + 2 + 6) * 1000;

const withoutThreshold = { name: "nothreshold", strategy: "{ type: roundRobin, dnsTtlSeconds: 5 }" };
const withThreshold = {
  name: "threshold",
  strategy: "{ type: roundRobin, dnsTtlSeconds: 5, splitBrainThresholdSeconds: 120 }",
};
const dropHost = "nothreshold.cloud.example.com";
const keepHost = "threshold.cloud.example.com";

if (await enterNamespace()) {
  let fleet: Fleet;

  const kill = async (name: string): Promise<void> => {
    const { pid } = await fleet.cluster(name);
    process.kill(pid, "SIGKILL");
    await eventually(`${name} is gone`, () => assert.throws(() => process.kill(pid, 0)));
  };
  const restart = async (name: string): Promise<void> => {
    const before = (await fleet.cluster(name)).pid;
    fleet.startStopped();
    await eventually(`${name} is back`, async () => {
      assert.notEqual((await fleet.cluster(name)).pid, before);
      await fleet.dig(name, keepHost);
    });
  };
  const dnsAddresses = (): Promise<[eu: string, us: string, za: string]> => {
    const of = async (name: string): Promise<string> => (await fleet.cluster(name)).dns.address;
    return Promise.all([of("eu"), of("us"), of("za")]);
  };
  const answersNow = async (
    at: readonly string[],
    host: string,
    addresses: readonly string[],
  ): Promise<void> => {
    for (const cluster of at) {
      const answer = await fleet.dig(cluster, host);
      assert.deepEqual(answer.addresses, addresses.toSorted(), `${host} at ${cluster}`);
    }
  };
  /** Waits for the DNSEndpoint, which is written after the answers change and which a restart reads (ADR 22). */
  const storesAll = (cluster: string, app: { readonly name: string }): Promise<void> =>
    eventually(`${cluster} has stored the targets of all for ${app.name}`, async () => {
      const query = `jsonpath={.spec.endpoints[?(@.dnsName=="${hostOf(app)}")].targets[*]}`;
      const stored = await fleet.kubectl(cluster, ["-n", "e2e", "get", "dnsendpoint", app.name, "-o", query]);
      assert.deepEqual(stored.trim().split(" ").toSorted(), [eu, us, za].toSorted());
    });

  before(async () => {
    fleet = await Fleet.start({
      args: ["--no-examples", "--no-restart"],
      env: { RECONCILE_REQUEUE_SECONDS: String(periodSeconds) },
    });
    await deploy(fleet, withoutThreshold);
    await deploy(fleet, withThreshold);
    await fleet.answers(dropHost, [eu, us, za]);
    await fleet.answers(keepHost, [eu, us, za]);
  });
  after(async () => {
    await fleet.stop();
  });

  test("a killed cluster is withdrawn unless a threshold is set, and loses no acknowledged write", async () => {
    await storesAll("za", withThreshold);
    let acknowledged = 0;
    let writing = true;
    const writer = (async () => {
      while (writing) {
        const name = `written-${acknowledged}`;
        const result = await fleet.tryKubectl("za", [
          "create",
          "configmap",
          name,
          `--from-literal=n=${acknowledged}`,
        ]);
        if (result.code !== 0) return;
        acknowledged += 1;
      }
    })();
    await eventually("some writes are acknowledged", () => assert.ok(acknowledged > 5), { withinMs: 60_000 });
    await kill("za");
    writing = false;
    await writer;

    await fleet.answers(dropHost, [eu, us], { at: ["eu", "us"], withinMs: noticedMs });
    await throughout("the threshold keeps za", () => answersNow(["eu", "us"], keepHost, [eu, us, za]), {
      forMs: noticedMs,
    });

    await restart("za");
    await answersNow(["za", "eu", "us"], keepHost, [eu, us, za]);
    await fleet.answers(dropHost, [eu, us, za], { withinMs: noticedMs });

    const names = (await fleet.kubectl("za", ["get", "configmap", "-o", "name"])).split("\n");
    for (let n = 0; n < acknowledged; n++)
      assert.ok(names.includes(`configmap/written-${n}`), `written-${n} is lost`);
  });

  test("only a killed cluster's own targets are withdrawn, and its restart withdraws no peer", async () => {
    await fleet.answers(dropHost, [eu, us, za]);
    await storesAll("us", withoutThreshold);
    let watching = true;
    const seen = new Map<string, Set<string>>(["eu", "us", "za"].map((name) => [name, new Set<string>()]));
    const watcher = (async () => {
      while (watching) {
        for (const [cluster, answers] of seen) {
          const answer = await fleet.dig(cluster, dropHost).catch(() => undefined);
          if (answer?.status === "NOERROR") answers.add(answer.addresses.join(" "));
        }
      }
    })();
    await kill("us");
    await fleet.answers(dropHost, [eu, za], { at: ["eu", "za"], withinMs: noticedMs });
    await restart("us");
    await fleet.answers(dropHost, [eu, us, za], { withinMs: noticedMs });
    watching = false;
    await watcher;
    const full = [eu, us, za].toSorted().join(" ");
    const without = [eu, za].toSorted().join(" ");
    assert.deepEqual(seen.get("eu"), new Set([full, without]));
    assert.deepEqual(seen.get("za"), new Set([full, without]));
    assert.deepEqual(seen.get("us"), new Set([full]), "a restart is never a failover");
  });

  test("one cut link causes no failover, but a cluster that is cut off from both others is withdrawn", async () => {
    const [a, b, c] = await dnsAddresses();
    const relayed = (): Promise<string> =>
      fleet.kubectl("eu", [
        "get",
        "zonedelegation",
        "-o",
        `jsonpath={..conditions[?(@.type=="PeersReachable")].message}`,
      ]);
    await cut([[a, b]]);
    await throughout("za relays", () => answersNow(["eu", "us"], dropHost, [eu, us, za]), { forMs: 4_000 });
    await eventually("eu reports the cut", async () =>
      assert.match(await relayed(), /us is reachable only through za/),
    );
    assert.match(
      (await fleet.meridian(["explain", dropHost, "--verbose"])).stdout,
      /peer us .*fresh.* through za/,
    );
    await setReady(fleet, "us", { ...withoutThreshold, ready: false });
    await fleet.answers(dropHost, [eu, za]);
    await setReady(fleet, "us", { ...withoutThreshold, ready: true });
    await fleet.answers(dropHost, [eu, us, za]);

    await cut([
      [a, b],
      [c, b],
    ]);
    await Promise.all([
      fleet.answers(dropHost, [eu, za], { at: ["eu", "za"], withinMs: noticedMs }),
      fleet.answers(dropHost, [us], { at: ["us"], withinMs: noticedMs }),
    ]);
    await answersNow(["eu", "us", "za"], keepHost, [eu, us, za]);
    await heal();
    await fleet.answers(dropHost, [eu, us, za], { withinMs: noticedMs });
  });

  test("a cluster that cannot store its serial is still followed around a cut link", async () => {
    const [a, b] = await dnsAddresses();
    const serials = ["-n", "k8gb", "configmap", "meridian-localtargets-serials"];
    const zoneOfUsHas = (status: string): Promise<void> =>
      eventually(`the _localtargets zone of us answers ${status}`, async () => {
        const response = await fleet.dig("us", "_localtargets.cloud.example.com", { type: "SOA" });
        assert.equal(response.status, status);
      });
    await fleet.kubectl("us", ["patch", ...serials, "-p", '{"immutable":true}']);
    await cut([[a, b]]);
    await setReady(fleet, "us", { ...withThreshold, ready: false });
    await fleet.answers(keepHost, [eu, za]);
    await zoneOfUsHas("SERVFAIL");
    await throughout("za forwards", () => answersNow(["eu", "us", "za"], dropHost, [eu, us, za]), {
      forMs: 6_000,
    });
    await setReady(fleet, "us", { ...withThreshold, ready: true });
    await fleet.answers(keepHost, [eu, us, za]);
    await fleet.kubectl("us", ["delete", ...serials]);
    await heal();
    await zoneOfUsHas("NOERROR");
  });

  test("a restart keeps an unreachable peer's targets while the threshold lasts", async () => {
    const [a, b, c] = await dnsAddresses();
    await cut([
      [a, c],
      [b, c],
    ]);
    await fleet.answers(dropHost, [za], { at: ["za"], withinMs: noticedMs });
    const explained = async (): Promise<unknown> => {
      const result = await fleet.meridian(["explain", keepHost, "--output", "json"]);
      return JSON.parse(result.stdout);
    };
    await explained();
    await storesAll("za", withThreshold);
    await kill("za");
    await restart("za");
    await throughout("za keeps eu's targets", () => answersNow(["za"], keepHost, [eu, us, za]), {
      forMs: noticedMs,
    });
    await heal();
    await fleet.answers(dropHost, [eu, us, za], { withinMs: noticedMs });
  });

  test("an unreachable peer does not delay a failover among the others", async () => {
    // us and za have each crashed and been isolated by now. After a third outage, every cluster would damp them.
    const { dns } = await fleet.cluster("eu");
    await silence(dns.address, dns.port);
    await setReady(fleet, "za", { ...withThreshold, ready: false });
    await fleet.answers(keepHost, [eu, us], { at: ["us", "za"] });
    await setReady(fleet, "za", { ...withThreshold, ready: true });
    await fleet.answers(keepHost, [eu, us, za], { at: ["us", "za"] });
    await heal();
    await fleet.answers(dropHost, [eu, us, za], { withinMs: noticedMs });
  });
}
