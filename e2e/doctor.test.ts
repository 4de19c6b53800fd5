import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { dnsKeysLabel, gslbType, type PermissionRule } from "@meridian/gslb";
import { deploymentType, endpointSliceType, ingressType } from "@meridian/kube";
import { parse } from "yaml";
import { meridianMain } from "../test/support/child-server.ts";
import { applicationManifest, exposedAddress, hostOf } from "./harness/application.ts";
import { renderChart } from "./harness/chart.ts";
import { output, run, type CommandResult } from "../test/support/command.ts";
import { balancedZone, nameServerOf } from "./harness/delegated-fleet.ts";
import { DynamicParent } from "./harness/dynamic-parent.ts";
import { eventually } from "../test/support/eventually.ts";
import { enterNamespace, heal } from "./harness/namespace.ts";
import { OperatorProcess, operatorRules } from "./harness/operator-process.ts";
import { rootResolvers, RunningResolver } from "./harness/root-resolvers.ts";
import { withCommands } from "./harness/with-commands.ts";

// Three operators under a parent zone in BIND. Each test breaks something, expects exactly its findings, and undoes it,
// except that za stays broken through the last three.

interface Report {
  readonly checked: { readonly nameServers: number };
  readonly checks: Readonly<Record<string, string>>;
  readonly findings: readonly (Record<"status" | "check" | "message", string> & { related?: string[] })[];
  readonly skipped: readonly Record<"check" | "object" | "reason", string>[];
}

const addresses = { eu: "10.53.0.1", us: "10.53.0.2", za: "10.53.0.3" } as const;
type Tag = keyof typeof addresses;
const tags = Object.keys(addresses) as Tag[];
const parentAddress = "10.53.0.53";
const unbound = rootResolvers[0]!;
const applications = [
  { name: "rotating", strategy: "{ type: roundRobin }" },
  { name: "weighted", strategy: "{ type: roundRobin, weight: { eu: 1, us: 1, za: 1 } }" },
  { name: "failover", strategy: "{ type: failover, primaryGeoTag: eu }" },
];

if (await enterNamespace()) {
  await withCommands(["named", "nsupdate", "tsig-keygen", "unbound", "dig", "kubectl", "helm"], {
    subject: "meridian doctor",
    define,
  });
}

function peerKey(fill: string): object {
  const secret = Buffer.alloc(32, fill).toString("base64");
  const key = `key "meridian-peers" { algorithm hmac-sha256; secret "${secret}"; };`;
  const metadata = { namespace: "k8gb", name: "peers", labels: { [dnsKeysLabel]: "tsig" } };
  return { apiVersion: "v1", kind: "Secret", metadata, data: { "peers.key": btoa(key) } };
}

function doctor(args: readonly string[]): Promise<CommandResult> {
  return run(process.execPath, [meridianMain, "doctor", "--timeout", "2", "--wait", "1", ...args]);
}

/** Runs the command until its findings match the patterns, one each and in order. Related findings follow a `+`. */
function expectFindings(args: readonly string[], patterns: readonly RegExp[]): Promise<Report> {
  const check = async (): Promise<Report> => {
    const { code, stdout, stderr } = await doctor([...args, "-o", "json"]);
    assert.equal(stderr, "");
    const report = JSON.parse(stdout) as Report;
    const lines = report.findings.map(({ status, check, message, related = [] }) =>
      [`${status} ${check} ${message}`, ...related].join(" + "),
    );
    assert.equal(lines.length, patterns.length, lines.join(" | "));
    for (const [index, pattern] of patterns.entries()) assert.match(lines[index]!, pattern);
    assert.equal(code, lines.some((line) => line.startsWith("error")) ? 1 : 0);
    return report;
  };
  return eventually("the findings", check, { everyMs: 2_000, withinMs: 60_000 });
}

function define(): void {
  let folder: string;
  let parent: DynamicParent;
  let resolver: RunningResolver;
  let clusters: Record<Tag, OperatorProcess>;
  let viewerRules: readonly PermissionRule[];
  let contexts: readonly string[];
  let withClusters: readonly string[];
  const zoneAt = (server: string): readonly string[] => ["--zone", balancedZone, "--server", server];
  const dnsOnly = [...zoneAt(parentAddress), ...applications.flatMap((each) => ["--host", hostOf(each)])];

  const update = async (...lines: readonly string[]): Promise<void> => {
    const { code, stderr } = await parent.update(
      "admin",
      lines.map((line) => `update ${line}`),
    );
    assert.equal(code, 0, stderr);
  };
  const glue = (tag: string, address: string): readonly string[] => [
    `delete ${nameServerOf(tag)} A`,
    `add ${nameServerOf(tag)} 1 A ${address}`,
  ];
  const delegate = (tag: string): string => `add ${balancedZone} 1 NS ${nameServerOf(tag)}`;
  const setReady = async (name: string, ready: boolean): Promise<void> => {
    const body = { endpoints: [{ addresses: ["10.0.0.1"], conditions: { ready } }] };
    for (const { api } of Object.values(clusters))
      await api.client.patch(
        endpointSliceType,
        { namespace: "e2e", name: `${name}-1` },
        { type: "merge", body },
      );
  };

  before(async () => {
    folder = await mkdtemp(path.join(tmpdir(), "meridian-doctor-"));
    const role = await renderChart({}, ["-s", "templates/viewer-role.yaml"]);
    viewerRules = (parse(role) as { readonly rules: readonly PermissionRule[] }).rules;
    const grants = { admin: ["zonesub ANY"] };
    parent = await DynamicParent.start({
      folder,
      grants,
      zone: "example.com",
      address: parentAddress,
      root: "10.53.0.52",
    });
    await update(...tags.flatMap((tag) => [...glue(tag, addresses[tag]), delegate(tag)]));
    resolver = await RunningResolver.start(unbound, { root: parent.root, known: "ns.example.com" });
    const args = [
      ...["--ext-gslb-clusters-geo-tags", tags.join(), "--edge-dns-servers", parentAddress],
      ...["--dns-zones", `example.com:${balancedZone}:1`, "--reconcile-requeue-seconds", "1"],
    ];
    const start = async (name: Tag): Promise<OperatorProcess> => {
      await output("ip", ["address", "add", `${addresses[name]}/32`, "dev", "lo"]);
      const cluster = await OperatorProcess.create({ name, address: addresses[name], folder, args });
      await cluster.grant("viewer", viewerRules);
      await cluster.apply(peerKey("A"));
      await cluster.kubectl(
        ["apply", "--validate=false", "-f", "-"],
        applications.map(applicationManifest).join("---"),
      );
      const body = { metadata: { annotations: { "k8gb.io/exposed-ip-addresses": exposedAddress[name] } } };
      for (const each of applications)
        await cluster.api.client.patch(
          gslbType,
          { namespace: "e2e", name: each.name },
          { type: "merge", body },
        );
      return cluster;
    };
    clusters = { eu: await start("eu"), us: await start("us"), za: await start("za") };
    await Promise.all(tags.map((tag) => clusters[tag].start()));
    const configs = await Promise.all(tags.map((tag) => clusters[tag].kubeconfig("viewer")));
    const merged = (["clusters", "users", "contexts"] as const).map((key) => [
      key,
      configs.flatMap((each) => each[key]),
    ]);
    const kubeconfig = path.join(folder, "viewer.kubeconfig");
    await writeFile(kubeconfig, JSON.stringify(Object.fromEntries(merged)));
    contexts = ["--kubeconfig", kubeconfig, ...tags.flatMap((tag) => ["--context", tag])];
    withClusters = [...contexts, "--server", parentAddress];
  });
  after(async () => {
    for (const cluster of Object.values(clusters)) await cluster[Symbol.asyncDispose]();
    await resolver[Symbol.asyncDispose]();
    await parent[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  });

  test("a healthy fleet with rotating and weighted answers gets one line, for a read-only user", async () => {
    await eventually(
      "every check passes",
      async () => {
        const stdout = "No problems found. 15 checks passed (1 zone, 3 name servers, 3 clusters, 3 hosts).\n";
        assert.deepEqual(await doctor(withClusters), { code: 0, stdout, stderr: "" });
      },
      { everyMs: 2_000, withinMs: 60_000 },
    );
  });

  test("--server can be a resolver or a cluster, and checks that cannot run are skipped", async () => {
    const { checks } = await expectFindings(zoneAt(unbound.address), []);
    assert.deepEqual(
      [checks["delegation"], checks["glue"], checks["tcp"], checks["operator"]],
      ["passed", "passed", "passed", "skipped"],
    );
    const direct = await expectFindings(zoneAt(addresses.eu), []);
    assert.deepEqual([direct.checks["delegation"], direct.checks["tcp"]], ["skipped", "passed"]);
  });

  test("a zone that no cluster serves, and a zone or a cluster that is not delegated", async () => {
    await expectFindings(
      [...withClusters, "--zone", "clod.example.com"],
      [
        /^error delegation clod.example.com: none of the given clusters serves this zone; they serve cloud.example.com$/,
      ],
    );
    await update(`delete ${balancedZone} NS ${nameServerOf("za")}`);
    await expectFindings(withClusters, [/^error delegation gslb-ns-za-\S+ .* to cluster za$/]);
    await expectFindings(dnsOnly, [/^warning delegation gslb-ns-za-\S+ the clusters list it/]);
    await update(`delete ${balancedZone} NS`);
    await expectFindings(dnsOnly, [
      /^error delegation cloud.example.com: the parent zone example.com has no NS records/,
    ]);
    await update(...tags.map(delegate));
  });

  test("a lame name server, and one without an address", async () => {
    await update(...glue("lame", parent.root), delegate("lame"), delegate("gone"));
    await expectFindings(dnsOnly, [
      /^error glue gslb-ns-gone-\S+ has no A or AAAA record/,
      /^error name-servers gslb-ns-lame-\S+ \(10.53.0.52:53\): lame delegation: it returned a referral/,
    ]);
    await update(...["lame", "gone"].map((tag) => `delete ${balancedZone} NS ${nameServerOf(tag)}`));
  });

  test("stale glue, also while a resolver caches the right address", async () => {
    const name = nameServerOf("us");
    await update(`delete ${name} A`, `add ${name} 3600 A ${addresses.us}`);
    const isCached = async (): Promise<void> =>
      assert.match((await resolver.query(name)).answer.join(), /^\S+\s+\d{3,}\s+IN\s+A\s+10\.53\.0\.2$/);
    await eventually("the resolver caches the address", isCached);
    await update(`add ${name} 1 A 127.0.0.99`);
    for (const server of [parentAddress, unbound.address]) {
      const { checked } = await expectFindings(
        [...contexts, "--server", server],
        [
          /^error glue gslb-ns-us-\S+ the parent zone has 127.0.0.99, but cluster us reports 10.53.0.2 \+ gslb-ns-us-\S+ \(127.0.0.99:53\): no response over UDP or TCP$/,
        ],
      );
      assert.equal(checked.nameServers, 3);
    }
    await isCached();
    await update(...glue("us", addresses.us));
  });

  test("UDP or TCP is blocked", async () => {
    const rules = `ip daddr ${addresses.eu} udp dport 53 drop\nip daddr ${addresses.us} tcp dport 53 drop`;
    await output("nft", ["-f", "-"], {
      stdin: `table inet cuts { chain out { type filter hook output priority 0;\n${rules}\n}\n}\n`,
    });
    await expectFindings(zoneAt(parentAddress), [/^error udp gslb-ns-eu-/, /^error tcp gslb-ns-us-/]);
    await heal();
  });

  test("hosts that are outside the zones, do not exist or have no ready endpoints, and k8gb beside Meridian", async () => {
    const { client } = clusters.us.api;
    const labels = { name: "k8gb" };
    const template = { metadata: { labels }, spec: { containers: [{ name: "k8gb", image: "k8gb" }] } };
    const k8gb = await client.create(deploymentType, {
      ...{ apiVersion: "apps/v1", kind: "Deployment", metadata: { namespace: "default", name: "k8gb" } },
      spec: { selector: { matchLabels: labels }, template },
    });
    await client.updateStatus(deploymentType, {
      ...k8gb,
      status: { replicas: 1, readyReplicas: 1, availableReplicas: 1 },
    });
    await setReady("rotating", false);
    const setHost = (host: string): Promise<unknown> =>
      client.patch(
        ingressType,
        { namespace: "e2e", name: "weighted" },
        { type: "json", body: [{ op: "replace", path: "/spec/rules/0/host", value: host }] },
      );
    await setHost("shop.example.org");
    await expectFindings(withClusters, [
      /^error hosts rotating.cloud.example.com: has no addresses/,
      /^error hosts Gslb e2e\/weighted in us: .*shop.example.org is not in a delegated zone/,
      /^error k8gb cluster us: k8gb's Deployment default\/k8gb still runs/,
      /^warning resources Gslb \S+ in eu: .*us has no Gslb for weighted/,
      /^warning resources Gslb \S+ in za: .*us has no Gslb for weighted/,
    ]);
    await expectFindings(
      [...dnsOnly, "--host", "typo.cloud.example.com", "--host", "shop.example.org"],
      [
        /^error hosts rotating.cloud.example.com: has no addresses/,
        /^error hosts typo.cloud.example.com: does not exist/,
        /^error hosts shop.example.org: is outside every load-balanced zone/,
      ],
    );
    await setHost("weighted.cloud.example.com");
    await setReady("rotating", true);
    await client.delete(deploymentType, { namespace: "default", name: "k8gb" });
  });

  test("clusters that answer differently, unless they agree in time", async () => {
    const setPrimary = (primaryGeoTag: Tag): Promise<unknown> =>
      clusters.za.api.client.patch(
        gslbType,
        { namespace: "e2e", name: "failover" },
        { type: "merge", body: { spec: { strategy: { primaryGeoTag } } } },
      );
    await setPrimary("us");
    const waiting = doctor([...dnsOnly, "--wait", "60", "-o", "json"]);
    await expectFindings(dnsOnly, [
      /^error answers failover.cloud.example.com: .*192.0.2.11 from gslb-ns-eu-.*, gslb-ns-us-.*; 198.51.100.11 from gslb-ns-za-/,
    ]);
    await setPrimary("eu");
    assert.equal((JSON.parse((await waiting).stdout) as Report).checks["answers"], "passed");
  });

  test("a wrong or missing peer key is blamed on the cluster that has it", async () => {
    await clusters.us.apply(peerKey("B"));
    await expectFindings(withClusters, [
      /^error peer-key cluster us: does not share its peer key with eu and za \(TSIG BADSIG\)/,
    ]);
    await clusters.us.kubectl(["-n", "k8gb", "delete", "secret", "peers"]);
    await expectFindings(withClusters, [/^error peer-key cluster us: has no peer key/]);
    await clusters.us.apply(peerKey("A"));
  });

  test("an operator whose clock is behind is not taken for a dead one", async () => {
    await clusters.za.start({ clockAheadMs: -600_000 });
    await expectFindings(withClusters, [
      /^error clocks cluster za: its clock is about 600 s behind eu and us$/,
    ]);
  });

  test("permissions that the operator or the user lacks", async () => {
    await clusters.za.grant(
      "meridian",
      operatorRules.filter(({ resources }) => !resources.includes("endpointslices")),
    );
    await clusters.eu.grant(
      "viewer",
      viewerRules.filter(({ resources }) => !resources.includes("dnsendpoints")),
    );
    await clusters.za.start();
    await expectFindings(withClusters, [
      /^error access eu is shown in part: RBAC forbids you to list dnsendpoints/,
      /^error permissions the operator in za lacks .*: list endpointslices.* \+ gslb-ns-za-.*: no response over UDP or TCP \+ cluster za: the operator is not running.* \+ eu and us cannot reach za: no response/,
    ]);
    await clusters.eu.grant("viewer", viewerRules);
  });

  test("an operator that was killed, and a cluster that cannot be read", async () => {
    await clusters.za.kill();
    await clusters.us.api.stop();
    // Without its reports of the missing permission, nothing explains why it is down.
    await clusters.za.kubectl(["-n", "k8gb", "delete", "events.events.k8s.io", "--all"]);
    const { skipped } = await expectFindings(withClusters, [
      /^error access context us cannot be read: .*connection refused/,
      /^error operator cluster za: the operator is not running.* \+ gslb-ns-za-.* no response.* \+ eu cannot reach za/,
    ]);
    assert.deepEqual(
      new Set(skipped.map(({ object, reason }) => `${object}: ${reason}`)),
      new Set(["cluster us: fix the [access] error first", "cluster za: fix the [operator] error first"]),
    );
  });
}
