import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { deploy, exposedAddress, hostOf } from "./harness/application.ts";
import { output } from "../test/support/command.ts";
import { throughout } from "../test/support/eventually.ts";
import { Fleet } from "../test/support/fleet.ts";
import { enterNamespace, nft } from "./harness/namespace.ts";

// All UDP queries of `us` pass a NAT. Linux limits ports per destination, so a set adds Azure's limit for all of them.

const app = { name: "nat", strategy: "{ type: roundRobin, dnsTtlSeconds: 5 }" };
const host = hostOf(app);
const [eu, us, za] = [exposedAddress["eu"]!, exposedAddress["us"]!, exposedAddress["za"]!];
const portCount = 64;
const natAddress = "127.0.99.1";

const natRules = (source: string): string => `
table ip cloud {
  set flows { type inet_service . ipv4_addr; size ${portCount}; flags dynamic, timeout; timeout 4m; }
  counter exhausted {}
  chain full {}
  chain admit {
    udp sport . ip daddr @flows update @flows { udp sport . ip daddr } accept
    jump full
    update @flows { udp sport . ip daddr } accept
    counter name exhausted drop
  }
  chain out {
    type filter hook output priority 0;
    ip saddr ${source} meta l4proto udp ct direction original jump admit
  }
  chain translate {
    type nat hook postrouting priority srcnat;
    ip saddr ${source} meta l4proto udp snat to ${natAddress}:20000-${20_000 + portCount - 1}
  }
}`;

async function refusedDatagrams(): Promise<number> {
  return Number(/packets (\d+)/.exec(await output("nft", ["list counter ip cloud exhausted"]))?.[1]);
}

if (await enterNamespace()) {
  let fleet: Fleet;

  const usKeeps = (addresses: readonly string[], forMs: number): Promise<void> =>
    throughout(
      "us keeps its answer",
      async () => assert.deepEqual((await fleet.dig("us", host)).addresses, addresses.toSorted()),
      { forMs },
    );

  before(async () => {
    await nft(natRules("127.0.10.2"));
    fleet = await Fleet.start({ args: ["--no-examples", "--no-restart"] });
    assert.equal((await fleet.cluster("us")).dns.address, "127.0.10.2");
    await deploy(fleet, app);
    await fleet.answers(host, [eu, us, za]);
  });
  after(async () => {
    await fleet.stop();
  });

  test("a dead peer does not use up the NAT's ports", async (t) => {
    process.kill((await fleet.cluster("za")).pid, "SIGKILL");
    await fleet.answers(host, [eu, us], { at: ["us"] });
    await usKeeps([eu, us], 15_000);
    const flows = (await output("nft", ["list set ip cloud flows"])).match(/expires/g)?.length ?? 0;
    t.diagnostic(`${flows} flows`);
    assert.ok(flows > 16, "the retries have passed the NAT");
    assert.equal(await refusedDatagrams(), 0);
  });

  test("behind a full NAT, a healthy peer stays and a dead one returns", async () => {
    await nft("add rule ip cloud full counter name exhausted drop");
    // Longer than a port is used before the client tries to replace it.
    await usKeeps([eu, us], 32_000);
    assert.ok((await refusedDatagrams()) > 0);
    fleet.startStopped();
    await fleet.answers(host, [eu, us, za], { at: ["us"] });
  });
}
