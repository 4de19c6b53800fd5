import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { testRuntime } from "../test-runtime.ts";
import { FakeApiServer } from "../fake-api/fake-api-server.ts";
import type { EventFault } from "./fault.ts";
import { FaultyHttp } from "./faulty-http.ts";
import { httpTo } from "./http-to.ts";

const collection = "/api/v1/namespaces/n/configmaps";

interface Asked {
  readonly target?: string;
  readonly signal?: AbortSignal;
}

/** A fake API server behind a `FaultyHttp` with a recording observer, and a watch client. */
class Fixture {
  readonly #base = testRuntime();
  readonly #apiServer = new FakeApiServer({ types: [configMapType], clock: this.#base.clock });
  /** The observed faults: the fault, `…` if it is still in progress, and the object's name. */
  readonly observed: string[] = [];
  /** Each distinct successive value of `heldEvents`. */
  readonly held: number[] = [];
  /** The object names in each received chunk, or `~` for a partial line. The last entry is how the response ended. */
  readonly received: string[] = [];
  readonly box: FaultyHttp = new FaultyHttp(this.#base.runtime, {
    chunks: "whole",
    observer: {
      onChange: () => {
        if (this.box.heldEvents !== (this.held.at(-1) ?? 0)) this.held.push(this.box.heldEvents);
      },
      onEventFault: ({ fault, line, over }) =>
        this.observed.push(`${fault.do}${over ? "" : "…"} ${namesIn(new TextDecoder().decode(line))}`),
    },
  });
  readonly #client = this.box.client(httpTo(this.#apiServer.handler));

  /** Sends a request, by default a watch from the current version, and reads the response to its end. */
  async open({ target = this.#watch, signal }: Asked = {}): Promise<void> {
    const read = async (): Promise<void> => {
      const { body } = await this.#client.request({ method: "GET", target, ...(signal && { signal }) });
      for await (const bytes of body) this.received.push(namesIn(new TextDecoder().decode(bytes)));
      this.received.push("end");
    };
    read().catch((error: unknown) => this.received.push((error as Error).message.replace(/:.*/, "")));
    await this.pass();
  }

  get #watch(): string {
    return `${collection}?watch=1&resourceVersion=${this.#apiServer.version}`;
  }

  async write(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      this.#apiServer.put<ConfigMap>({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { namespace: "n", name },
      });
    }
    await this.pass();
  }

  async bookmark(): Promise<void> {
    this.#apiServer.bookmark();
    await this.pass();
  }

  pass(ms = 1): Promise<void> {
    return this.#base.clock.advance(ms);
  }
}

function namesIn(text: string): string {
  if (!text.endsWith("\n") && text.startsWith('{"type"')) return "~";
  return Array.from(text.matchAll(/"name":"([^"]+)"/g), ([, name]) => name).join(" ");
}

const stories: readonly {
  readonly fault: EventFault;
  readonly observed: readonly string[];
  readonly received: readonly string[];
}[] = [
  { fault: { do: "drop" }, observed: ["drop a"], received: ["b"] },
  { fault: { do: "double" }, observed: ["double a"], received: ["a", "a", "b"] },
  { fault: { do: "break" }, observed: ["break a"], received: ["~", "connection reset by an injected fault"] },
  { fault: { do: "delay", ms: 10 }, observed: ["delay… a", "delay a"], received: ["a", "b"] },
];
for (const { fault, observed, received } of stories) {
  test(`${JSON.stringify(fault)} is applied to one event and reported to the observer`, async () => {
    const fixture = new Fixture();
    await fixture.open();
    fixture.box.befallEvent(fault);
    await fixture.write("a", "b");
    await fixture.pass(100);
    assert.deepEqual(fixture.observed, observed);
    assert.deepEqual(fixture.received, received);
  });
}

test("a delayed event holds back the events after it", async () => {
  const fixture = new Fixture();
  await fixture.open();
  fixture.box.befallEvent({ do: "delay", ms: 5_000 });
  await fixture.write("a", "b");
  await fixture.pass(4_000);
  assert.equal(fixture.box.heldEvents, 2);
  assert.deepEqual(fixture.observed, ["delay… a"]);
  await fixture.pass(1_000);
  assert.equal(fixture.box.heldEvents, 0);
  assert.deepEqual(fixture.received, ["a", "b"]);
  assert.equal(fixture.held.at(-1), 0, "the observer is notified");
});

test("silence holds events and the end of the stream until connect, and counts them", async () => {
  const fixture = new Fixture();
  await fixture.open();
  fixture.box.silence();
  await fixture.write("a");
  await fixture.bookmark();
  await fixture.write("b");
  fixture.box.cutWatches("clean");
  await fixture.pass();
  assert.deepEqual([fixture.held, fixture.received], [[1, 2], []], "bookmarks do not count as events");
  fixture.box.connect();
  await fixture.pass();
  assert.deepEqual(fixture.received, ["a", "", "b", "end"]);
  assert.equal(fixture.box.heldEvents, 0);
});

test("cut discards the events held during silence", async () => {
  const fixture = new Fixture();
  await fixture.open();
  fixture.box.silence();
  await fixture.write("a");
  fixture.box.cut();
  await fixture.pass();
  assert.deepEqual(fixture.received, ["connection reset by an injected fault"]);
  assert.equal(fixture.box.heldEvents, 0);
});

test("a request blocked by cut can be aborted", async () => {
  const fixture = new Fixture();
  fixture.box.cut();
  const stopping = new AbortController();
  await fixture.open({ signal: stopping.signal });
  stopping.abort(new Error("enough"));
  await fixture.pass();
  assert.deepEqual(fixture.received, ["enough"]);
});

test("an event fault skips bookmarks and lists, and can be cleared", async () => {
  const fixture = new Fixture();
  await fixture.write("a");
  fixture.box.befallEvent({ do: "drop" });
  await fixture.open({ target: collection });
  await fixture.open();
  await fixture.bookmark();
  assert.deepEqual(fixture.received, ["a", "end", ""]);
  fixture.box.spareEvents();
  await fixture.write("b");
  assert.deepEqual([fixture.received.at(-1), fixture.observed], ["b", []]);
});
