import type { ResourceType } from "@meridian/kube";
import { KubeClient } from "../client/kube-client.ts";
import type { KubeClientOptions } from "../client/client-options.ts";
import { FaultyHttp } from "./faults/faulty-http.ts";
import { httpTo } from "./faults/http-to.ts";
import { withHttpClient } from "./faults/with-http-client.ts";
import { testRuntime, type TestRuntime, type TestRuntimeOptions } from "./test-runtime.ts";
import { FakeApiServer } from "./fake-api/fake-api-server.ts";

/** Options for `testApi`. */
export interface TestApiOptions extends TestRuntimeOptions {
  /** Every type that the test reads or writes, including Events and Leases if it uses them. */
  readonly types: readonly ResourceType[];
  /**
   * How to treat a request for a type that is not in `types`. Both modes respond with 404. `fail`, the default, also
   * makes the clock's `advance`, `until` and `outcome` reject and name the type, because a controller would otherwise
   * retry silently. Use `answer` to test how a controller handles a missing resource.
   */
  readonly unserved?: "fail" | "answer";
  readonly client?: Omit<KubeClientOptions, "origin">;
}

/** An in-memory API server (`apiServer`), a client, and a fault injector between them (`box`). */
export interface TestApi extends TestRuntime {
  readonly apiServer: FakeApiServer;
  /** @deprecated Use `apiServer`. */
  readonly truth: FakeApiServer;
  readonly box: FaultyHttp;
  readonly client: KubeClient;
}

/**
 * Sets up a controller test that runs in one process on simulated time.
 *
 * ```ts
 * const { runtime, clock, apiServer, client, box } = testApi({ types: [services, configMaps] });
 * const running = run(runtime, client, stopping.signal);
 * apiServer.put(service("web"));
 * await clock.advance(1_000);
 * assert.equal(apiServer.get<ConfigMap>(configMaps, { namespace: "shop", name: "web-address" })?.data?.address, "10.0.0.1");
 * ```
 */
export function testApi(options: TestApiOptions): TestApi {
  const base = testRuntime(options);
  const apiServer = new FakeApiServer({
    types: options.types,
    clock: base.clock,
    onUnserved: options.unserved === "answer" ? undefined : (message) => base.clock.fail(unserved(message)),
  });
  const box = new FaultyHttp(base.runtime);
  const runtime = withHttpClient(base.runtime, () => box.client(httpTo(apiServer.handler)));
  const client = new KubeClient(runtime, { ...options.client, origin: "http://truth" });
  return { ...base, runtime, apiServer, truth: apiServer, box, client };
}

function unserved(message: string): Error {
  return new Error(`${message}, or set unserved: "answer" to return 404 instead`);
}
