import { setTimeout as sleep } from "node:timers/promises";
import type { KubeClient } from "@meridian/controller";
import { service, slice, types } from "../../test/simulation/fleet/application.ts";
import { createGslb, loadOf, repeated } from "./load-steps.ts";
import { create, indexes, largeGslb, setReady, tenantNamespace, type TenantLoad } from "./tenant-loads.ts";

const flappingGslbs = 20;
const flapIntervalMs = 30;

/**
 * Changes that share the zone's serial, NOTIFYs and transfers with the failover, which is timed at the peer.
 *
 * @param scale 1,000 gives the sizes that the documentation states
 */
export function timedAtPeer(scale: number, replicas: 1 | 2): TenantLoad {
  const large = largeGslb(2 * scale);
  const largeSteps = large.steps.filter(({ name }) =>
    ["created", "fails", "created at the peer", "recovers"].includes(name),
  );
  const { steps } = loadOf("", {
    "small Gslbs are created": repeated(flappingGslbs, createApplication),
    "no change": () => sleep(5 * scale),
    "small Gslbs keep changing health": async (client) => {
      for (const index of indexes(scale / 2)) {
        const place = { namespace: tenantNamespace, name: `flapping-${index % flappingGslbs}` };
        const isReady = Math.floor(index / flappingGslbs) % 2 === 1;
        await Promise.all([setReady(client, place, isReady), sleep(flapIntervalMs)]);
      }
    },
  });
  return {
    name: `${large.name} and ${replicas} ${replicas === 1 ? "replica" : "replicas"}, timed at the peer`,
    steps: [...largeSteps, ...steps],
    followsPeers: false,
    isTimedAtPeer: true,
    replicas,
  };
}

async function createApplication(client: KubeClient, index: number): Promise<void> {
  const name = `flapping-${index}`;
  await create(client, types.service, service(name));
  await create(client, types.slice, slice(name, true));
  await createGslb(client, name, name);
}
