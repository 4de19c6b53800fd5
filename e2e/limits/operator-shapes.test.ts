import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createSocket } from "node:dgram";
import { writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { test } from "node:test";
import { ChildServer, meridianCommand } from "../../test/support/child-server.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePort } from "../../test/support/free-port.ts";
import { hostOf } from "../harness/application.ts";
import { startLimitsCluster } from "../harness/limited-operator.ts";
import { describeLimits, folder, image, server, untilLogged, zoneHead } from "./harness.ts";
import {
  addressRecords,
  application,
  applyRecords,
  createApplication,
  pathTo,
  setHosts,
} from "./operator-objects.ts";
import { paddedQuery, pipeline } from "./tcp-clients.ts";

const manyLabels = "a.".repeat(110);

await describeLimits("the operator with unusual input", () => {
  for (const [limitMiB, count] of [
    [256, 23_000],
    [128, 11_500],
  ] as const)
    test(`the operator loads a geo map that is just within the YAML limit for ${limitMiB} MiB`, async () => {
      await using cluster = await startLimitsCluster(image);
      await createApplication(cluster);
      const networks = Array.from(
        { length: count },
        (_, at) => `  10.${at >> 8}.${at & 255}.0/24: [eu, us]\n`,
      );
      await writeFile(`${folder}/geo.yaml`, `networks:\n${networks.join("")}`);
      await cluster.kubectl(`-n e2e create configmap meridian-geo-map --from-file=${folder}/geo.yaml`);
      await using operator = await cluster.startOperator({ memoryLimitBytes: limitMiB * 2 ** 20 });
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
      assert.match(await operator.metrics(), new RegExp(`^meridian_dns_geo_map_entries ${count}$`, "m"));
    });

  test("the operator truncates 90 MB of standings from polled peers under 128 MiB", async () => {
    const port = await freePort();
    const addresses = Array.from(
      { length: 1_000 },
      (_, at) => `"address=2001:db8:1111:2222:3333:4444:5555:${1_000 + at}"`,
    ).join(" ");
    const reports = Array.from({ length: 300 }, (_, at) => {
      const host = `h${at}.cloud.example.com`;
      const hash = createHash("sha256").update(host).digest("hex").slice(0, 32);
      return `host-${hash}.--cluster._localtargets TXT "host=${host}" ${addresses}\n`;
    });
    await writeFile(
      `${folder}/reports.zone`,
      `$ORIGIN cloud.example.com.\n${zoneHead}* A 192.0.2.2\n${reports.join("")}`,
    );
    await using _peer = await ChildServer.start(
      [
        ...meridianCommand,
        "dns",
        `--zone-file=${folder}/reports.zone`,
        `--listen=${server}:${port}`,
        "--no-rate-limit",
      ],
      /^Serving/m,
    );
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await cluster.kubectl("-n e2e annotate gslbs.k8gb.io web meridian/when-all-down=all");
    await setHosts(cluster, 300);
    const peers = "abcdef".split("");
    await using operator = await cluster.startOperator({
      memoryLimitBytes: 128 * 2 ** 20,
      args: [`--peers=${peers.map((tag) => `${tag}=${server}:${port}`).join()}`],
      env: { EXT_GSLB_CLUSTERS_GEO_TAGS: peers.join() },
    });
    await eventually(
      "all peers have been polled",
      async () => {
        const conditions = await cluster.kubectl(
          "-n e2e get gslbs.k8gb.io web -o jsonpath={.status.conditions}",
        );
        assert.match(conditions, /300 hosts are affected.*all peers are reachable/);
      },
      // The poll takes about 25 s of CPU time, and other test files share the cores.
      { withinMs: 300_000 },
    );
    await operator.untilAnswered("localtargets-h299.cloud.example.com", ["192.0.2.1"]);
    assert.match(await operator.metrics(), /^meridian_budget_refused\{kind="Addresses".*\} 1$/m);
  });

  test("a host fails over while its objects have too many labels, and no label is lost", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    const patch = async (kind: string, body: object, name = "web") => {
      await writeFile(`${folder}/patch.json`, JSON.stringify(body));
      await cluster.kubectl(`-n e2e patch ${kind} ${name} --type=merge --patch-file=${folder}/patch.json`);
    };
    const get = (kind: string, path: string) =>
      cluster.kubectl(`-n e2e get ${kind} web -o jsonpath={${path}}`);
    const labels = (value: string | null) =>
      Object.fromEntries(Array.from({ length: 6_000 }, (_, index) => [`a${index}`, value]));
    const kinds = ["gslbs.k8gb.io", "ingress", "dnsendpoint"];
    await using operator = await cluster.startOperator();
    await eventually("the status is written", async () =>
      assert.match(await get("gslbs.k8gb.io", ".status.serviceHealth"), /"Healthy"/),
    );

    for (const kind of kinds) await patch(kind, { metadata: { labels: labels("") } });
    await patch("ingress", { metadata: { labels: { app: "web" } } });
    await patch("gslbs.k8gb.io", { spec: { resourceRef: { name: null, matchLabels: { app: "web" } } } });
    await untilLogged(operator.container, /metadata.labels of DNSEndpoint e2e\/web has over 5000 entries/);
    for (const ready of [false, true]) {
      await patch(
        "endpointslice",
        { endpoints: [{ addresses: ["10.0.0.1"], conditions: { ready } }] },
        "web-1",
      );
      await operator.untilAnswered(`localtargets-${hostOf(application)}`, ready ? ["192.0.2.1"] : []);
      await eventually("the limit is reported", async () => {
        const conditions = await get("gslbs.k8gb.io", ".status.conditions");
        assert.match(conditions, /all references are resolved/);
        assert.match(conditions, /the operator rejected the DNSEndpoint: metadata.labels/);
        assert.match(await operator.metrics(), /^meridian_budget_refused\{.*limit="map"\} 1$/m);
      });
    }
    for (const kind of kinds) {
      assert.equal((await get(kind, ".metadata.labels")).match(/"a\d+"/g)?.length, 6_000);
      await patch(kind, { metadata: { labels: labels(null) } });
    }
    await eventually("the reports have ended", async () => {
      assert.doesNotMatch(await get("gslbs.k8gb.io", ".status.conditions"), /5000 entries/);
      assert.doesNotMatch(await operator.metrics(), /limit="map"/);
    });
  });

  test("a host keeps following its Service after its Ingress has become too complex, also after a restart", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    for (const isRestart of [false, true]) {
      await using operator = await cluster.startOperator();
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
      if (!isRestart) {
        const paths = Array.from({ length: 5_000 }, (_, index) => pathTo(`s${index % 500}`));
        const hosts = Array.from({ length: 5_000 }, (_, index) => ({ host: `h${index}.cloud.example.com` }));
        const rules = [
          { host: hostOf(application), http: { paths: [pathTo("web")] } },
          { http: { paths } },
          ...hosts,
        ];
        await writeFile(`${folder}/patch.json`, JSON.stringify({ spec: { rules } }));
        await cluster.kubectl(`-n e2e patch ingress web --type=merge --patch-file=${folder}/patch.json`);
      }
      await untilLogged(operator.container, /Ingress e2e\/web has too many combinations/);
      await eventually("the refusal is reported", async () => {
        assert.match(await cluster.kubectl("-n e2e get gslbs.k8gb.io web -o json"), /"reason": "TooComplex"/);
        assert.match(
          await operator.metrics(),
          /^meridian_gslb_false_conditions\{.*name="web".*reason="TooComplex"\} 1$/m,
        );
      });
      for (const ready of [false, true]) {
        const patch = JSON.stringify([
          { op: "replace", path: "/endpoints/0/conditions/ready", value: ready },
        ]);
        await cluster.kubectl(`-n e2e patch endpointslice web-1 --type=json -p ${patch}`);
        await operator.untilAnswered(`localtargets-${hostOf(application)}`, ready ? ["192.0.2.1"] : []);
      }
    }
  });

  test("300 refused Gslbs can refer to one large Ingress, also at a restart", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "large" };
    const rules = Array.from({ length: 9_500 }, (_, index) => ({
      host: `h${index}.cloud.example.com`,
      http: { paths: [pathTo(`s${index}`)] },
    }));
    const { name, ...type } = resourceRef;
    await cluster.kubectl(
      "-n default create -f -",
      JSON.stringify({ ...type, metadata: { name }, spec: { rules } }),
    );
    const items = Array.from({ length: 300 }, (_, index) => ({
      apiVersion: "k8gb.io/v1beta1",
      kind: "Gslb",
      metadata: { name: `g${index}` },
      spec: { resourceRef, strategy: { type: "roundRobin" } },
    }));
    for (const isRestart of [false, true]) {
      await using operator = await cluster.startOperator();
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
      if (!isRestart)
        await cluster.kubectl(
          "-n default create -f -",
          JSON.stringify({ apiVersion: "v1", kind: "List", items }),
        );
      await untilLogged(operator.container, /(an object exceeds the memory budget.*){3}/s);
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    }
  });

  test("the memory of deleted records is available for new hosts", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await using operator = await cluster.startOperator();
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    for (const name of "abcd") await applyRecords(cluster, name, addressRecords(name, 15_000));
    await operator.untilAnswered("d-14999.cloud.example.com", ["192.0.2.3"]);
    await cluster.kubectl("-n default delete dnsendpoints a b c d");
    await setHosts(cluster, 8_500);
    await eventually(
      "the status lists the new hosts",
      async () => {
        const health = "jsonpath={.status.serviceHealth.h8499\\.cloud\\.example\\.com}";
        assert.equal(await cluster.kubectl(`-n e2e get gslbs.k8gb.io web -o ${health}`), "Healthy");
      },
      { withinMs: 120_000 },
    );
    await operator.untilAnswered("h8499.cloud.example.com", ["192.0.2.1"]);
  });

  test("a full budget of records can be replaced by other names, and displaced by older objects", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await using operator = await cluster.startOperator();
    const applyFive = async (group: string, length: number, labels = "") => {
      for (const name of [0, 1, 2, 3, 4].map((at) => group + at))
        await applyRecords(cluster, name, addressRecords(labels + name, length));
    };
    for (const group of "ab") await applyFive(group, 0);
    await applyFive("c", 900, manyLabels);
    await operator.untilAnswered(`${manyLabels}c4-899.cloud.example.com`, ["192.0.2.3"]);
    await applyFive("c", 15_000);
    await operator.untilAnswered("c4-14999.cloud.example.com", ["192.0.2.3"]);
    for (const group of "ba") await applyFive(group, 15_000);
    await operator.untilAnswered("a3-14999.cloud.example.com", ["192.0.2.3"]);
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
  });

  test("the operator stays up under 128 MiB through a backlog of updates to large DNSEndpoints", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await using operator = await cluster.startOperator({ memoryLimitBytes: 128 * 2 ** 20 });
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    for (let at = 0; at < 12; at++)
      await applyRecords(cluster, `large-${at}`, addressRecords(`large-${at}`, 11_000));
    await operator.container.signal("SIGSTOP");
    for (let round = 0; round < 5; round++)
      await cluster.kubectl(`-n default annotate dnsendpoints --all --overwrite round=${round}`);
    await applyRecords(cluster, "large-0", addressRecords("last", 1));
    await operator.container.signal("SIGCONT");
    await operator.untilAnswered("last-0.cloud.example.com", ["192.0.2.3"]);
  });

  test("the operator starts beside refused DNSEndpoints that are many times larger when decoded", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    // V8 stores a numeric key in an array of that length.
    const entries = Array(25_000).fill({ labels: { 34: "" } });
    for (let at = 0; at < 25; at++) await applyRecords(cluster, `large-${at}`, entries);
    await using operator = await cluster.startOperator();
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    assert.match(await operator.metrics(), /^meridian_budget_refused\{kind="DNSEndpoint".*\} 1$/m);
  });

  test("large Gslbs that are deleted with a grace period do not accumulate", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await using operator = await cluster.startOperator();
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    // Each counts as 3 MB, so 13 fill the caches.
    for (let index = 0; index < 14; index++) {
      const rules = [{ host: `g${index}.cloud.example.com`, http: { paths: [pathTo("web")] } }];
      const gslb = {
        apiVersion: "k8gb.io/v1beta1",
        kind: "Gslb",
        metadata: { name: `g${index}`, annotations: { "meridian/deletion-grace": "1h" } },
        spec: { ingress: { rules }, strategy: { type: "failover", primaryGeoTag: "x".repeat(1_000_000) } },
      };
      await cluster.kubectl("-n default create -f -", JSON.stringify(gslb));
      if (index === 13) break;
      await cluster.kubectl(
        `-n default wait gslbs.k8gb.io g${index} --for=jsonpath={.status.servers[0].host}`,
      );
      await cluster.kubectl(`-n default delete gslbs.k8gb.io g${index}`);
    }
    await eventually(
      "the namespace exceeds the cache budget",
      async () =>
        assert.match(
          await cluster.kubectl("-n default get events --field-selector reason=OverBudget"),
          /Gslb default\/g\d+ is ignored/,
        ),
      { withinMs: 30_000 },
    );
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
  });

  test("the operator starts with the persisted targets of 720,000 hosts", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    const labels = {
      "app.kubernetes.io/managed-by": "meridian",
      "app.kubernetes.io/component": "peer-views",
    };
    for (let shard = 0; shard < 24; shard++) {
      const entries = Array.from({ length: 30_000 }, (_, at) => [`${shard}-${at}`, { A: { targets: [] } }]);
      const views = { zone: "cloud.example.com", geoTag: "us", hosts: Object.fromEntries(entries) };
      const metadata = { name: `meridian-peer-us-${shard}`, labels };
      const data = { "views.json": JSON.stringify(views) };
      await cluster.kubectl(
        "-n e2e create -f -",
        JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data }),
      );
    }
    await using operator = await cluster.startOperator();
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    await untilLogged(operator.container, /discarding a peer's persisted targets/);
  });

  test("1,000 TCP clients that pipeline queries fit beside 2,000 hosts under 128 MiB", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await setHosts(cluster, 2_000);
    const env = { MERIDIAN_TCP: "connectionsPerClientMax=1000" };
    await using operator = await cluster.startOperator({ env, memoryLimitBytes: 128 * 2 ** 20 });
    await operator.untilAnswered("h1999.cloud.example.com", ["192.0.2.1"]);
    for (const type of ["A", "AXFR"] as const) {
      for (const paddingBytes of [0, 3_900, 15_000]) {
        const query = paddedQuery("h1.cloud.example.com", type, paddingBytes);
        await pipeline(query, () => connect(operator.port, server));
        await operator.untilAnswered("h1999.cloud.example.com", ["192.0.2.1"]);
      }
    }
  });

  test("60 kB requests over UDP do not exhaust the operator's memory", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await using operator = await cluster.startOperator({ memoryLimitBytes: 128 * 2 ** 20 });
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    const request = paddedQuery("cloud.example.com", "IXFR", 60_000).subarray(2);
    const socket = createSocket("udp4");
    for (let count = 0; count < 50_000; count++)
      await new Promise((resolve) => socket.send(request, operator.port, server, resolve));
    socket.close();
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
  });
});
