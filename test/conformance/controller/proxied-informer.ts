import assert from "node:assert/strict";
import type { TcpProxy } from "../tcp-proxy.ts";
import type { CaseWorld } from "./case-fixture.ts";
import type { FollowedCopy } from "./checked-informer.ts";

/** An informer that connects through its own proxy. */
export interface ProxiedCopy {
  readonly proxy: TcpProxy;
  readonly copy: FollowedCopy;
}

/** Starts an informer on this case's ConfigMaps through a proxy. Resolves when it has synced and its watch is open. */
export async function followThroughProxy(world: CaseWorld): Promise<ProxiedCopy> {
  const proxy = await world.server.proxy();
  const copy = world.follow({ client: await world.newClient({ url: proxy.url }) });
  await copy.informer.synced;
  await world.eventually("the watch is open", () => assert.ok(copy.informer.connected));
  return { proxy, copy };
}
