import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readFile, rm, stat } from "node:fs/promises";
import { connect, createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { meridianMain } from "../test/support/child-server.ts";
import { answerOf } from "./game-day/answers.ts";
import { Applications } from "./game-day/applications.ts";
import { addressesOf, failover } from "./game-day/hosts.ts";
import { output, run } from "../test/support/command.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { enterNamespace, heal, silence } from "./harness/namespace.ts";
import { OperatorProcess } from "./harness/operator-process.ts";

// Two replicas of eu behind one address that hashes flows over them, and a peer without the key.

const addresses = { first: "10.77.0.1", second: "10.77.0.2", balancer: "10.77.0.100", us: "10.77.1.1" };
const answerAt = (address: string): Promise<string> => answerOf({ address, port: 53 }, "app");
const noResponse = "ETIMEOUT";
const slow = { withinMs: 90_000, everyMs: 500 };

async function balanceLoad(): Promise<void> {
  for (const address of Object.values(addresses))
    await output("ip", ["address", "add", address, "dev", "lo"]);
  const { first, second, balancer } = addresses;
  const rule = `ip daddr ${balancer} meta l4proto { udp, tcp } dnat to jhash th sport mod 2 map { 0 : ${first}, 1 : ${second} }`;
  await output("nft", ["-f", "-"], {
    stdin: `table ip balancer { chain out { type nat hook output priority -100;\n${rule}\n}\n}\n`,
  });
}

function dnsService(): readonly object[] {
  const metadata = { namespace: "k8gb", name: "dns" };
  const ports = [{ name: "udp", port: 53, protocol: "UDP" }];
  const labels = { "app.kubernetes.io/name": "coredns", "meridian/replicas": "2" };
  return [
    { apiVersion: "v1", kind: "Service", metadata: { ...metadata, labels }, spec: { ports } },
    {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { ...metadata, labels: { "kubernetes.io/service-name": "dns" } },
      addressType: "IPv4",
      ports,
      endpoints: (["first", "second"] as const).map((name) => ({
        addresses: [addresses[name]],
        nodeName: name,
      })),
    },
  ];
}

if (await enterNamespace())
  test("a replica that alone loses the API server gives no wrong answer, and causes no failover", async (t) => {
    await balanceLoad();
    const folder = await mkdtemp(path.join(tmpdir(), "meridian-replicas-"));
    t.after(() => rm(folder, { recursive: true }));
    const args = (peer: string): readonly string[] => [
      ...["--dns-zones", "example.com:cloud.example.com:30", "--edge-dns-servers", "127.0.0.53"],
      ...["--ext-gslb-clusters-geo-tags", "eu,us", "--peers", peer, "--leader-election", "true"],
    ];
    await using first = await OperatorProcess.create({
      name: "eu",
      address: addresses.first,
      folder,
      args: [...args(`us=${addresses.us}:53`), "--dns-addresses", addresses.balancer],
    });
    await using us = await OperatorProcess.create({
      name: "us",
      address: addresses.us,
      folder,
      args: args(`eu=${addresses.balancer}:53`),
    });

    // The second replica reaches the API server through a port of its own, which can be blocked.
    const apiPort = Number(
      /server: "?https:\/\/[^:]+:(\d+)/.exec(await readFile(first.api.kubeconfig, "utf8"))?.[1],
    );
    const uplink = createServer((socket) => {
      const upstream = connect(apiPort, "127.0.0.1");
      for (const each of [socket, upstream])
        each.unref().on("error", () => [socket.destroy(), upstream.destroy()]);
      socket.pipe(upstream).pipe(socket);
    }).unref();
    await once(uplink.listen(0, "127.0.0.1"), "listening");
    const { port } = uplink.address() as AddressInfo;
    const second = await first.replica(addresses.second, `https://127.0.0.1:${port}`);
    t.after(() => second.kill());

    const application = new Applications(first.api.client);
    await application.deploy(failover("app"), addressesOf("eu"));
    await new Applications(us.api.client).deploy(failover("app"), addressesOf("us"));
    await first.apply(...dnsService());
    await first.start();
    await eventually(
      "the first replica leads",
      async () => assert.match(await first.kubectl(["-n", "k8gb", "get", "leases"]), /meridian-operator/),
      slow,
    );
    await Promise.all([second.start(), us.start()]);
    const answers =
      (expected: Readonly<Record<"first" | "second" | "us", string>>) => async (): Promise<void> => {
        const [first, second, us] = await Promise.all(
          [addresses.first, addresses.second, addresses.us].map(answerAt),
        );
        assert.deepEqual({ first, second, us }, expected);
      };
    await application.setReady("app", false);
    await eventually("all use the standby", answers({ first: "us", second: "us", us: "us" }), slow);

    await silence("127.0.0.1", port);
    await application.setReady("app", true);
    const isMuted = answers({ first: "eu", second: noResponse, us: "eu" });
    await eventually("the second replica drops queries", isMuted, slow);
    const { kubeconfig } = first.api;
    const isReported = async (): Promise<void> => {
      const { stdout } = await run(process.execPath, [meridianMain, "status", "--kubeconfig", kubeconfig]);
      assert.match(
        stdout.replaceAll(/\s+/g, " "),
        /the replica of eu at 10\.77\.0\.2 on node second is ready, but does not answer/i,
      );
    };
    await throughout("us keeps the primary", isMuted, { forMs: 15_000, everyMs: 100 });
    await eventually("status names the replica", isReported, { ...slow, everyMs: 5_000 });

    await second.start();
    await throughout("a replica without state drops queries too", isMuted, { forMs: 10_000, everyMs: 100 });
    await heal();
    await eventually("it has caught up", answers({ first: "eu", second: "eu", us: "eu" }), slow);

    await t.test("status and doctor report a lost API server and a missing replica", async () => {
      await silence("127.0.0.1", port);
      await first.kubectl(["-n", "k8gb", "label", "service", "dns", "--overwrite", "meridian/replicas=3"]);
      for (const command of [["status"], ["doctor", "--server", addresses.balancer, "--wait", "1"]]) {
        const isReported = async (): Promise<void> => {
          const { stdout } = await run(process.execPath, [
            meridianMain,
            ...command,
            "--kubeconfig",
            kubeconfig,
          ]);
          const text = stdout.replaceAll(/\s+/g, " ");
          assert.match(text, /the replica of eu at 10\.77\.0\.2 on node second cannot reach the API server/i);
          assert.match(text, /eu lacks 1 replica/);
        };
        await eventually(`${command[0]} reports both`, isReported, { ...slow, everyMs: 3_000 });
      }
      // Nothing has changed, so the replica's last known state is still right.
      await answers({ first: "eu", second: "eu", us: "eu" })();
      await heal();
    });

    await t.test("a snapshot that lacks a change is not served during an API server outage", async () => {
      const file = path.join(folder, "snapshot");
      const moreArgs = ["--snapshot-file", file];
      await second.start({ moreArgs });
      await eventually("it has saved a snapshot", () => stat(file), slow);
      await second.kill();
      await application.setReady("app", false);
      await eventually("us fails over", async () => assert.equal(await answerAt(addresses.us), "us"), slow);
      await silence("127.0.0.1", apiPort);
      await second.start({ moreArgs });
      const isSilent = answers({ first: "us", second: noResponse, us: "us" });
      await throughout("the second replica drops queries", isSilent, { forMs: 10_000, everyMs: 100 });
      await eventually("it has loaded the snapshot", async () => {
        const metrics = await fetch(`http://${addresses.second}:8080/metrics`);
        assert.match(await metrics.text(), /^meridian_snapshot_in_use\S* 1$/m);
      });
      await isSilent();
      await heal();
      await eventually("it has caught up", answers({ first: "us", second: "us", us: "us" }), slow);
    });

    await t.test("doctor finds replicas that disagree because they cannot find each other", async () => {
      await first.kubectl(["-n", "k8gb", "delete", "endpointslice", "dns"]);
      await second.start();
      await eventually("it answers", answers({ first: "us", second: "us", us: "us" }), slow);
      await silence("127.0.0.1", port);
      await application.setReady("app", true);
      const flags = [
        "--zone",
        "cloud.example.com",
        "--server",
        addresses.balancer,
        "--host",
        "app.cloud.example.com",
      ];
      const isFound = async (): Promise<void> => {
        const { code, stdout } = await run(process.execPath, [
          meridianMain,
          "doctor",
          "--wait",
          "1",
          ...flags,
        ]);
        assert.match(stdout, /^ERROR .*the replicas behind 10\.77\.0\.100:53 answer differently/m);
        assert.equal(code, 1);
      };
      await eventually("doctor reports it", isFound, slow);
      await heal();
    });
  });
