import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, test } from "node:test";
import { answerOf, settles } from "./game-day/answers.ts";
import { Applications } from "./game-day/applications.ts";
import { GameFleet, linksOf } from "./game-day/game-fleet.ts";
import { failover, ordered, roundRobin } from "./game-day/hosts.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { enterNamespace } from "./harness/namespace.ts";
import { OperatorProcess } from "./harness/operator-process.ts";

// game-day.test.ts checks that clusters agree. These scripted faults check that they agree on the right answer.

/** Shows which peers a cluster reaches. */
const everywhere = roundRobin("everywhere");
const lastHealthy = { "meridian/when-all-down": "last-healthy" };

/** Cuts a cluster off until both sides have dropped each other, and then waits until all reach each other again. */
async function isolateBriefly(fleet: GameFleet, cluster: string): Promise<void> {
  const reach = (clusters: readonly string[]): Promise<void> =>
    eventually(`${clusters.join(", ")} reach exactly each other`, async () =>
      assert.equal(await fleet.commonAnswer(everywhere.name, clusters), clusters.toSorted().join(" ")),
    );
  await fleet.cut(linksOf(cluster, fleet.names));
  await Promise.all([reach([cluster]), reach(fleet.names.filter((name) => name !== cluster))]);
  await fleet.heal();
  await reach(fleet.names);
}

/** Fails and restores the primary's application, after which `standby` serves the host. */
async function startDelay(fleet: GameFleet, host: string, standby: string): Promise<void> {
  await fleet.at("eu").setReady(host, false);
  await fleet.answers({ [host]: standby });
  await fleet.at("eu").setReady(host, true);
  await fleet.answers({ [host]: standby });
}

if (await enterNamespace()) {
  describe("the answer after a fault", { concurrency: 2 }, () => {
    test("without the key: a Gslb that is applied again keeps the targets of a restarting peer", async () => {
      await using fleet = await GameFleet.start({ clusters: 3, hasKey: false, hosts: [everywhere] });
      await fleet.stop("za", "SIGTERM");
      await fleet.at("us").deleteGslb(everywhere.name);
      await eventually("us has dropped the host", async () =>
        assert.doesNotMatch(await fleet.answerAt("us", everywhere.name), /eu/),
      );
      await fleet.at("us").createGslb(everywhere);
      await fleet.answers({ everywhere: "eu us za" }, ["eu", "us"]);
    });

    test("without the key: status reports a host that is NXDOMAIN in one cluster as an error", async () => {
      await using fleet = await GameFleet.start({ clusters: 2, hasKey: false, hosts: [everywhere] });
      await fleet.at("eu").deleteGslb(everywhere.name);
      const isReported = async (): Promise<void> => {
        const { stdout } = await fleet.playground.meridian(["status"]);
        assert.match(stdout, /error.*eu answers NXDOMAIN for everywhere\.cloud\.example\.com/i);
      };
      await eventually("status reports it", isReported, { withinMs: 60_000, everyMs: 5_000 });
      assert.equal(await fleet.answerAt("eu", everywhere.name), "ENOTFOUND");
    });

    test("without the key: a new Gslb and a restarted cluster get the targets of a restarting peer", async () => {
      await using fleet = await GameFleet.start({ clusters: 3, hasKey: false, hosts: [everywhere] });
      await fleet.at("us").deleteGslb(everywhere.name);
      await fleet.answers({ everywhere: "eu za" }, ["eu", "za"]);
      await fleet.stop("za", "SIGTERM");
      await fleet.at("us").createGslb(everywhere);
      await fleet.answers({ everywhere: "eu us za" }, ["eu", "us"]);
      await fleet.stop("us", "SIGKILL");
      await fleet.resume("us");
      await fleet.answers({ everywhere: "eu us za" }, ["eu", "us"]);
    });

    test("of three clusters: a crash starts a delay and a failback ends it, but a short isolation does neither", async () => {
      const hosts = [everywhere, ordered("steady", 3, "30m"), ordered("waiting", 3, "manual")];
      await using fleet = await GameFleet.start({ clusters: 3, hasKey: true, hosts });
      await startDelay(fleet, "waiting", "za");
      for (const cluster of ["eu", "za", "us"]) {
        await isolateBriefly(fleet, cluster);
        await fleet.answers({ steady: "eu", waiting: "za" });
      }

      await fleet.stop("eu", "SIGKILL");
      await fleet.answers({ steady: "za" }, ["us", "za"]);
      await fleet.resume("eu");
      await fleet.answers({ everywhere: "eu us za", steady: "za", waiting: "za" });

      const { playground } = fleet;
      const dryRun = await playground.meridian(["failback", "--all", "--dry-run"]);
      assert.match(dryRun.stdout, /^Failing back would move 2 of 2 hosts/, dryRun.stderr);
      const named = await playground.meridian(["failback", "steady.cloud.example.com"]);
      assert.equal(named.code, 0, named.stderr);
      await fleet.answers({ steady: "eu", waiting: "za" });
      await fleet.failBackAll();
      await fleet.answers({ steady: "eu", waiting: "eu" });
    });

    for (const [name, clusters, alsoCut, expected] of [
      ["a majority lost the primary", 3, [], "za"],
      ["only the standby reached the parent zone", 2, ["parent"], "us"],
      ["both reached the parent zone", 2, [], "eu"],
    ] as const)
      test(`of a long cut in which ${name}: ${expected} serves`, async () => {
        const hosts = [everywhere, ordered("steady", clusters, "30m")];
        await using fleet = await GameFleet.start({ clusters, hasKey: true, hosts });
        await fleet.cut(linksOf("eu", [...fleet.names, ...alsoCut]));
        const isAlone = async () => assert.equal(await fleet.answerAt("eu", everywhere.name), "eu");
        await settles("eu has dropped its peers", isAlone);
        await throughout("the cut lasts", isAlone, { forMs: 35_000, everyMs: 5_000 });
        await fleet.heal();
        await fleet.answers({ everywhere: fleet.names.toSorted().join(" "), steady: expected });
      });

    test("of three freezes in a minute: every cluster damps that cluster, including itself", async () => {
      await using fleet = await GameFleet.start({ clusters: 2, hasKey: true, hosts: [everywhere] });
      for (const afterwards of ["eu us", "eu us", "us"]) {
        await fleet.stop("eu", "SIGSTOP");
        await fleet.answers({ everywhere: "us" }, ["us"]);
        await fleet.resume("eu");
        await fleet.answers({ everywhere: afterwards });
      }
    });

    for (const hasKey of [true, false]) {
      const key = hasKey ? "with the peer key" : "without the peer key";

      test(`of two clusters ${key}: a flapping link damps nobody, and a delay survives it`, async () => {
        const hosts = [
          everywhere,
          failover("plain"),
          ordered("steady", 2, "30m"),
          ordered("waiting", 2, "30m"),
        ];
        await using fleet = await GameFleet.start({ clusters: 2, hasKey, hosts });
        await startDelay(fleet, "waiting", "us");
        for (let count = 0; count < 4; count++) await isolateBriefly(fleet, "eu");
        await fleet.answers({ everywhere: "eu us", plain: "eu", steady: "eu", waiting: "us" });

        // Once traffic has returned to the primary, it does not move again.
        await fleet.at("us").drain("us", 600_000);
        await fleet.answers({ everywhere: "eu", waiting: "eu" });
        await fleet.at("us").undrain("us");
        await fleet.answers({ everywhere: "eu us", waiting: "eu" });
      });

      test(`of two clusters ${key}: a redeployed primary waits, and last-healthy follows a cluster`, async () => {
        const redeployed = ordered("redeployed", 2, "30m");
        const hosts = [redeployed, failover("remembered", lastHealthy)];
        await using fleet = await GameFleet.start({ clusters: 2, hasKey, hosts });
        const [eu, us] = [fleet.at("eu"), fleet.at("us")];

        await eu.setReady("redeployed", false);
        await eu.setReady("remembered", false);
        await fleet.answers({ redeployed: "us", remembered: "us" });

        await eu.deleteGslb("redeployed");
        await eu.setReady("redeployed", true);
        await us.setReady("remembered", false);
        await fleet.answers({ redeployed: "us" }, ["us"]);
        await eu.createGslb(redeployed);
        await fleet.answers({ redeployed: "us", remembered: "us" });

        // The load balancer is replaced while the application is down everywhere.
        await us.expose("remembered", ["198.51.100.9", "2001:db8:9::9"]);
        await fleet.answers({ remembered: "A: 198.51.100.9, AAAA: 2001:db8:9::9" });
        await fleet.stop("us", "SIGKILL");
        await fleet.answers({ remembered: "eu" }, ["eu"]);
      });
    }

    test("of health checks that break one by one: last-healthy has all addresses", async (t) => {
      const addresses = ["127.0.77.1", "127.0.77.2", "127.0.77.3"];
      const broken = new Set<string | undefined>();
      const ingress = createServer(({ socket }, response) =>
        response.writeHead(broken.has(socket.localAddress) ? 403 : 200).end(),
      );
      await once(ingress.listen(8000, "0.0.0.0"), "listening");
      const folder = await mkdtemp(path.join(tmpdir(), "meridian-agreement-"));
      t.after(() => Promise.all([ingress[Symbol.asyncDispose](), rm(folder, { recursive: true })]));
      const server = { address: "127.0.78.1", port: 53 };
      const args = [
        ...["--dns-zones", "example.com:cloud.example.com:30", "--edge-dns-servers", "127.0.78.53"],
        ...["--health-check-networks", "127.0.77.0/24"],
      ];
      await using eu = await OperatorProcess.create({ name: "eu", address: server.address, folder, args });
      await eu.start();
      const checked = roundRobin("checked", {
        ...lastHealthy,
        "meridian/health-check": "http",
        "meridian/health-check-port": "8000",
        "meridian/health-check-interval": "1s",
        "meridian/health-check-fall": "1",
      });
      await new Applications(eu.api.client).deploy(checked, addresses);
      const answers = (expected: readonly string[]): Promise<void> =>
        settles(`the answer is ${expected.join(" ")}`, async () =>
          assert.equal(await answerOf(server, "checked"), `A: ${expected.join(" ")}, AAAA: `),
        );

      await answers(addresses);
      broken.add(addresses[0]).add(addresses[1]);
      await answers(addresses.slice(2));
      broken.add(addresses[2]);
      await answers(addresses);
    });
  });
}
