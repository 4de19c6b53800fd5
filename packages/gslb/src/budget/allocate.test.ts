import assert from "node:assert/strict";
import { test } from "node:test";
import { allocate, type Demand } from "./allocate.ts";

const limits = { totalBytes: 100, namespaceBytes: 80, objectBytes: 60 };
let created = 10;

function demand(
  kind: Demand["kind"],
  key: string,
  [bytes, heldBytes = 0]: readonly [number, number?],
): Demand {
  const [namespace, name] = key.split("/") as [string, string];
  return { kind, namespace, name, since: String(created++), bytes, heldBytes };
}

const gslb = (key: string, bytes: number, heldBytes = 0) => demand("Gslb", key, [bytes, heldBytes]);
const endpoint = (key: string, bytes: number) => demand("DNSEndpoint", key, [bytes]);

/** Also checks that the order of the demands makes no difference. */
function refused(...demands: Demand[]): string[] {
  const [forwards, backwards] = [demands, demands.toReversed()].map((each) =>
    [...allocate(each, limits).refusals]
      .map(
        ([{ namespace, name }, { limit, grantedBytes }]) => `${namespace}/${name} ${limit} ${grantedBytes}`,
      )
      .sort(),
  );
  assert.deepEqual(forwards, backwards);
  return forwards!;
}

test("demands that exactly fill each limit are granted", () => {
  assert.deepEqual(refused(gslb("a/x", 60), endpoint("a/y", 20), gslb("b/x", 20)), []);
});

test("a Gslb gets all of its new hosts or none, and leaves the room to others", () => {
  assert.deepEqual(refused(gslb("a/x", 61, 5), gslb("a/y", 60)), ["a/x objectBytes 5"]);
});

test("a DNSEndpoint gets what is left of its namespace's share, after the older ones", () => {
  assert.deepEqual(refused(endpoint("a/z", 50), endpoint("a/y", 50), gslb("b/x", 20)), [
    "a/y namespaceBytes 30",
  ]);
});

test("one namespace's DNSEndpoints do not block new hosts while the caches take part of the total", () => {
  const demands = [endpoint("a/x", 40), endpoint("a/y", 40), gslb("b/x", 5)];
  assert.deepEqual(
    [...allocate(demands, limits, { cacheBytes: 30 }).refusals],
    [[demands[1], { limit: "totalBytes", grantedBytes: 25 }]],
  );
});

test("served static records come before new ones, even those of a namespace that uses less", () => {
  const grants = (demands: Demand[], servedBytes: number, cacheBytes = 0) => {
    const { refusals } = allocate(demands, limits, {
      cacheBytes,
      servedStatic: new Map([["a", servedBytes]]),
    });
    return demands.map((each) => refusals.get(each)?.grantedBytes ?? each.bytes);
  };
  const demands = [endpoint("a/x", 40), endpoint("a/y", 30), endpoint("b/x", 50)];
  assert.deepEqual(grants(demands, 0), [40, 10, 50]);
  assert.deepEqual(grants(demands, 70), [40, 30, 30]);
  assert.deepEqual(grants(demands, 60), [40, 20, 40], "records that were added since are new");
  assert.deepEqual(grants([...demands, gslb("c/x", 50, 50)], 70), [40, 13, 0, 50], "served hosts come first");
  assert.deepEqual(grants([...demands, gslb("c/x", 31, 31)], 70), [40, 30, 0, 31], "they may grow a little");
  const dominant = [endpoint("a/x", 40), endpoint("a/y", 40), gslb("b/x", 5)];
  assert.deepEqual(grants(dominant, 70, 30), [40, 25, 5], "one namespace cannot block all new hosts");
});

test("challenges have a reserve beyond all limits, which one namespace cannot use up", () => {
  const challenge = (key: string, bytes: number) => ({ ...endpoint(key, bytes), isChallenge: true });
  const flood = [challenge("b/x", 0.5), challenge("b/y", 0.5)];
  assert.deepEqual(refused(gslb("a/x", 110, 110), ...flood, challenge("a/y", 0.25), endpoint("c/x", 0.25)), [
    "b/y totalBytes 0",
    "c/x totalBytes 0",
  ]);
});

test("the namespace that uses most is refused first, even if its objects are older", () => {
  assert.deepEqual(refused(gslb("a/x", 40), gslb("a/y", 40), gslb("b/x", 30)), ["a/y totalBytes 0"]);
});

test("served hosts are kept before anything else, even above a share", () => {
  assert.deepEqual(refused(endpoint("b/x", 30), gslb("b/y", 1), gslb("a/x", 90, 90)), [
    "b/x totalBytes 10",
    "b/y totalBytes 0",
  ]);
  assert.deepEqual(refused(gslb("a/x", 60, 60), gslb("b/x", 60, 60)), []);
});

test("served hosts far above the budget are dropped in the namespace that holds most", () => {
  assert.deepEqual(refused(gslb("a/x", 50, 50), gslb("a/y", 50, 50), gslb("b/x", 40, 40)), [
    "a/y namespaceBytes 0",
  ]);
});

test("health checks stop before hosts are dropped", () => {
  const checked = { ...gslb("a/x", 110, 110), uncheckedBytes: 100 };
  assert.deepEqual(refused(checked, gslb("a/y", 20, 20)), ["a/x objectBytes 100"]);
  assert.deepEqual(refused(checked, gslb("a/y", 21, 21)), ["a/x objectBytes 100", "a/y namespaceBytes 0"]);
});

test("the same hosts stay dropped while their statuses are cleared one by one", () => {
  const served = Array.from({ length: 16 }, (_, at) => ({ ...gslb(`a/g${at}`, 10, 10), uncheckedBytes: 9 }));
  const dropped = (demands: Demand[]) => refused(...demands).filter((each) => each.endsWith(" 0"));
  for (const cleared of [[], [15], [15, 14], [13], [15, 14, 13]]) {
    const demands = served.map(({ uncheckedBytes, ...each }, at) =>
      cleared.includes(at) ? { ...each, heldBytes: 0 } : { ...each, uncheckedBytes },
    );
    assert.deepEqual(
      dropped(demands),
      ["a/g13", "a/g14", "a/g15"].map((key) => `${key} namespaceBytes 0`),
    );
  }
});

test("new Services take a namespace at most 20% past its limit, oldest Gslb first", () => {
  const growing = (key: string, bytes: number) => ({ ...gslb(key, bytes, bytes), previousBytes: 30 });
  assert.deepEqual(refused(growing("a/x", 50), growing("a/y", 46), endpoint("b/x", 4)), []);
  assert.deepEqual(refused(growing("a/x", 50), growing("a/y", 50), endpoint("b/x", 4)), [
    "a/y namespaceBytes 30",
  ]);
});
