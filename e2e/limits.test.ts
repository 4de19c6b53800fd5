import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, before, describe, test } from "node:test";
import { ChildServer, meridianCommand } from "../test/support/child-server.ts";
import { output, run } from "../test/support/command.ts";
import { startContainer, type Container } from "../test/support/container.ts";
import { dig } from "../test/support/dig.ts";
import { eventually } from "../test/support/eventually.ts";
import { freePort, freePorts } from "../test/support/free-port.ts";
import { buildImage, imageAbsence, type Image } from "../test/support/image.ts";
import { applicationManifest, hostOf } from "./harness/application.ts";
import { startLimitsCluster, type LimitsCluster, type OperatorOptions } from "./harness/limited-operator.ts";

const server = "127.0.0.1";
const zoneHead = "$TTL 60\n@ SOA ns.test. admin.test. 1 60 60 3600 60\n@ NS ns.test.\nwww A 192.0.2.1\n";
const longList = `a: [${"1,".repeat(1_400_000)}1]\n`;
const secret = Buffer.alloc(32, 1).toString("base64");
const keyText = `key "meridian-peers" { algorithm hmac-sha256; secret "${secret}"; };\n`;
const application = { name: "web", strategy: "{ type: roundRobin }" };
const pathTo = (name: string) => ({
  path: "/",
  pathType: "Prefix",
  backend: { service: { name, port: { name: "http" } } },
});
let image: Image;
let folder: string;

/** Runs `meridian` with the test's folder as `/data`. */
function start(args: string, memoryLimitMiB = 256, env = {}): Promise<Container> {
  return startContainer(image, {
    args: args.split(" "),
    memoryLimitBytes: memoryLimitMiB * 2 ** 20,
    mounts: [{ source: folder, destination: "/data", isWritable: true }],
    env: {
      CLUSTER_GEO_TAG: "eu",
      DNS_ZONES: "example.com:cloud.example.com:30",
      EDGE_DNS_SERVERS: `${server}:9`,
      ...env,
    },
  });
}

async function untilLogged(container: Container, pattern: RegExp): Promise<void> {
  await eventually(`the log has ${pattern}`, () => assert.match(container.log(), pattern), {
    withinMs: 60_000,
  });
}

/** Serves a zone outside any memory limit, to those who have the key. */
async function startLargePrimary(origin: string, port: number, hostCount = 60_000): Promise<ChildServer> {
  const hosts = Array.from(
    { length: hostCount },
    (_, index) => `p${index} A 192.0.2.2\np${index} TXT "v=1" "strategy=roundRobin"\n`,
  );
  await writeFile(`${folder}/large.zone`, `${zoneHead}--cluster TXT "v=1"\n${hosts.join("")}`);
  const zones = [{ origin, file: "large.zone", transfers: [{ key: "meridian-peers" }] }];
  const config = { listen: [`${server}:${port}`], keys: [{ file: "peers.key" }], zones };
  await writeFile(`${folder}/primary.yaml`, JSON.stringify(config));
  return ChildServer.start([...meridianCommand, "dns", "--config", `${folder}/primary.yaml`], /^Serving/m);
}

async function createApplication(cluster: LimitsCluster): Promise<void> {
  await cluster.kubectl("-n e2e apply -f -", applicationManifest(application));
  await cluster.kubectl("-n e2e annotate gslbs.k8gb.io web k8gb.io/exposed-ip-addresses=192.0.2.1");
}

/** Gives the application's Ingress the further hosts `h0`, `h1` and so on. */
async function setHosts(cluster: LimitsCluster, count: number): Promise<void> {
  const { spec } = JSON.parse(await cluster.kubectl("-n e2e get ingress web -o json"));
  const [first] = spec.rules;
  const added = Array.from({ length: count }, (_, index) => ({ host: `h${index}.cloud.example.com` }));
  const patch = { spec: { defaultBackend: first.http.paths[0].backend, rules: [first, ...added] } };
  await writeFile(`${folder}/patch.json`, JSON.stringify(patch));
  await cluster.kubectl(`-n e2e patch ingress web --type=merge --patch-file=${folder}/patch.json`);
}

/** Creates or replaces a DNSEndpoint in the namespace `default`. */
async function applyRecords(cluster: LimitsCluster, name: string, entries: readonly object[]): Promise<void> {
  const object = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { name, labels: { "k8gb.io/dnstype": "local" } },
    spec: { endpoints: entries },
  };
  await cluster.kubectl("-n default apply --server-side -f -", JSON.stringify(object));
}

const addressRecords = (prefix: string, length: number) =>
  Array.from({ length }, (_, index) => ({
    dnsName: `${prefix}-${index}.cloud.example.com`,
    recordType: "A",
    targets: ["192.0.2.3"],
  }));
const manyLabels = "a.".repeat(110);

/** Stores the peer key. @returns the options of an operator whose peer `us` listens on the port */
async function addPeer(cluster: LimitsCluster, port: number): Promise<OperatorOptions> {
  const metadata = { name: "peers", labels: { "meridian/dns-keys": "tsig" } };
  const key = { apiVersion: "v1", kind: "Secret", metadata, stringData: { "peers.key": keyText } };
  await cluster.kubectl("-n e2e apply -f -", JSON.stringify(key));
  return { args: [`--peers=us=${server}:${port}`], env: { EXT_GSLB_CLUSTERS_GEO_TAGS: "us" } };
}

describe("limits under a cgroup", { skip: (await imageAbsence()) ?? false }, () => {
  before(async () => {
    image = await buildImage();
    folder = await mkdtemp(`${tmpdir()}/meridian-limits-`);
    await chmod(folder, 0o777);
    await writeFile(`${folder}/long.yaml`, longList);
    await writeFile(`${folder}/peers.key`, keyText);
  });
  after(() => rm(folder, { recursive: true, force: true }));

  for (const command of ["dns --config", "operator --config", "operator --kubeconfig", "types"])
    for (const [file, cause] of [
      ["/data/long.yaml", /exceeds the limit of \d+ keys/],
      ["/dev/zero", /exceeds the limit of 32 MiB/],
    ] as const)
      test(`${command} refuses ${file}, and names it and the limit`, async () => {
        await using container = await start(`${command} ${file}`);
        assert.equal(await container.exited, 1, container.log());
        assert.ok(container.log().includes(file), container.log());
        assert.match(container.log(), cause);
      });

  test("the API server refuses long YAML, and shortens a long list of errors", async () => {
    const port = await freePort();
    await writeFile(`${folder}/token`, "test-token");
    await using container = await start(
      `apiserver --data /data/api --port ${port} --token-file /data/token`,
      512,
    );
    await untilLogged(container, /^kubeconfig: /m);
    const post = (type: string, stdin: string): Promise<string> => {
      const headers = ["-H", "Authorization: Bearer test-token", "-H", `Content-Type: application/${type}`];
      const url = `https://${server}:${port}/api/v1/namespaces/default/configmaps`;
      const args = ["-sS", "--cacert", `${folder}/api/ca.crt`, ...headers, "--data-binary", "@-", url];
      return output("curl", args, { stdin });
    };
    assert.match(await post("yaml", longList), /exceeds the limit of 150000 keys.*"code": ?400/s);
    const directives = Array.from({ length: 10_000 }, (_, index) => `%TAG !a${index}! x\n`).join("");
    assert.match(
      await post("yaml", `%YAML 1.1\n${directives}${"---\n".repeat(10_000)}`),
      /exceeds the limit/,
    );
    const duplicates = Array.from({ length: 1_000 }, (_, index) => `"a${index}":1,"a${index}":1`).join();
    assert.match(
      await post("json", `{"metadata":{"name":"b"},"${"k".repeat(1e6)}":{${duplicates}}}`),
      /"uid"/,
    );
    const labels = Object.fromEntries(Array.from({ length: 20_000 }, (_, index) => [`!${index}`, "x"]));
    const invalid = await post("json", JSON.stringify({ metadata: { name: "a", labels } }));
    assert.match(invalid, /"code": ?422/);
    assert.ok(invalid.length < 256 * 1024, `${invalid.length} characters`);
  });

  test("a secondary refuses a zone over its limit, and serves its other zones", async () => {
    const [primaryPort = 0, port = 0] = await freePorts(2);
    await using _primary = await startLargePrimary("large.test", primaryPort);
    await writeFile(`${folder}/small.zone`, zoneHead);
    const zones = [
      { origin: "small.test", file: "small.zone" },
      { origin: "large.test", primaries: [{ server: `${server}:${primaryPort}`, key: "meridian-peers" }] },
    ];
    const config = {
      listen: [`${server}:${port}`],
      keys: [{ file: "peers.key" }],
      transfersIn: { memoryMiB: 2 },
      zones,
    };
    await writeFile(`${folder}/secondary.yaml`, JSON.stringify(config));
    await using container = await start("dns --config /data/secondary.yaml");
    await untilLogged(container, /refused a zone transfer that is too large/);
    await eventually("the other zone is served", async () => {
      assert.deepEqual((await dig({ server, port, name: "www.small.test" })).addresses, ["192.0.2.1"]);
    });
  });

  test("a zone file that does not fit is refused, and one that fits can be reloaded repeatedly", async () => {
    const port = await freePort();
    const write = (version: number, length: number): Promise<void> => {
      const hosts = Array.from({ length }, (_, index) => `h${index} A 192.0.2.${version}\n`);
      return writeFile(`${folder}/file.zone`, `$ORIGIN file.test.\n${zoneHead}${hosts.join("")}`);
    };
    const command = `dns --zone-file /data/file.zone --listen ${server}:${port} --workers 1`;
    const refusal = "/data/file.zone: the zone does not fit in the memory limit of 160 MiB; .* raise";
    const served = async (): Promise<unknown> =>
      (await dig({ server, port, name: "h0.file.test" })).addresses;
    await write(1, 200_000);
    await using container = await start(command, 160);
    await untilLogged(container, /^Serving/m);
    await write(2, 1_200_000);
    await container.signal("SIGHUP");
    await untilLogged(container, new RegExp(`${refusal}.*reload failed`));
    assert.deepEqual(await served(), ["192.0.2.1"]);
    await using tooLarge = await start(command, 160);
    assert.equal(await tooLarge.exited, 1, tooLarge.log());
    assert.match(tooLarge.log(), new RegExp(refusal));
    for (const count of [1, 2, 3]) {
      await write(2 + count, 200_000);
      await container.signal("SIGHUP");
      await untilLogged(container, new RegExp(`(configuration reloaded[^]*){${count}}`));
      assert.deepEqual(await served(), [`192.0.2.${2 + count}`]);
    }
  });

  test("updates stop growing a zone at the memory limit, and the acknowledged ones survive a restart", async () => {
    const port = await freePort();
    await writeFile(`${folder}/dynamic.zone`, zoneHead);
    const updates = [{ key: "meridian-peers", match: "subdomain" }];
    const zones = [{ origin: "dynamic.test", file: "dynamic.zone", journal: "dynamic.updates", updates }];
    const config = {
      listen: [`${server}:${port}`],
      workers: 1,
      tcp: { questionOctetsMax: 65_535 },
      keys: [{ file: "peers.key" }],
      zones,
    };
    await writeFile(`${folder}/dynamic.yaml`, JSON.stringify(config));
    const send = async (lines: readonly string[]): Promise<boolean> => {
      const stdin = [`server ${server} ${port}`, "zone dynamic.test", ...lines, "send", ""].join("\n");
      return (await run("nsupdate", ["-v", "-t", "60", "-k", `${folder}/peers.key`], { stdin })).code === 0;
    };
    const text = ` "${"x".repeat(250)}"`.repeat(8);
    const batch = (at: number): string[] => [
      `add b${at}.dynamic.test 60 A 192.0.2.2`,
      ...Array.from({ length: 28 }, (_, index) => `add h${index}.b${at}.dynamic.test 60 TXT${text}`),
    ];
    await using container = await start("dns --config /data/dynamic.yaml", 128);
    await untilLogged(container, /^Serving/m);
    let accepted = 0;
    while (await send(batch(accepted))) accepted++;
    await untilLogged(container, /of the 40 MiB for all primary zones.*primaryZones.memoryMiB.*dynamic.test/);
    assert.ok(accepted > 400, `${accepted} updates`);
    assert.ok(await send(["delete b0.dynamic.test"]));
    assert.equal(await container.stop(), 0);

    await using restarted = await start("dns --config /data/dynamic.yaml", 128);
    await untilLogged(restarted, /^Serving/m);
    for (const [at, expected] of [
      [0, []],
      [accepted - 1, ["192.0.2.2"]],
      [accepted, []],
    ] as const)
      assert.deepEqual((await dig({ server, port, name: `b${at}.dynamic.test` })).addresses, expected);
  });

  for (const [name, limitMiB, options, expected] of [
    ["gets 70% of 512 MiB", 512, "", "358"],
    ["gets 70% of 256 MiB", 256, "", "179"],
    ["leaves 48 of 128 MiB", 128, "", "80"],
    ["is left alone if NODE_OPTIONS sets it", 512, "--max-old-space-size=300", undefined],
  ] as const)
    test(`the operator's heap ${name}`, async () => {
      await writeFile(`${folder}/flags.cjs`, "console.log('flags:', ...process.execArgv);");
      await using container = await start("operator --help", limitMiB, {
        NODE_OPTIONS: `--require /data/flags.cjs ${options}`,
      });
      assert.equal(await container.exited, 0);
      await untilLogged(container, /Usage/);
      assert.equal(/flags: --max-old-space-size=(\d+)/.exec(container.log())?.[1], expected);
    });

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

  test("the operator reports a peer that is too large, and keeps answering", async () => {
    const port = await freePort();
    await using _peer = await startLargePrimary("_localtargets.cloud.example.com", port);
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    await using operator = await cluster.startOperator(await addPeer(cluster, port));
    await untilLogged(operator.container, /MERIDIAN_BUDGET_PEER_MIB/);
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    assert.match(await operator.metrics(), /^meridian_peer_oversized\{.*\} 1$/m);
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

  test("the operator refuses a Gslb with too many hosts, and keeps its served host after a restart", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    for (const isRestart of [false, true]) {
      await using operator = await cluster.startOperator();
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
      if (!isRestart) await setHosts(cluster, 20_000);
      await eventually("the refusal is reported", async () => {
        assert.match(await operator.metrics(), /^meridian_budget_refused\{kind="Gslb".*name="web".*\} 1$/m);
        assert.match(
          await cluster.kubectl("-n e2e get gslbs.k8gb.io web -o json"),
          /1 of 20001 hosts are served/,
        );
      });
      await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    }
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

  test("the operator starts with 30 MB of TXT records, and refuses those that do not fit", async () => {
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    const items = Array.from({ length: 30 }, (_, object) => ({
      apiVersion: "externaldns.k8s.io/v1alpha1",
      kind: "DNSEndpoint",
      metadata: { name: `text${object}`, labels: { "k8gb.io/dnstype": "local" } },
      spec: {
        endpoints: Array.from({ length: 20 }, (_, name) => ({
          dnsName: `t${object}-${name}.cloud.example.com`,
          recordType: "TXT",
          targets: Array.from({ length: 200 }, (_, value) => `${object}-${name}-${value}`.padEnd(250, "x")),
        })),
      },
    }));
    await cluster.kubectl(
      "-n default create -f -",
      JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    );
    await using operator = await cluster.startOperator();
    await operator.untilAnswered(hostOf(application), ["192.0.2.1"]);
    assert.match(await operator.metrics(), /^meridian_budget_refused\{kind="DNSEndpoint".*\} 1$/m);
  });

  test("a peer's hosts, local hosts and the caches share 128 MiB, also after a restart", async () => {
    const port = await freePort();
    await using _peer = await startLargePrimary("_localtargets.cloud.example.com", port, 2_000);
    await using cluster = await startLimitsCluster(image);
    await createApplication(cluster);
    const options = { ...(await addPeer(cluster, port)), memoryLimitBytes: 128 * 2 ** 20 };
    for (const isRestart of [false, true]) {
      await using operator = await cluster.startOperator(options);
      const untilRefused = (pattern: RegExp) =>
        eventually(`${pattern} is refused`, async () => assert.match(await operator.metrics(), pattern), {
          withinMs: 60_000,
        });
      await operator.untilAnswered("p1999.cloud.example.com", ["192.0.2.2"]);
      if (!isRestart) {
        // They would fit without the peer's hosts.
        await setHosts(cluster, 2_700);
        await untilRefused(/^meridian_budget_refused\{kind="Gslb".*limit="total"/m);
        await setHosts(cluster, 2_000);
        await operator.untilAnswered("h1999.cloud.example.com", ["192.0.2.1"]);
        const annotations = { padding: "x".repeat(200_000) };
        const spec = { defaultBackend: { service: { name: "web", port: { number: 80 } } } };
        const items = Array.from({ length: 100 }, (_, index) => ({
          apiVersion: "networking.k8s.io/v1",
          kind: "Ingress",
          metadata: { name: `padded${index}`, annotations },
          spec,
        }));
        await cluster.kubectl(
          "-n default create -f -",
          JSON.stringify({ apiVersion: "v1", kind: "List", items }),
        );
      }
      await untilRefused(/^meridian_budget_refused\{kind="Ingress",namespace="default".*limit="cache"/m);
      await operator.untilAnswered("h1999.cloud.example.com", ["192.0.2.1"]);
    }
  });
});
