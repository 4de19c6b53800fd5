import assert from "node:assert/strict";
import { test } from "node:test";
import { gslbType, type Gslb } from "@meridian/gslb";
import { ingressType, namespaceType } from "@meridian/kube";
import { foreignType } from "./cluster-fixture.ts";
import { hostOf, refTo } from "./routing-helpers.ts";
import { addresses, apis, names, open, padding } from "./two-gateways.ts";

// Tests the hosts of a route with two Gateways, while the cache budget ignores the route or the Gateways.

const [left, right] = Object.values(addresses).map((ip) => `data ${ip}`);

for (const api of apis) {
  const { kind } = api.route;

  for (const ignored of [["app"], ["left"], ["left", "right"]])
    test(`${kind}: hosts keep their own addresses and follow their health while ${ignored.join(" and ")} is ignored`, async (t) => {
      const { fixture, ignore, answers } = await open(t, api);
      await ignore(ignored);
      assert.deepEqual(await answers(), [left, right]);
      for (const [service, expected] of [
        ["up", ["nodata", "nodata"]],
        ["left", ["nodata", right]],
        ["right", [left, "nodata"]],
      ] as const) {
        await fixture.setReady(service, false);
        assert.deepEqual(await answers(), expected, `${service} is down`);
        await fixture.restart();
        await fixture.settle(15_000);
        assert.deepEqual(await answers(), expected, `${service} is down after a restart`);
        await fixture.setReady(service, true);
        assert.deepEqual(await answers(), [left, right], `${service} has recovered`);
      }
    });

  test(`${kind}: an ignored Gateway accepts no further hosts, and the route can still withdraw one`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api, { labels: [...names, "other"] });
    await ignore(["left"]);
    assert.deepEqual(await answers([...names, "other"]), [left, right, "nodata"]);
    await fixture.patch(api.route, "app", { spec: api.routeSpec(["right"]) });
    assert.deepEqual(await answers(), ["nxdomain", right]);
  });

  test(`${kind}: an ignored Gateway does not keep the hosts of another one that is deleted`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await ignore(["left"]);
    await fixture.remove(api.gateway, "right");
    assert.deepEqual(await answers(), [left, "nodata"]);
  });

  test(`${kind}: a host returns to its ignored Gateway when a mistake in the route is undone`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await ignore(["left"]);
    for (const mistake of [api.routeSpec(["right"]), { rules: null, http: null }]) {
      await fixture.patch(api.route, "app", { spec: mistake });
      assert.notEqual((await answers())[0], left);
      await fixture.patch(api.route, "app", { spec: api.routeSpec(names) });
      assert.deepEqual(await answers(), [left, right]);
    }
  });

  for (const labels of [names, ["left", "other"]])
    test(`${kind}: a host that returns to its ignored Gateway follows the proxy, beside ${labels[1]}`, async (t) => {
      const { fixture, ignore, answers } = await open(t, api, { labels });
      await ignore(["left"]);
      await fixture.patch(api.route, "app", { spec: api.routeSpec(labels.slice(1)) });
      assert.deepEqual(await answers(["left"]), ["nxdomain"]);
      await fixture.patch(api.route, "app", { spec: api.routeSpec(labels) });
      assert.deepEqual(await answers(["left"]), [left]);
      await fixture.setReady("left", false);
      assert.deepEqual(await answers(["left"]), ["nodata"]);
    });

  test(`${kind}: a host returns to an ignored Gateway that accepted all hosts`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await fixture.patch(api.gateway, "left", { spec: api.gatewaySpec("left", "*") });
    await fixture.remove(api.gateway, "right");
    assert.deepEqual(await answers(), [left, left]);
    await ignore(["left"]);
    await fixture.patch(api.route, "app", { spec: api.routeSpec(["left"]) });
    assert.deepEqual(await answers(), [left, "nxdomain"]);
    await fixture.patch(api.route, "app", { spec: api.routeSpec(names) });
    assert.deepEqual(await answers(), [left, left]);
  });

  test(`${kind}: a recreated route is served only by its readable Gateways`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await ignore(["left"]);
    await fixture.remove(api.route, "app");
    assert.deepEqual(await answers(), ["nodata", "nodata"]);
    await fixture.create(api.route, "app", { spec: api.routeSpec(names) });
    assert.deepEqual(await answers(), ["nodata", right]);
  });

  test(`${kind}: a route that is recreated too large does not get the addresses of the deleted one`, async (t) => {
    const { fixture, answers } = await open(t, api);
    await fixture.remove(api.route, "app");
    assert.deepEqual(await answers(), ["nodata", "nodata"]);
    await fixture.remove(api.gateway, "left");
    await fixture.create(api.route, "app", { spec: api.routeSpec(["right"]), annotations: { padding } });
    await fixture.settle(15_000);
    assert.deepEqual(await answers(), ["nodata", "nodata"]);
  });

  test(`${kind}: the last host does not get a removed host's address while its own is unknown`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await ignore(["left"]);
    const { gateways } = (await fixture.find<Gslb>(gslbType, "app"))!.status!;
    await fixture.patchStatus(gslbType, "app", {
      gateways: gateways!.map(({ name, hosts }) => ({ name, hosts })),
    });
    await fixture.restart();
    await fixture.settle(15_000);
    await fixture.patch(api.route, "app", { spec: api.routeSpec(["left"]) });
    assert.deepEqual(await answers(), [left, "nxdomain"]);
    await fixture.restart();
    await fixture.settle(15_000);
    assert.deepEqual(await answers(), [left, "nxdomain"]);
  });

  test(`${kind}: if the status lists no Gateways, hosts of two ignored ones keep their own addresses`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await ignore(names);
    await fixture.patchStatus(gslbType, "app", { gateways: null });
    await fixture.restart();
    await fixture.settle(15_000);
    assert.deepEqual(await answers(), [left, right]);
    await fixture.patch(api.gateway, "right", { metadata: { annotations: null } });
    await fixture.settle(15_000);
    assert.deepEqual(await answers(), [left, right]);
    await fixture.setReady("right", false);
    assert.deepEqual(await answers(), [left, "nodata"]);
  });

  test(`${kind}: if the status lists no Gateways, an ignored one does not get the hosts of another`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await ignore(["left"]);
    await fixture.patchStatus(gslbType, "app", { gateways: null });
    await fixture.restart();
    await fixture.settle(15_000);
    assert.deepEqual(await answers(), [left, right]);
    await fixture.setReady("right", false);
    assert.deepEqual(await answers(), [left, "nodata"]);
  });

  // Only the first address belongs to a proxy's Service.
  for (const ip of [addresses.right, "192.0.2.9"])
    test(`${kind}: an ignored Gateway does not inherit ${ip} from the Gslb's previous Ingress`, async (t) => {
      const { fixture, ignore, answers } = await open(t, api, { labels: ["left"] });
      await ignore(["left"]);
      await fixture.ingress("app", { [hostOf("left")]: "up" });
      await fixture.patchStatus(ingressType, "app", { loadBalancer: { ingress: [{ ip }] } });
      await fixture.patch(gslbType, "app", { spec: { resourceRef: refTo(ingressType, "app") } });
      assert.deepEqual(await answers(["left"]), [`data ${ip}`]);
      await fixture.patch(gslbType, "app", { spec: { resourceRef: refTo(api.route, "app") } });
      assert.deepEqual(await answers(["left"]), ["nodata"]);
    });

  test(`${kind}: hosts of an ignored route keep their own addresses if the status lacks those of a Gateway`, async (t) => {
    const { fixture, ignore, answers } = await open(t, api);
    await ignore(["app"]);
    const { gateways } = (await fixture.find<Gslb>(gslbType, "app"))!.status!;
    const [first, { addresses: _unknown, ...second }] = gateways as [object, { addresses?: unknown }];
    await fixture.patchStatus(gslbType, "app", { gateways: [first, second] });
    await fixture.restart();
    await fixture.settle(15_000);
    assert.deepEqual(await answers(), [left, right]);
  });

  test(`${kind}: a wildcard keeps only the hosts that its ignored Gateways accepted`, async (t) => {
    const { ignore, answers } = await open(t, api, { labels: ["*"] });
    await ignore(names);
    assert.deepEqual(await answers([...names, "other"]), [left, right, "nxdomain"]);
  });

  test(`${kind}: a listed address follows the proxy of an ignored Gateway, as behind NAT`, async (t) => {
    const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.9" };
    const { fixture, ignore, answers } = await open(t, api, { labels: ["left"], annotations });
    await ignore(["left"]);
    for (const isReady of [false, true]) {
      await fixture.setReady("left", isReady);
      assert.deepEqual(await answers(["left"]), [isReady ? "data 192.0.2.9" : "nodata"]);
    }
  });
}

test("the routes of a kind stop counting once no Gslb reads it, as after a restart", async (t) => {
  const [api] = apis;
  const { fixture, ignore, answers } = await open(t, api!);
  const refused = () => fixture.cluster.operator.readings.budgets!.get("cache")!.refused.length;
  await ignore(["app"]);
  await fixture.settle(300_000);
  assert.deepEqual([refused(), await answers()], [1, [left, right]]);
  await fixture.remove(gslbType, "app");
  await fixture.settle(90_000);
  assert.equal(refused(), 0);
  await fixture.patch(api!.route, "app", { metadata: { annotations: null } });
  await fixture.gslb("app", refTo(api!.route, "app"));
  assert.deepEqual(await answers(), [left, right]);
});

test("a kind keeps counting while its objects leave no room for the Gslb that reads it", async (t) => {
  const [api] = apis;
  const { fixture } = await open(t, api!);
  await fixture.remove(gslbType, "app");
  await fixture.create(api!.route, "new", { spec: { parentRefs: [{ name: "missing" }] } });
  await fixture.gslb("new", refTo(api!.route, "new"));
  await fixture.settle();
  // They are small enough to take precedence over a Gslb without hosts.
  const annotations = { padding: ",".repeat(3_000) };
  for (let index = 0; index < 25; index++)
    await fixture.create(api!.gateway, `other${index}`, { annotations });
  await fixture.settle(20_000);
  const reports = () => fixture.logged.filter(({ message }) => message.includes("cache budget"));
  const before = reports();
  assert.match(JSON.stringify(before), /Gslb default\/new is ignored/);
  await fixture.settle(600_000);
  assert.deepEqual(reports(), before);
});

test("a kind stops counting when its only Gslb refers to another kind", async (t) => {
  const { fixture, ignore } = await open(t, apis[0]!);
  await ignore(["app"]);
  await fixture.ingress("app", { [hostOf("left")]: "up" });
  await fixture.patch(gslbType, "app", { spec: { resourceRef: refTo(ingressType, "app") } });
  await fixture.settle(90_000);
  assert.deepEqual(fixture.cluster.operator.readings.budgets!.get("cache")!.refused, []);
});

test("a large route that another namespace refers to leaves room for new Gslbs", async (t) => {
  const api = apis[0]!;
  const { fixture, answers } = await open(t, api, { labels: ["left"] });
  await fixture.create(namespaceType, "tenant");
  await fixture.create(api.route, "large", { spec: api.routeSpec(["right"]) });
  await fixture.gslb(
    "large",
    { ...refTo(api.route, "large"), namespace: "default" },
    { namespace: "tenant" },
  );
  await fixture.settle();
  await fixture.patch(api.route, "large", { metadata: { annotations: { padding } } });
  await fixture.ingress("new", { [hostOf("new")]: "up" });
  await fixture.gslb("new", refTo(ingressType, "new"));
  await fixture.settle(30_000);
  assert.deepEqual(await answers([...names, "new"]), [left, right, left]);
});

test("a host does not get the address of a Gateway whose listener failed before the route was ignored", async (t) => {
  const api = apis[0]!;
  const { fixture, ignore, answers } = await open(t, api);
  const conditions = [{ type: "Programmed", status: "False", reason: "Invalid", message: "" }];
  await fixture.patchStatus(api.gateway, "right", { listeners: [{ name: "right", conditions }] });
  assert.deepEqual(await answers(), [left, "nodata"]);
  await ignore(["app"]);
  assert.deepEqual(await answers(), [left, "nodata"]);
});

test("an ignored Gateway that has refused the route does not return when the route is ignored too", async (t) => {
  const api = apis[0]!;
  const { fixture, ignore, answers } = await open(t, api, { labels: ["right"] });
  await fixture.patch(api.gateway, "left", { spec: api.gatewaySpec("left", "*") });
  assert.deepEqual(await answers(["right"]), [`data ${addresses.left},${addresses.right}`]);
  await ignore(["left"]);
  const conditions = [{ type: "Accepted", status: "False", reason: "NotAllowedByListeners", message: "" }];
  await fixture.patchStatus(api.route, "app", { parents: [{ parentRef: { name: "left" }, conditions }] });
  assert.deepEqual(await answers(["right"]), [right]);
  await ignore(["app"]);
  assert.deepEqual(await answers(["right"]), [right]);
});

test("a host that a ListenerSet adds to an ignored Gateway stays served when the route is ignored too", async (t) => {
  const api = apis[0]!;
  const listenerSet = foreignType("gateway.networking.k8s.io", "v1", "ListenerSet");
  const setSpec = (label: string) => ({ parentRef: { name: "left" }, ...api.gatewaySpec("set", label) });
  const { fixture, ignore, answers } = await open(t, api, { labels: ["left", "other"] });
  await fixture.define(listenerSet);
  await fixture.create(listenerSet, "set", { spec: setSpec("left") });
  await fixture.patch(api.route, "app", { spec: { parentRefs: [{ kind: "ListenerSet", name: "set" }] } });
  await fixture.settle(60_000);
  await ignore(["left"]);
  await fixture.patch(listenerSet, "set", { spec: setSpec("*") });
  assert.deepEqual(await answers(["left", "other"]), [left, left]);
  await ignore(["app"]);
  assert.deepEqual(await answers(["left", "other"]), [left, left]);
});

test("the status does not repeat a long list of a Gateway's addresses", async (t) => {
  const api = apis[0]!;
  const { fixture } = await open(t, api, { labels: ["left"] });
  const listed = async () => (await fixture.find<Gslb>(gslbType, "app"))!.status!.gateways;
  assert.deepEqual(await listed(), [{ name: "Gateway default/left", addresses: [addresses.left] }]);
  const many = Array.from({ length: 100 }, (_, index) => ({ value: `198.51.100.${index}` }));
  await fixture.patchStatus(api.gateway, "left", { addresses: many });
  await fixture.settle();
  assert.deepEqual(await listed(), [{ name: "Gateway default/left" }]);
});
