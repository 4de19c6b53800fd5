import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ConfigMap } from "@meridian/kube";
import type { KubeClient } from "../../client/kube-client.ts";
import { testApi } from "../test-api.ts";
import type { FakeClock } from "../test-runtime.ts";
import type { FakeApiServer } from "../fake-api/fake-api-server.ts";
import { refusals } from "./fault.ts";
import type { FaultyHttp } from "./faulty-http.ts";

/** A fake API server with test helpers. */
class Fixture {
  readonly #api = testApi({ types: [configMapType], client: { deadlineMs: 10_000 } });
  readonly clock: FakeClock = this.#api.clock;
  readonly apiServer: FakeApiServer = this.#api.apiServer;
  readonly box: FaultyHttp = this.#api.box;
  readonly client: KubeClient = this.#api.client;

  write(name: string): void {
    this.apiServer.put<ConfigMap>({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace: "n", name },
      data: { text: "äöü".repeat(20) },
    });
  }

  /** Opens a watch and records its events and how it ended. */
  async watch(options: { readonly sendInitialEvents?: boolean } = {}): Promise<string[]> {
    const observed: string[] = [];
    const resourceVersion = String(this.apiServer.version);
    const watch = await this.clock.outcome(
      this.client.watch<ConfigMap>(configMapType, {
        ...(options.sendInitialEvents === true
          ? { sendInitialEvents: true, resourceVersionMatch: "NotOlderThan" }
          : { resourceVersion }),
        timeoutSeconds: 300,
      }),
    );
    const follow = async (): Promise<void> => {
      for await (const { type, object } of watch) {
        const metadata = "metadata" in object ? object.metadata : undefined;
        const marked = (metadata as ConfigMap["metadata"])?.annotations === undefined ? "" : "!";
        observed.push(
          `${type}${marked} ${(metadata as ConfigMap["metadata"])?.name ?? (object as { code?: number }).code ?? ""}`.trim(),
        );
      }
    };
    follow().then(
      () => observed.push("end"),
      (error: unknown) => observed.push(String((error as { reason?: unknown }).reason)),
    );
    await this.clock.advance(1);
    return observed;
  }

  get list(): Promise<number> {
    return this.client.list<ConfigMap>(configMapType).then(({ items }) => items.length);
  }
}

interface Story {
  readonly name: string;
  readonly tell: (fixture: Fixture) => Promise<void> | void;
  readonly expected: readonly string[];
}

const stories: readonly Story[] = [
  { name: "nothing: events come as they are", tell: () => {}, expected: ["ADDED b"] },
  { name: "a clean cut: the end", tell: ({ box }) => box.cutWatches("clean"), expected: ["end"] },
  {
    name: "a broken connection",
    tell: ({ box }) => box.cutWatches("broken"),
    expected: ["TruncatedResponse"],
  },
  {
    name: "a cut inside a document",
    tell: ({ box }) => box.cutWatches("inside"),
    expected: ["TruncatedResponse"],
  },
  {
    name: "an ERROR event, and the watch stays open",
    tell: ({ box }) => box.failWatches(refusals.expired),
    expected: ["ERROR 410", "ADDED b"],
  },
  {
    name: "an event that comes twice",
    tell: ({ box }) => box.befallEvent({ do: "double" }),
    expected: ["ADDED b", "ADDED b"],
  },
  {
    name: "an event that is lost with its connection",
    tell: ({ box }) => box.befallEvent({ do: "break" }),
    expected: ["TruncatedResponse"],
  },
  { name: "an event that is lost", tell: ({ box }) => box.befallEvent({ do: "drop" }), expected: [] },
  {
    name: "a replayed event",
    async tell(fixture) {
      fixture.write("c");
      await fixture.clock.advance(1);
      fixture.box.repeat(0);
    },
    expected: ["ADDED c", "ADDED c", "ADDED b"],
  },
  {
    name: "an event that comes late",
    async tell({ box, clock }) {
      box.hold(500);
      await clock.advance(400);
    },
    expected: ["ADDED b"],
  },
  {
    name: "a stall, after which everything is delivered",
    async tell(fixture) {
      fixture.box.silence();
      fixture.write("c");
      await fixture.clock.advance(100_000);
      fixture.box.connect();
    },
    expected: ["ADDED c", "ADDED b"],
  },
  {
    name: "a cut of the whole network breaks the watch",
    tell: ({ box }) => box.cut(),
    expected: ["TruncatedResponse"],
  },
  {
    name: "bookmarks that do not come through",
    tell({ box, apiServer }) {
      box.suppressBookmarks = true;
      apiServer.bookmark();
    },
    expected: ["ADDED b"],
  },
  {
    name: "bookmarks that do",
    tell: ({ apiServer }) => apiServer.bookmark(),
    expected: ["BOOKMARK", "ADDED b"],
  },
];

for (const { name, tell, expected } of stories) {
  test(`watch fault: ${name}`, async () => {
    const fixture = new Fixture();
    const observed = await fixture.watch();
    await tell(fixture);
    fixture.write("b");
    await fixture.clock.advance(1_000);
    assert.deepEqual(observed, expected);
  });
}

test("the initial-events-end annotation can be stripped", async () => {
  const fixture = new Fixture();
  fixture.write("a");
  assert.deepEqual(await fixture.watch({ sendInitialEvents: true }), ["ADDED a", "BOOKMARK!"]);
  fixture.box.stripInitialEventsEnd = true;
  assert.deepEqual(await fixture.watch({ sendInitialEvents: true }), ["ADDED a", "BOOKMARK"]);
  fixture.box.suppressBookmarks = true;
  fixture.box.stripInitialEventsEnd = false;
  assert.deepEqual(await fixture.watch({ sendInitialEvents: true }), ["ADDED a", "BOOKMARK!"]);
});

const failures: readonly {
  readonly fault: Parameters<FaultyHttp["befallRequest"]>[0];
  readonly reason: string;
  /** Whether the server applied the request. */
  readonly done: boolean;
}[] = [
  { fault: { do: "refuse", with: refusals.unauthorized }, reason: "Unauthorized", done: false },
  { fault: { do: "refuse", with: refusals.broken }, reason: "InternalError", done: false },
  { fault: { do: "unreachable" }, reason: "Unreachable", done: false },
  { fault: { do: "loseAnswer" }, reason: "Unreachable", done: true },
  { fault: { do: "swallow" }, reason: "DeadlineExceeded", done: true },
  { fault: { do: "truncate", how: "broken" }, reason: "Unreachable", done: true },
  { fault: { do: "truncate", how: "clean" }, reason: "MalformedResponse", done: true },
];

for (const { fault, reason, done } of failures) {
  test(`write fault: ${JSON.stringify(fault)}`, async () => {
    const { box, client, clock, apiServer } = new Fixture();
    box.befallRequest(fault, { only: ({ method }) => method === "POST" });
    const body: ConfigMap = { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "n", name: "a" } };
    await assert.rejects(clock.outcome(client.create(configMapType, body)), { reason });
    assert.equal(apiServer.list(configMapType).length, done ? 1 : 0);
  });
}

test("an injected Retry-After is honoured for each of the requested times", async () => {
  const { box, clock, list } = new Fixture();
  box.befallRequest({ do: "refuse", with: refusals.busy }, { times: 3 });
  const startMs = clock.monotonicMs();
  assert.equal(await clock.outcome(list), 0);
  assert.ok(clock.monotonicMs() - startMs >= 3_000);
});

test("a delayed response is overtaken by later ones", async () => {
  const fixture = new Fixture();
  fixture.box.befallRequest({ do: "delay", ms: 5_000 });
  const first = fixture.list;
  await fixture.clock.advance(1);
  fixture.write("a");
  assert.equal(await fixture.clock.outcome(fixture.list), 1);
  assert.equal(await fixture.clock.outcome(first), 0, "the earlier response arrives last");
});

test("requests hang after cut and continue after connect", async () => {
  const fixture = new Fixture();
  fixture.box.cut();
  const waiting = fixture.list;
  await fixture.clock.advance(5_000);
  assert.equal(fixture.apiServer.counts.list, 0);
  fixture.box.connect();
  assert.equal(await fixture.clock.outcome(waiting), 0);
});

test("nothing is retained after all requests have ended", async () => {
  const fixture = new Fixture();
  const observed = await fixture.watch();
  assert.equal(fixture.box.watches, 1);
  fixture.apiServer.endWatches();
  await fixture.clock.advance(1);
  assert.deepEqual([observed, fixture.box.watches, fixture.apiServer.openWatches], [["end"], 0, 0]);
});
