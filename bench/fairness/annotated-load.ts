import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { types } from "../../test/simulation/fleet/application.ts";
import { ownTag, peerTag } from "../footprint/image-cluster.ts";
import { targetOf } from "../gslb/fleet-addresses.ts";
import {
  indexes,
  largeGslb,
  setReady,
  sharedPlace,
  type TenantLoad,
  type TenantStep,
} from "./tenant-loads.ts";

/** The only address that the operator may probe. */
export const checkedAddress = "127.0.0.1";

/** A large Gslb with the annotations that add work for each host. */
export function annotatedGslb(hosts: number): TenantLoad {
  const large = largeGslb(hosts);
  const created = large.steps[0]!;
  const step = (name: string, target: string | undefined, apply: TenantStep["apply"]): TenantStep => ({
    name,
    apply,
    answer: { name: created.answer.name, target },
  });
  // It accepts connections, and fails every TLS handshake.
  const server = createServer((socket) => socket.destroy()).unref();
  const steps = [
    created,
    step("gets a TCP health check", checkedAddress, async (client) => {
      await once(server.listen(0, checkedAddress), "listening");
      await annotate({
        "k8gb.io/exposed-ip-addresses": checkedAddress,
        "meridian/health-check": "tcp",
        "meridian/health-check-port": String((server.address() as AddressInfo).port),
        "meridian/health-check-from-outside": "true",
        "meridian/health-check-interval": "2s",
        "meridian/health-check-timeout": "1s",
      })(client);
    }),
    step("an HTTPS check for each host fails", undefined, annotate({ "meridian/health-check": "https" })),
    step("the TCP check passes", checkedAddress, annotate({ "meridian/health-check": "tcp" })),
    step("the TCP check fails", undefined, async () => server.close()),
    step(
      "gets weights, delays and a fallback",
      "192.0.2.14",
      annotate({
        "k8gb.io/exposed-ip-addresses": "192.0.2.14",
        "meridian/weights": `${ownTag}=3,${peerTag}=1`,
        "meridian/slow-start": "1m",
        "meridian/failback-delay": "1m",
        "meridian/deletion-grace": "5m",
        "meridian/fallback-addresses": "192.0.2.15",
      }),
    ),
    step("fails", "192.0.2.15", (client) => setReady(client, sharedPlace, false)),
    step("recovers", "192.0.2.14", (client) => setReady(client, sharedPlace, true)),
    large.steps.find(({ isAtPeer }) => isAtPeer)!,
    step("gets a split-brain threshold", "192.0.2.16", (client) => {
      // The new address shows when the edit is served.
      const metadata = { annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.16" } };
      const body = { metadata, spec: { strategy: { splitBrainThresholdSeconds: 2 } } };
      return client.patch(types.gslb, sharedPlace, { type: "merge", body });
    }),
    // The cluster withdraws its address, because the peer still has the Gslb.
    step("deleted with a grace period", targetOf(peerTag), (client) =>
      client.delete(types.gslb, sharedPlace),
    ),
  ];
  return { name: `${large.name} and annotations`, steps, followsPeers: true };
}

/** A Gslb whose responses are too large for UDP. Its only IPv4 address shows when a change is served. */
export function manyAddresses(hosts: number): TenantLoad {
  const { name, steps } = largeGslb(hosts);
  const ipv6 = indexes(100).map((index) => `fd12:3456:789a:bcde:1234:5678:9abc:${1000 + index}`);
  const grows = (what: string, target: string): TenantStep => ({
    name: what,
    apply: annotate({
      "k8gb.io/exposed-ip-addresses": [target, ...ipv6].join(),
      "meridian/when-all-down": "all",
    }),
    answer: { name: steps[0]!.answer.name, target },
  });
  return {
    name: `${name} and 101 addresses`,
    steps: [
      steps[0]!,
      grows("gets the addresses", "10.0.0.1"),
      steps.find(({ isAtPeer }) => isAtPeer)!,
      { ...grows("gets them at the peer", "10.0.0.2"), isAtPeer: true },
      grows("one address changes", "10.0.0.3"),
    ],
    followsPeers: true,
  };
}

function annotate(annotations: Record<string, string>): TenantStep["apply"] {
  return (client) =>
    client.patch(types.gslb, sharedPlace, { type: "merge", body: { metadata: { annotations } } });
}
