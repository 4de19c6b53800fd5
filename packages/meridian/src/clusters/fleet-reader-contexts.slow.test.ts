import assert from "node:assert/strict";
import { test } from "node:test";
import { KubeClient } from "@meridian/controller";
import {
  customResourceDefinitions,
  dnsEndpointType,
  gslbType,
  legacyGslbType,
  readFleet,
  type Diagnosis,
  type Gslb,
} from "@meridian/gslb";
import { formatMicroTime, leaseType, namespaceType, roleBindingType, roleType } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { explanationText } from "../diagnosis/explanation-text.ts";
import { readHostReport } from "../diagnosis/host-report.ts";
import { statusText } from "../diagnosis/status-text.ts";
import { checkedPreview } from "../drain/dry-run.ts";
import { installCrds } from "../playground/cluster/install-crds.ts";
import { zone } from "../testdata/drain-fleet.ts";
import {
  app,
  main,
  openReaderFleet,
  reasons,
  rowOf,
  states,
  type Context,
} from "../testdata/reader-fleet.ts";

const backend = { service: { name: "app", port: { number: 80 } } };
const wildcardGslb = {
  apiVersion: "k8gb.io/v1beta1",
  kind: "Gslb",
  metadata: { namespace: "demo", name: "wild", annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.2" } },
  spec: {
    strategy: { type: "roundRobin" },
    ingress: {
      rules: [{ host: `*.${zone}`, http: { paths: [{ pathType: "Prefix", path: "/", backend }] } }],
    },
  },
};

/** Creates the objects of a k8gb cluster `za`, and checks how it looks before its Gslb is reconciled. */
async function installK8gb(runtime: Runtime, { client }: Context): Promise<void> {
  const crds = customResourceDefinitions.filter(({ spec }) => spec.group !== gslbType.group);
  await installCrds(runtime, client, crds);
  await client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name: "demo" } });
  const metadata = { namespace: "demo", name: "app", labels: { "k8gb.absa.oss/dnstype": "local" } };
  const gslb = {
    apiVersion: "k8gb.absa.oss/v1beta1",
    kind: "Gslb",
    metadata,
    spec: { strategy: { type: "roundRobin" } },
  };
  const status = { geoTag: "za", healthyRecords: {}, serviceHealth: { [app]: "Healthy" } };
  const created: Gslb = await client.create(legacyGslbType, gslb);
  const unreconciled = await readFleet(runtime, [{ name: "new", client }]);
  assert.deepEqual(
    [reasons(unreconciled), unreconciled.fleet().clusters[0]?.detail],
    [["NoOperator new"], "none"],
  );
  assert.match(
    (await unreconciled.host(app)).clusters[0]!.problem!,
    /: demo\/app \(no operator has reconciled it\)$/,
  );
  await client.updateStatus<Gslb>(legacyGslbType, { ...created, status });
  const endpoints = [
    { dnsName: `localtargets-${app}`, recordType: "A", targets: ["192.0.2.3"] },
    {
      dnsName: app,
      recordType: "A",
      targets: ["192.0.2.3", "192.0.2.1"],
      labels: { strategy: "roundRobin" },
    },
  ];
  const endpoint = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata,
    spec: { endpoints },
  };
  await client.create(dnsEndpointType, endpoint);
}

test("copes with k8gb, missing CRDs, partial RBAC, duplicate contexts and unreachable clusters", async (t) => {
  const { fleet, runtime, source, all, read, watch, bareServer } = await openReaderFleet({
    eu: "keyless",
    us: "keyless",
  });
  const k8gb = await fleet.complete(bareServer(7));

  await t.test("a cluster without the CRDs", async () => {
    assert.deepEqual(reasons(await read([k8gb])), ["NotInstalled bare-7"]);
  });

  await t.test("k8gb's addresses are attributed only to known clusters", async () => {
    await fleet.complete(installK8gb(runtime, k8gb));
    // The other address belongs to the only cluster that was not read, or else to none that is known.
    assert.deepEqual(rowOf(await read([k8gb]), app).shares, { za: 0.5 });
    assert.equal(
      (await fleet.complete((await read([k8gb])).host(app))).answer,
      `${app} is answered from za: 192.0.2.3, and from unidentified clusters: 192.0.2.1`,
    );
    assert.deepEqual(rowOf(await read([k8gb, { ...source("gone", 9), geoTag: "eu" }]), app).shares, {
      za: 0.5,
      eu: 0.5,
    });
  });

  await t.test("two k8gb clusters with one geo tag", async () => {
    const twin = await fleet.complete(bareServer(8));
    await fleet.complete(installK8gb(runtime, twin));
    assert.deepEqual(reasons(await read([k8gb, source("again", 7), twin])), ["DuplicateGeoTag za (bare-8)"]);
  });

  await t.test("differences from k8gb become errors as they age", async () => {
    const severities = async (): Promise<readonly string[]> =>
      (await read([all[0]!, k8gb]))
        .fleet()
        .problems.map(({ severity, message }) => `${severity}: ${message}`);
    const missing = `error: za answers NXDOMAIN for ${main}: it serves no Gslb for the name`;
    const differ = `eu and za give different answers for ${app}`;
    await fleet.pass(20_000);
    assert.deepEqual(await severities(), [missing, `warning: ${differ}`]);
    await fleet.pass(21_000);
    assert.deepEqual((await severities()).toSorted(), [`error: ${differ}`, missing]);
  });

  await t.test("Meridian, k8gb and failed contexts in one fleet", async () => {
    const sources = [
      all[0]!,
      source("again", 1),
      k8gb,
      source("gone", 9),
      { name: "typo", client: new Error("no such context") },
    ];
    const startedMs = fleet.simulation.nowMs;
    const mixed = await read(sources);
    assert.ok(fleet.simulation.nowMs - startedMs < 6000);
    assert.deepEqual(states(mixed), ["eu reachable", "us unread", "za reachable"]);
    assert.deepEqual(
      mixed
        .fleet()
        .unmatchedContexts?.map(({ name, state }) => `${name} ${state}`)
        .sort(),
      ["gone failed", "typo failed"],
    );
    assert.match(mixed.fleet().summary, /^3 clusters serve /);
    assert.deepEqual(mixed.fleet().clusters[0]?.contexts, ["prod-eu", "again"]);
    assert.deepEqual(reasons(mixed), [
      "ClusterUnreadable gone",
      "ClusterUnreadable typo",
      "AnswersDiffer",
      "AnswersDiffer",
    ]);
    const { groups } = await fleet.complete(mixed.host(app));
    assert.deepEqual(
      groups.map(({ clusters, picked }) => [clusters, picked]),
      [
        [["eu"], ["eu", "us"]],
        [["za"], ["eu", "za"]],
      ],
    );
    assert.equal(
      (await read([k8gb])).preview({ action: "drain", cluster: "za" }).stays[0]?.reason,
      "Unknown",
    );

    const refused = (view: Diagnosis, cluster: string) => () =>
      checkedPreview(view, { action: "drain", cluster }, fleet.now);
    assert.throws(refused(await read([all[0]!]), "us"), /would have no effect: .* without the key/);
    assert.throws(refused(mixed, "mars"), { code: "Usage" });
    assert.throws(refused(await read([source("gone", 9)]), "eu"), /gone cannot be read/);
  });

  await t.test("a user who may read only one namespace", async () => {
    const tenant = [source("eu", 1, "tenant")];
    assert.deepEqual(states(await read(tenant)), ["eu failed"]);
    const rbac = {
      apiVersion: "rbac.authorization.k8s.io/v1",
      metadata: { namespace: "demo", name: "tenant" },
    };
    const apiGroup = "rbac.authorization.k8s.io";
    const rules = [{ apiGroups: ["k8gb.io", "externaldns.k8s.io"], resources: ["*"], verbs: ["list"] }];
    const binding = {
      roleRef: { apiGroup, kind: "Role", name: "tenant" },
      subjects: [{ apiGroup, kind: "User", name: "tenant" }],
    };
    await fleet.complete(all[0]!.client.create(roleType, { ...rbac, kind: "Role", rules }));
    await fleet.complete(
      all[0]!.client.create(roleBindingType, { ...rbac, kind: "RoleBinding", ...binding }),
    );
    await fleet.pass(1000);
    const partial = await read(tenant);
    assert.deepEqual(reasons(partial), ["PartialAccess eu"]);
    assert.match(partial.fleet().problems[0]!.message, /list configmaps, get leases/);
    const detail = await fleet.complete(partial.host(main));
    assert.deepEqual(
      [detail.reason, detail.clusters[0]?.chain[0]?.text],
      ["eu is healthy and is the primary", "1 Service"],
    );
    assert.match((await fleet.complete(partial.timeline(main))).missing[0]!.reason, /Forbidden/);
    assert.equal(partial.fleet().clusters[0]?.detail, "full");
    const leases = { ...rbac, metadata: { namespace: "k8gb", name: "tenant" } };
    const leaseRules = [{ apiGroups: ["coordination.k8s.io"], resources: ["leases"], verbs: ["get"] }];
    await fleet.complete(all[0]!.client.create(roleType, { ...leases, kind: "Role", rules: leaseRules }));
    await fleet.complete(
      all[0]!.client.create(roleBindingType, { ...leases, kind: "RoleBinding", ...binding }),
    );
    await fleet.pass(1000);
    assert.match((await read(tenant)).fleet().problems[0]!.message, /list configmaps$/);
    const unwatched = await watch(tenant);
    await fleet.pass(1000);
    assert.deepEqual([states(unwatched)[0], rowOf(unwatched, main).stale], ["eu stale", true]);
  });

  await t.test("a Lease that the operator does not use is ignored", async () => {
    const metadata = { namespace: "k8gb", name: "meridian-operator" };
    const spec = { holderIdentity: "us", leaseDurationSeconds: 15, renewTime: formatMicroTime(0) };
    await fleet.complete(
      all[1]!.client.create(leaseType, {
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        metadata,
        spec,
      }),
    );
    assert.deepEqual(reasons(await read()), []);
  });
});

test("matches contexts to clusters, and names to wildcard hosts", async (t) => {
  const { fleet, runtime, source, all, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const [eu, us] = [all[0]!, all[1]!];
  // Only us serves a second zone, which is below the first.
  fleet.kill("us");
  await fleet.start("us", { DNS_ZONES: `example.com:${zone}:30;example.com:sub.${zone}:30` });
  await fleet.complete(us.client.create(gslbType, wildcardGslb));
  await fleet.pass(5000);
  const explained = async (sources: readonly Context[], host: string): Promise<string> => {
    const clusters = sources.map((each) => ({ ...each, namespace: undefined }));
    const report = readHostReport(
      runtime,
      { clusters, [Symbol.asyncDispose]: async () => {} },
      {
        host,
        query: async (server) => [{ type: "A", outcome: `from ${server?.address}`, addresses: [] }],
      },
    );
    return explanationText(await fleet.complete(report), { now: fleet.now, verbose: false }).join("\n");
  };

  await t.test("a context that is down is one row, and its match is marked as a guess", async () => {
    const down = source("arn:aws:eks:eu-west-1:1:cluster/prod-us", 9);
    const view = await read([eu, down]);
    assert.deepEqual(states(view), ["eu reachable", "us failed"]);
    assert.match(
      statusText(view.fleet(), undefined).join("\n"),
      /^2 clusters serve 3 hosts; us cannot be read; [^]*\nerror: .*\(ClusterUnreadable\)\n  since: \S+ or earlier\n  fix: /,
    );
    const { contexts, presumedContext } = view.fleet().clusters[1]!;
    assert.deepEqual([contexts, presumedContext], [[], down.name]);
    assert.match(view.fleet().problems[0]!.message, /^context arn:\S+ cannot be read/);
    assert.match(
      await explained([eu, down], app),
      /\ncluster us\n +answer +A from 10\.0\.0\.2\n +failed +context arn:\S+ \(presumably this cluster\): /,
    );
    const two = await read([eu, source("a", 9), source("b", 10)]);
    assert.match(
      statusText(two.fleet(), undefined).join("\n"),
      /^2 clusters serve [^]*\ncluster\/us +unread .*\ncontext\/a +failed .*\ncontext\/b +failed /,
    );
    const expired = {
      name: "old",
      client: new KubeClient(runtime, { origin: eu.client.origin, token: "expired" }),
    };
    assert.deepEqual(states(await read([eu, expired])), ["eu reachable", "us unread"]);
  });

  await t.test("a wildcard covers the names that it covers in DNS", async () => {
    const view = await read();
    assert.deepEqual(
      view
        .fleet()
        .clusters[1]?.zones.map((each) => each.zone)
        .sort(),
      [zone, `sub.${zone}`],
    );
    const hostOf = async (name: string): Promise<string> => (await fleet.complete(view.host(name))).host;
    assert.deepEqual(
      [
        await hostOf(`A.b.${zone}.`),
        await hostOf(`x.${app}`),
        await hostOf(zone),
        await hostOf(`x.sub.${zone}`),
      ],
      [`*.${zone}`, `x.${app}`, zone, `x.sub.${zone}`],
    );
    assert.match(await explained(all, `x.${zone}`), /^x\.\S+ \(wildcard \*\.\S+\) is answered from us/);
    assert.match(
      await explained(all, "app.example.org"),
      /not in a zone that the cluster serves \(cloud\.example\.com\)/,
    );
  });
});
