import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import {
  customResourceDefinitions,
  fleetStateName,
  operatorPermissions,
  parseOperatorConfig,
  settingDefinitions,
  type PermissionRule,
} from "@meridian/gslb";
import { parse, parseAllDocuments, stringify } from "yaml";
import { chartFolder, helmAbsence, renderChart } from "./harness/chart.ts";
import { output, run } from "../test/support/command.ts";
import { eventually } from "../test/support/eventually.ts";
import {
  realControlPlaneAbsence,
  startRealControlPlane,
  type RealControlPlane,
} from "../test/support/real-control-plane.ts";

// What the chart renders, and that kube-apiserver accepts it. e2e/install runs the Pods.

const skip = (await helmAbsence()) ?? false;
const keyFile = (name: string) =>
  `key "${name}" { algorithm hmac-sha256; secret "${btoa("k".repeat(32))}"; };`;

async function render(values: object | string = {}) {
  const objects = parseAllDocuments(await renderChart(values)).map((document) => document.toJS());
  const find = (kind: string, name = "meridian") =>
    objects.find((object) => object.kind === kind && object.metadata.name === name);
  const env: { name: string; value?: string }[] = find("Deployment").spec.template.spec.containers[0].env;
  // Users may add variables for Node.js itself. All others must be settings of the operator.
  const extraEnv: typeof env =
    (typeof values === "string" ? parse(values) : values)?.meridian?.extraEnv ?? [];
  const forNode = extraEnv.map(({ name }) => name).filter((name) => name.startsWith("NODE_"));
  for (const { name } of env.filter((each) => !forNode.includes(each.name)))
    assert.ok(
      settingDefinitions.some(({ variable }) => variable === name),
      name,
    );
  const { config, problems } = parseOperatorConfig(
    Object.fromEntries(env.map(({ name, value }) => [name, value ?? "referenced"])),
  );
  assert.ok(config, JSON.stringify(problems));
  const ignored: string[] =
    find("Deployment").metadata.annotations?.["meridian/ignored-values"].split(", ") ?? [];
  return { objects, find, config, ignored };
}

const k8gbValues = `
k8gb:
  imageRepo: example.test/k8gb
  clusterGeoTag: za
  extGslbClustersGeoTags: "eu, us"
  glueAPrefix: ""
  edgeDNSServers: ["192.0.2.53:1053", ns.example.com]
  dnsZones:
    - { parentZone: example.com., loadBalancedZone: cloud.example.com., extraPlugins: [log] }
    - { parentZone: example.org, loadBalancedZone: cloud.example.org, dnsZoneNegTTL: 1000000 }
  reconcileRequeueSeconds: 0
  podLabels:
coredns:
  image: { tag: v0.5.0 }
  serviceType: NodePort
  servers: [{ servicePort: 53, nodePort: 30053, zones: [{ zone: . }], plugins: [] }]
infoblox: { enabled: true, gridHost: 192.0.2.9, sslVerify: false }
tracing: { enabled: true, samplingRatio: 0, deployJaeger: true }
`;

const allOptions = {
  k8gb: { exposeMetrics: true, installLegacyCrds: true, validatingAdmissionPolicy: { enabled: true } },
  meridian: {
    peerKey: keyFile("meridian-peers"),
    requirePeerKey: true,
    infoblox: { caConfigMap: "grid-ca" },
    geoip: { volume: { emptyDir: {} }, map: { networks: { "10.1.0.0/16": "eu" } } },
    networkPolicy: { enabled: true, egress: [{ ports: [{ port: 443 }] }] },
    grafanaDashboard: { enabled: true },
    extraEnv: [{ name: "LOG_LEVEL", value: "warn" }],
  },
  coredns: { serviceType: "LoadBalancer", service: { loadBalancerSourceRanges: ["192.0.2.0/24"] } },
  extdns: {
    enabled: true,
    provider: { name: "rfc2136" },
    extraArgs: { "rfc2136-port": 53, "rfc2136-insecure": null },
  },
  openshift: { enabled: true },
};

const valuesFolder = `${chartFolder}/../values`;
const longGeoTag = { k8gb: { clusterGeoTag: "northamerica-northeast1" }, extdns: { enabled: true } };

describe("the rendered chart", { skip }, () => {
  test("passes helm lint, and has the package's version", async () => {
    await output("helm", ["lint", "--strict", chartFolder]);
    const read = (file: string) => parse(readFileSync(`${chartFolder}/${file}`, "utf8"));
    assert.equal(read("Chart.yaml").appVersion, read("../../package.json").version);
  });

  test("runs two replicas with leader election by default, and reads all of its own values", async () => {
    const { find, config, ignored } = await render();
    assert.deepEqual([find("Deployment").spec.replicas, config.leaderElection, ignored], [2, true, []]);
    assert.deepEqual(find("PodDisruptionBudget").spec.selector, find("Deployment").spec.selector);
    assert.equal(find("PodDisruptionBudget").spec.unhealthyPodEvictionPolicy, "IfHealthyBudget");
  });

  test("has the current CRDs and RBAC rules; if not, run node dist/scripts/chart-files.js", async () => {
    const { find } = await render(allOptions);
    for (const { metadata, spec } of customResourceDefinitions)
      assert.deepEqual(find("CustomResourceDefinition", metadata.name).spec, spec);
    const { namespace, ...clusterWide } = operatorPermissions("k8gb");
    assert.deepEqual(find("Role").rules, namespace);
    const enabled = { enabled: true };
    const { rules } = (await render({ openshift: enabled, traefik: enabled, contour: enabled })).find(
      "ClusterRole",
    );
    assert.deepEqual(rules, Object.values(clusterWide).flat());
  });

  test("has a viewer role that can only read, and no Secrets or other ConfigMaps", async () => {
    const rules: readonly PermissionRule[] = (await render()).find("ClusterRole", "meridian-viewer").rules;
    assert.deepEqual([...new Set(rules.flatMap(({ verbs }) => verbs))], ["get", "list", "watch"]);
    const core = rules.filter(({ apiGroups }) => apiGroups.includes(""));
    assert.deepEqual(
      core.map(({ resources, resourceNames }) => [resources, resourceNames]),
      [[["configmaps"], [fleetStateName, "meridian-history", "meridian-traffic"]]],
    );
  });

  test("takes a k8gb values file, and reports the keys that it ignores", async () => {
    const { find, config, ignored } = await render(k8gbValues);
    assert.deepEqual(
      [
        config.geoTag,
        config.peerGeoTags,
        config.nameServerPrefix,
        config.periodSeconds,
        config.provider.kind,
        config.tracing.samplingRatio,
      ],
      ["za", ["eu", "us"], "", 0, "infoblox", 0],
    );
    assert.deepEqual(
      config.zones.map((zone) => Object.values(zone).join(":")),
      ["cloud.example.com:example.com:300", "cloud.example.org:example.org:1000000"],
    );
    assert.deepEqual(find("Service", "meridian-coredns").spec.ports, [
      { name: "udp-5353", protocol: "UDP", port: 53, targetPort: 5353, nodePort: 30053 },
    ]);
    assert.deepEqual(ignored, [
      "coredns.image",
      "coredns.servers[].plugins",
      "infoblox.sslVerify",
      "k8gb.dnsZones[].extraPlugins",
      "k8gb.imageRepo",
      "tracing.deployJaeger",
    ]);
    assert.equal(
      await renderChart(`\uFEFF${k8gbValues.replaceAll("\n", "\r\n")}`),
      await renderChart(k8gbValues),
    );
  });

  test("passes the Infoblox certificate and view values to the operator", async () => {
    const certSha256 = ["ab".repeat(32), "12".repeat(32)];
    const infoblox = { serverName: "www.infoblox.com", certSha256, ignoreOtherViews: true };
    const { provider } = (await render({ infoblox: { enabled: true }, meridian: { infoblox } })).config;
    assert.ok(provider.kind === "infoblox");
    const { serverName, pinnedSha256, ignoreOtherViews } = provider.infoblox;
    assert.deepEqual({ serverName, certSha256: pinnedSha256, ignoreOtherViews }, infoblox);
  });

  test("passes the failure detection values, including 0, and keeps the defaults if they are absent", async () => {
    const timing = async (value?: number | null) => {
      const { config } = await render({ meridian: { heartbeatMs: value, restartWindowSeconds: value } });
      return [config.heartbeatMs, config.restartWindowSeconds];
    };
    assert.deepEqual(await timing(0), [0, 0]);
    assert.deepEqual(await timing(250), [250, 250]);
    assert.deepEqual(await timing(null), await timing());
  });

  test("keeps the snapshot in a writable volume in memory, unless it is disabled", async () => {
    const snapshot = async (snapshotMaxAgeSeconds?: number | null) => {
      const { config, find } = await render({ meridian: { snapshotMaxAgeSeconds } });
      const { volumes, containers } = find("Deployment").spec.template.spec;
      return [config.snapshot, volumes, containers[0].volumeMounts];
    };
    assert.deepEqual(await snapshot(600), [
      { path: "/run/meridian/snapshot", maxAgeSeconds: 600 },
      [{ name: "meridian-snapshot", emptyDir: { medium: "Memory" } }],
      [{ name: "meridian-snapshot", mountPath: "/run/meridian" }],
    ]);
    assert.deepEqual(await snapshot(0), [undefined, undefined, undefined]);
    assert.deepEqual(await snapshot(null), await snapshot());
  });

  test("enables health checks only for the listed networks, and allows egress to them", async () => {
    assert.deepEqual((await render()).config.healthChecks?.networks, []);
    const healthChecks = { networks: ["192.0.2.0/24", "198.51.100.7", "2001:db8::7"], concurrency: 4 };
    const networkPolicy = { enabled: true, egress: [{ ports: [{ port: 53, protocol: "UDP" }] }] };
    const { config, find } = await render({ meridian: { healthChecks, networkPolicy } });
    assert.deepEqual(config.healthChecks, healthChecks);
    assert.deepEqual(find("NetworkPolicy").spec.egress[1], {
      ports: [{ protocol: "TCP" }],
      to: ["192.0.2.0/24", "198.51.100.7/32", "2001:db8::7/128"].map((cidr) => ({ ipBlock: { cidr } })),
    });
  });

  test("accepts the values files in the manual", async () => {
    const docs = `${chartFolder}/../../docs`;
    const examples = readdirSync(docs)
      .filter((page) => page.endsWith(".md"))
      .flatMap((page) => [...readFileSync(`${docs}/${page}`, "utf8").matchAll(/^```yaml\n([\s\S]*?)^```/gm)])
      .map(([, block]) => block!)
      .map((block) => {
        // An Argo CD Application or a Flux HelmRelease contains the values.
        const specs = parseAllDocuments(block).map((document) => document.toJS()?.spec);
        const values = specs.map((spec) => spec?.source?.helm?.valuesObject ?? spec?.values).find(Boolean);
        return values === undefined ? block : stringify(values);
      })
      .filter((block) => /^(?:k8gb|meridian|coredns|extdns|infoblox):/m.test(block));
    assert.notEqual(examples.length, 0);
    for (const values of examples) assert.deepEqual((await render(values)).ignored, []);
  });

  test("has a values file for each load balancer, which exposes UDP and TCP in the way that it supports", async () => {
    const mixed = { "meridian-coredns": ["UDP", "TCP"] };
    const split = { "meridian-coredns": ["UDP"], "meridian-coredns-tcp": ["TCP"] };
    const expected = { "aks.yaml": mixed, "eks.yaml": mixed, "gke.yaml": split, "metallb.yaml": mixed };
    assert.deepEqual(readdirSync(valuesFolder), Object.keys(expected));
    for (const [file, protocols] of Object.entries(expected)) {
      const { objects, config, ignored } = await render(readFileSync(`${valuesFolder}/${file}`, "utf8"));
      const services = objects
        .filter(({ kind, spec }) => kind === "Service" && spec.type === "LoadBalancer")
        .map(({ metadata, spec }) => [
          metadata.name,
          spec.ports.map(({ protocol }: { protocol: string }) => protocol),
        ]);
      assert.deepEqual(
        [Object.fromEntries(services), config.dnsServiceType, ignored],
        [protocols, "LoadBalancer", []],
      );
    }
  });

  test("gives split Services the same load balancer settings, but not the same cluster IP, node port or label", async () => {
    const { find } = await render({
      meridian: { splitService: true },
      coredns: {
        serviceType: "LoadBalancer",
        service: { loadBalancerIP: "192.0.2.10", clusterIP: "10.0.0.53", annotations: { shared: "dns" } },
        servers: [{ port: 5353, servicePort: 53, nodePort: 30053 }],
      },
    });
    const [udp, tcp] = [find("Service", "meridian-coredns"), find("Service", "meridian-coredns-tcp")];
    const { clusterIP, ports, ...shared } = udp.spec;
    assert.deepEqual(
      [clusterIP, ports[0].nodePort, shared.loadBalancerIP],
      ["10.0.0.53", 30053, "192.0.2.10"],
    );
    assert.deepEqual(tcp.spec, {
      ...shared,
      ports: [{ name: "tcp-5353", protocol: "TCP", port: 53, targetPort: 5353 }],
    });
    assert.deepEqual(
      [udp, tcp].map(({ metadata }) => [
        metadata.labels["app.kubernetes.io/name"],
        metadata.annotations.shared,
      ]),
      [
        ["coredns", "dns"],
        ["meridian", "dns"],
      ],
    );
  });

  test("deploys the external-dns that the tests build, unless the values need what that version removed", async () => {
    const module = readFileSync(`${chartFolder}/../../e2e/peers/external-dns/go.mod`, "utf8");
    for (const [extdns, tag] of [
      [{}, /external-dns (v\S+)/.exec(module)![1]],
      [{ provider: { name: "digitalocean" } }, "v0.20.0"],
      [{ extraArgs: ["--rfc2136-create-ptr"] }, "v0.20.0"],
      [{ extraArgs: { "cf-username": "a" }, image: { tag: "v0.19.0" } }, "v0.19.0"],
    ] as const) {
      const { find } = await render({ extdns: { enabled: true, ...extdns } });
      const { image } = find("Deployment", "meridian-extdns").spec.template.spec.containers[0];
      assert.equal(image, `registry.k8s.io/external-dns/external-dns:${tag}`);
    }
  });

  test("accepts a long TXT label without a cluster, where it may belong to an existing installation", async () => {
    assert.ok((await render(longGeoTag)).find("Deployment", "meridian-extdns"));
  });

  test("limits the response rate only where client addresses are preserved", async () => {
    for (const [values, expected] of [
      ["{}", "off"],
      ["coredns: { serviceType: LoadBalancer }", {}],
      ["coredns: { serviceType: LoadBalancer, service: { externalTrafficPolicy: Cluster } }", "off"],
      ["meridian: { proxies: [10.0.0.0/24] }", {}],
      ["meridian: { proxies: [10.0.0.0/24], rateLimit: off }", "off"],
      ["meridian: { rateLimit: perSecond=9 }", { perSecond: 9 }],
    ] as const)
      assert.deepEqual((await render(values)).config.dnsServer?.rateLimit, expected, values);
  });

  test("passes on the internal clients and the address filter", async () => {
    const internalClients = { networks: ["10.0.0.0/8", "fd00::/8"], resolvers: ["192.0.2.1"] };
    const meridian = { internalClients, addressFilter: "public" };
    const { config } = await render({ meridian, coredns: { serviceType: "LoadBalancer" } });
    assert.deepEqual([config.internalClients, config.addressFilter], [internalClients, ["public"]]);
  });

  test("lets extraEnv override requirePeerKey under either name", async () => {
    for (const name of ["MERIDIAN_PEER_AUTH", "MERIDIAN_PEER_PROOF"]) {
      const extraEnv = [{ name, value: "preferred" }];
      const peerKey = keyFile("meridian-peers");
      const { config } = await render({ meridian: { requirePeerKey: true, peerKey, extraEnv } });
      assert.equal(config.peerProof, "preferred", name);
    }
  });

  test("passes its options on, and grants no wildcards", async () => {
    const { objects, find, config } = await render(allOptions);
    assert.deepEqual(
      [config.peerProof, config.log.level, config.geo.databasePath, config.provider.kind],
      ["required", "warn", "/etc/meridian/geoip/geoip.mmdb", "externalDns"],
    );
    const { args } = find("Deployment", "meridian-extdns").spec.template.spec.containers[0];
    for (const flag of [
      "--domain-filter=example.com",
      "--txt-owner-id=k8gb-eu",
      "--managed-record-types=NS",
      "--rfc2136-port=53",
      "--rfc2136-insecure",
    ])
      assert.ok(args.includes(flag), flag);
    assert.doesNotMatch(JSON.stringify(objects.map((object) => object.rules)), /\*/);
  });

  test("lets a list of external-dns arguments replace a default", async () => {
    const { find } = await render({ extdns: { enabled: true, extraArgs: ["--interval=1m"] } });
    const args: string[] = find("Deployment", "meridian-extdns").spec.template.spec.containers[0].args;
    assert.deepEqual(
      args.filter((arg) => arg.startsWith("--interval")),
      ["--interval=1m"],
    );
  });

  test("monitors the metrics Service, with the alert rules", async () => {
    const { find } = await render({
      k8gb: { serviceMonitor: { enabled: true } },
      meridian: { prometheusRule: { enabled: true } },
    });
    const { labels } = find("Service", "meridian-metrics").metadata;
    assert.deepEqual({ ...labels, ...find("ServiceMonitor").spec.selector.matchLabels }, labels);
    assert.deepEqual(
      find("PrometheusRule").spec,
      parse(readFileSync(`${chartFolder}/files/alerts.yaml`, "utf8")),
    );
  });

  test("alerts link to the configured runbook", async () => {
    const prometheusRule = { enabled: true, runbookUrl: "https://wiki.example.com/runbook" };
    const manifests = await renderChart({ meridian: { prometheusRule } });
    assert.match(manifests, /runbook_url: "https:\/\/wiki\.example\.com\/runbook#meridianpeerdown"/);
    assert.doesNotMatch(manifests, /docs\/runbook/);
  });

  for (const [values, message] of [
    ["k8gb: { clusterGeotag: us }", /k8gb.clusterGeotag is misspelled; write k8gb.clusterGeoTag/],
    ["k8gb: { clusterGeoTag: no }", /clusterGeoTag.*string/],
    ["k8gb: { nsRecordTTL: 0 }", /nsRecordTTL/],
    ["k8gb: { dnsZone: cloud.example.com }", /use k8gb.dnsZones/],
    [
      "k8gb: { dnsZones: [{ parentZone: a.test, loadBalancedZone: b.test }] }",
      /dnsZones\[0\].* must be a subdomain/,
    ],
    ["{ meridian: { replaceK8gb: true }, coredns: { nameOverride: dns } }", /coredns.nameOverride changes/],
    ["{ k8gb: { dnsZones: [] }, extdns: { enabled: true } }", /domainFilters must list the parent zones/],
    ["meridian: { rateLimit: persecond=5 }", /rateLimit[^]*perSecond/],
    ["k8gb: { resources: { limits: { memory: 100Mi } } }", /100Mi is below the request/],
    ["route53: { enabled: true }", /configure the provider under extdns/],
    ["meridian: { restartWindowSeconds: 301 }", /restartWindowSeconds/],
    ["meridian: { healthChecks: { networks: [example.com] } }", /networks/],
    ["meridian: { splitService: true }", /splitService needs coredns.serviceType=LoadBalancer/],
    ["meridian: { internalClients: { networks: [10.0.0.0/8] } }", /needs the clients' addresses/],
    ["meridian: { replica: 3 }", /replica.* not allowed/],
    ["meridian: { peerKey: c2VjcmV0 }", /^(?![^]*c2VjcmV0)[^]*pass it with --set-file/],
    ["{ extdns: { enabled: true }, infoblox: { enabled: true } }", /only one provider/],
    ["meridian: { infoblox: { certSha256: [abc] } }", /certSha256/],
    [`meridian: { infoblox: { caConfigMap: ca, certSha256: [${"ab".repeat(32)}] } }`, /set either it or/],
    ["extdns: { enabled: true, txtOwnerId: k8gb-<GEOTAG> }", /txtOwnerId .* must contain the geo tag "eu"/],
    ["extdns: { enabled: true, domainFilters: [example.org] }", /must include the parent zone "example.com"/],
  ] as const)
    test(`refuses ${values}`, () => assert.rejects(renderChart(values), message));
});

describe("the chart on kube-apiserver", { skip: (await realControlPlaneAbsence()) ?? skip }, () => {
  let plane: RealControlPlane;
  let env: NodeJS.ProcessEnv;
  const kubectl = (args: string, object?: object) =>
    output("kubectl", args.split(" "), { env, stdin: JSON.stringify(object) });

  before(async () => {
    plane = await startRealControlPlane();
    env = { PATH: process.env["PATH"], HOME: plane.folder, KUBECONFIG: await plane.kubeconfigFile() };
  });
  after(() => plane[Symbol.asyncDispose]());

  /** Runs Helm for a release that can coexist with others, and returns its notes. */
  const release = (
    namespace: string,
    values: { readonly k8gb?: object; readonly [key: string]: unknown },
    ...args: string[]
  ) => {
    const k8gb = { deployCrds: false, deployRbac: false, ...values.k8gb };
    return output(
      "helm",
      [
        "upgrade",
        "--install",
        namespace,
        chartFolder,
        "-n",
        namespace,
        "--create-namespace",
        "-f",
        "-",
        ...args,
      ],
      {
        env,
        stdin: JSON.stringify({
          ...values,
          k8gb,
          meridian: { replicas: 0, ...(values["meridian"] as object) },
        }),
      },
    );
  };

  test("accepts the values file of each load balancer", async () => {
    for (const file of readdirSync(valuesFolder)) {
      const namespace = file.replace(".yaml", "");
      const notes = await release(namespace, parse(readFileSync(`${valuesFolder}/${file}`, "utf8")));
      assert.equal(notes.includes("get the same external address"), namespace === "gke");
    }
  });

  test("prints a command that adds the TCP port, which client-side apply leaves out", async () => {
    const upgrade = (use_tcp: boolean, meridian = {}, args = ["--server-side=false"]) =>
      release(
        "tcp",
        { meridian, coredns: { serviceType: "LoadBalancer", servers: [{ zones: [{ use_tcp }] }] } },
        ...args,
      );
    const protocols = () => kubectl("-n tcp get services -o jsonpath={.items[*].spec.ports[*].protocol}");
    await upgrade(false);
    await upgrade(true);
    // An installation that is already in this state can still be upgraded.
    const command = /kubectl .* patch service .*/.exec(await upgrade(true))![0];
    assert.equal(await protocols(), "UDP");
    await output("sh", ["-c", command], { env });
    assert.doesNotMatch(await upgrade(true), /patch service/);
    assert.equal(await protocols(), "UDP TCP");

    await upgrade(true, { splitService: true }, ["--server-side=false", "--force-replace"]);
    assert.equal(await protocols(), "UDP TCP");
    assert.equal(
      await kubectl("-n tcp get service tcp-coredns -o jsonpath={.spec.ports[*].protocol}"),
      "UDP",
    );
  });

  test("refuses to install with a TXT label that is too long, and only warns in an upgrade", async () => {
    const problem =
      /A record, because its TXT label k8gb-northamerica-northeast1-a-gslb-ns-\S+-cloud exceeds 63/;
    await assert.rejects(release("txt", longGeoTag), problem);
    const extdns = { enabled: true, txtPrefix: "k8gb-northamerica-northeast1." };
    assert.doesNotMatch(await release("txt", { ...longGeoTag, extdns }), /Warning/);
    assert.match(await release("txt", longGeoTag), problem);
  });

  test("warns about values that the parent zone's provider may reject", async () => {
    const cloudflare = { provider: { name: "cloudflare" } };
    const dnsZones = (name: string) => [
      { parentZone: "example.com.", loadBalancedZone: `${name}.example.com` },
    ];
    for (const [k8gb, extdns, warning] of [
      [{}, cloudflare, "Cloudflare rejects a TTL below 60"],
      [{ nsRecordTTL: 60 }, cloudflare, undefined],
      [{ dnsZones: dnsZones("z".repeat(39)) }, {}, undefined],
      [{ dnsZones: dnsZones(`a.${"z".repeat(38)}`) }, {}, "this cluster's AAAA record"],
      [{ dnsZones: dnsZones("z".repeat(42)) }, {}, "this cluster's AAAA record"],
      [{ dnsZones: dnsZones("z".repeat(50)) }, { txtPrefix: "eu-%{record_type}." }, undefined],
      [longGeoTag.k8gb, { extraArgs: ["--registry=noop"] }, undefined],
      [longGeoTag.k8gb, { deploy: false }, undefined],
    ] as const) {
      const notes = await release(
        "notes",
        { k8gb, extdns: { enabled: true, ...extdns } },
        "--dry-run=server",
      );
      const warned = /^Warning: .*/m.exec(notes)?.[0];
      assert.ok(
        warning === undefined ? warned === undefined : warned?.includes(warning),
        `${JSON.stringify(k8gb)}: ${warned}`,
      );
    }
  });

  test("installs with all options and no Pod Security warning, beside another owner's DNSEndpoint CRD", async () => {
    await kubectl("create namespace k8gb");
    await kubectl("label namespace k8gb pod-security.kubernetes.io/warn=restricted");
    await kubectl(
      "create -f -",
      customResourceDefinitions.find(({ spec }) => spec.names.kind === "DNSEndpoint"),
    );
    const { code, stdout, stderr } = await run(
      "helm",
      ["install", "meridian", chartFolder, "-n", "k8gb", "-f", "-"],
      { env, stdin: JSON.stringify(allOptions) },
    );
    assert.deepEqual([code, stderr], [0, ""]);
    assert.match(stdout, /The CRD dnsendpoints.externaldns.k8s.io does not belong to this release/);
  });

  test("refuses a second release, and an upgrade that looks like a forgotten values file", async () => {
    const helm = (...args: string[]) => output("helm", [...args, chartFolder, "--dry-run=server"], { env });
    await assert.rejects(helm("install", "second"), /meridian is running in namespace k8gb/);
    const upgrade = ["upgrade", "meridian", "--namespace=k8gb", "--set=k8gb.clusterGeoTag=us"];
    await assert.rejects(
      helm(...upgrade),
      /from eu to us and coredns.serviceType from LoadBalancer to ClusterIP/,
    );
    await helm(...upgrade, "--set=meridian.allowDisruptiveUpgrade=true");
  });

  test("the admission policy rejects only malformed address annotations", async () => {
    const create = (annotations?: object) =>
      kubectl("create --dry-run=server -f -", {
        apiVersion: "k8gb.io/v1beta1",
        kind: "Gslb",
        metadata: { name: "app", annotations },
        spec: { strategy: { type: "roundRobin" } },
      });
    await eventually("the policy is enforced", () =>
      assert.rejects(create({ "k8gb.io/exposed-ip-addresses": "192.0.2.256" }), /must list IP addresses/),
    );
    await assert.rejects(create({ "k8gb.io/exposed-hostnames": "a.test,b..test" }), /must list host names/);
    await create();
    await create({
      "k8gb.io/exposed-ip-addresses": "192.0.2.1, 2001:db8::1",
      "k8gb.io/exposed-hostnames": "a.test, B.test.",
    });
  });

  test("the dashboard's queries are valid PromQL", async () => {
    const { data } = JSON.parse(await kubectl("-n k8gb get configmap meridian-dashboard -o json"));
    const panels: { id: number; targets: [{ expr: string }] }[] = JSON.parse(data["meridian.json"]).panels;
    const rules = panels.map(({ id, targets: [{ expr }] }) => ({ record: `panel${id}`, expr }));
    await writeFile(`${plane.folder}/rules.yaml`, JSON.stringify({ groups: [{ name: "dashboard", rules }] }));
    assert.match(
      await output("promtool", ["check", "rules", `${plane.folder}/rules.yaml`]),
      /SUCCESS: 14 rules/,
    );
  });
});
