import assert from "node:assert/strict";
import type { TcpProxy } from "../tcp-proxy.ts";
import type { CaseFixture } from "./case-fixture.ts";
import type { CheckedInformer } from "./checked-informer.ts";

/** An informer that connects through its own proxy. */
export interface ProxiedInformer {
  readonly proxy: TcpProxy;
  readonly cache: CheckedInformer;
}

/** Starts an informer on this case's ConfigMaps through a proxy. Resolves when it has synced and its watch is open. */
export async function followThroughProxy(fixture: CaseFixture): Promise<ProxiedInformer> {
  const proxy = await fixture.server.proxy();
  const cache = fixture.follow({ client: await fixture.newClient({ url: proxy.url }) });
  await cache.informer.synced;
  await fixture.eventually("the watch is open", () => assert.ok(cache.informer.connected));
  return { proxy, cache };
}
