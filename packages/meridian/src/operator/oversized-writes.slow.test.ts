import assert from "node:assert/strict";
import { test } from "node:test";
import { gslbType, readFleet, type Gslb } from "@meridian/gslb";
import {
  badRequest,
  findCondition,
  ingressType,
  internalError,
  requestEntityTooLarge,
  seriesEventType,
  type ResourceType,
} from "@meridian/kube";
import { openBudgetCluster, ref, times } from "../testdata/budget-cluster.ts";
import { setBackendReady } from "../testdata/demo-objects.ts";
import { DrainTestFleet } from "../testdata/drain-fleet.ts";
import { zone } from "../testdata/simulated-cluster.ts";

for (const error of [
  requestEntityTooLarge("limit is 3145728"),
  internalError("etcdserver: request is too large"),
])
  test(`a DNSEndpoint that fails with ${error.code} for its size is never reported as up to date`, async () => {
    const { fleet, cluster, view, setHosts } = await openBudgetCluster({
      MERIDIAN_BUDGET_MIB: "50",
      MERIDIAN_BUDGET_NAMESPACE_MIB: "50",
    });
    const { client } = cluster();
    const [update, updateStatus] = [client.update.bind(client), client.updateStatus.bind(client)];
    const reported: string[] = [];
    Object.assign(client, {
      update: (type: ResourceType, object: Gslb, options?: object) =>
        type.kind === "DNSEndpoint" ? Promise.reject(error) : update(type, object, options),
      updateStatus: (type: ResourceType, object: Gslb) => {
        if (type.kind === "Gslb") {
          const { status, message } = findCondition(object.status?.conditions, "Programmed")!;
          reported.push(`${status} ${message.split("; ").at(-1)}`);
        }
        return updateStatus(type, object);
      },
    });
    // So many hosts delay the next plan until after the first retry.
    await setHosts("app", 2_000);
    await fleet.pass(15_000);
    assert.deepEqual(reported, ["False split the hosts across several Gslbs"]);
    const problem = (await view()).fleet().problems.find(({ reason }) => reason === "WriteRefused");
    assert.equal(problem?.remedy, "Split the hosts across several Gslbs.");
  });

test("a status that is too large is written with one address per host", async () => {
  const { fleet, cluster, view, settle } = await openBudgetCluster();
  const { client } = cluster();
  const [update, updateStatus] = [client.update.bind(client), client.updateStatus.bind(client)];
  const refuse = () => Promise.reject(requestEntityTooLarge("limit is 3145728"));
  Object.assign(client, {
    update: (type: ResourceType, object: Gslb, options?: object) =>
      type.kind === "DNSEndpoint" ? refuse() : update(type, object, options),
    updateStatus: (type: ResourceType, object: Gslb) =>
      Object.values(object.status?.healthyRecords ?? {}).flat().length > 1
        ? refuse()
        : updateStatus(type, object),
  });
  const body = { metadata: { annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.7,192.0.2.8" } } };
  await settle(client.patch(gslbType, ref("app"), { type: "merge", body }));
  const { status } = await fleet.complete(client.get<Gslb>(gslbType, ref("app")));
  assert.deepEqual(status?.healthyRecords, { [`app.${zone}`]: ["192.0.2.7"] });
  const problem = (await view()).fleet().problems.find(({ reason }) => reason === "WriteRefused");
  assert.equal(problem?.remedy, "Split the hosts across several Gslbs.");
});

for (const [kinds, reason] of [
  [["Gslb"], "StatusTooLarge"],
  [["Gslb", "DNSEndpoint"], "WriteRefused"],
] as const)
  test(`conditions and known hosts stay current while the ${kinds.join(" and ")} cannot hold all hosts`, async () => {
    const { fleet, cluster, view, answer, setHosts } = await openBudgetCluster();
    const { client } = cluster();
    const limited =
      (write: typeof client.update) =>
      (type: ResourceType, object: Gslb, options?: object): Promise<Gslb> =>
        kinds.some((kind) => kind === type.kind) && JSON.stringify(object).includes("app20")
          ? Promise.reject(internalError("etcdserver: request is too large"))
          : write(type, object, options);
    Object.assign(client, {
      update: limited(client.update.bind(client)),
      updateStatus: limited(client.updateStatus.bind(client)),
    });
    const stored = async () => {
      await fleet.pass(35_000);
      const { status } = await fleet.complete(client.get<Gslb>(gslbType, ref("app")));
      const reasons = ["Programmed", "Healthy"].map(
        (type) => findCondition(status!.conditions, type)!.reason,
      );
      return [...reasons, status!.serviceHealth];
    };

    await setHosts("app", 30);
    assert.deepEqual(await stored(), [reason, "Healthy", { [`app.${zone}`]: "Healthy" }]);
    assert.deepEqual(answer("app29"), answer("app"));
    const problem = (await view()).fleet().problems.find((each) => each.reason === reason);
    assert.equal(problem?.remedy, "Split the hosts across several Gslbs.");

    await fleet.complete(setBackendReady(client, "app", false));
    assert.deepEqual(await stored(), [reason, "Unhealthy", { [`app.${zone}`]: "Unhealthy" }]);

    await setHosts("app", 1);
    const both = { [`app.${zone}`]: "Unhealthy", [`app0.${zone}`]: "Unhealthy" };
    assert.deepEqual(await stored(), ["Programmed", "Unhealthy", both]);
  });

test("the commands report no NXDOMAIN or difference for hosts that cannot be stored", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
  const { client } = fleet.clusters.get("eu")!;
  const update = client.update.bind(client);
  Object.assign(client, {
    update: (type: ResourceType, object: Gslb, options?: object) =>
      object.metadata.namespace === "demo" && JSON.stringify(object).includes("app20")
        ? Promise.reject(internalError("etcdserver: request is too large"))
        : update(type, object, options),
  });
  const rules = ["app", ...times(30, (index) => `app${index}`)].map((label) => ({
    host: `${label}.${zone}`,
  }));
  const body = { spec: { defaultBackend: { service: { name: "app", port: { number: 80 } } }, rules } };
  await fleet.complete(client.patch(ingressType, ref("app"), { type: "merge", body }));
  await fleet.pass(60_000);
  assert.deepEqual([fleet.answers("app"), fleet.answers("app29")], [["eu+us"], ["eu"]]);
  const sources = [...fleet.clusters].map(([name, cluster]) => ({ name, client: cluster.client }));
  const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, sources));
  assert.deepEqual(
    view
      .fleet()
      .problems.map(({ reason }) => reason)
      .sort(),
    ["HostNotCarried", "WriteRefused"],
  );
  assert.doesNotMatch((await fleet.complete(view.host(`app29.${zone}`))).answer, /NXDOMAIN/);
});

test("a status that a policy rejects is reported by one event", async () => {
  const { fleet, cluster, settle, answer } = await openBudgetCluster();
  const { client } = cluster();
  Object.assign(client, { updateStatus: () => Promise.reject(badRequest("denied by policy")) });
  await settle(setBackendReady(client, "app", false), 120_000);
  assert.deepEqual(answer("app"), []);
  const { items } = await fleet.complete(client.list(seriesEventType, { namespace: "demo" }));
  const events = items.filter(({ reason }) => reason === "StatusRefused");
  assert.deepEqual(
    events.map(({ note, series }) => [note?.split("; ")[0], series]),
    [["the API server rejected the status: denied by policy", undefined]],
  );
});
