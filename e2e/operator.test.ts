import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { customResourceDefinitions } from "@meridian/gslb";
import { helmAbsence, renderChart } from "./harness/chart.ts";
import { output, run, type CommandResult } from "../test/support/command.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { OperatorOnCluster } from "./harness/operator-on-cluster.ts";
import { publishedDefinitions } from "./harness/published-definitions.ts";
import { realControlPlaneAbsence, startRealControlPlane } from "../test/support/real-control-plane.ts";
import type { RealControlPlane } from "../test/support/real-control-plane.ts";

// Runs the operator against a real kube-apiserver with only the chart's RBAC permissions, using kubectl and dig.

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const examples = path.join(root, "examples");
const host = "roundrobin.cloud.example.com";
const addresses = ["192.0.2.1", "192.0.2.2"];

/** Installs the chart's roles, and binds them to the user `restricted`. */
async function grantChartPermissions(): Promise<void> {
  await kubectl(["apply", "-f", "-"], await renderChart({}, ["--show-only=templates/rbac.yaml"]));
  for (const kind of ["clusterrole", "role"])
    await kubectl([
      "-n",
      "k8gb",
      "create",
      `${kind}binding`,
      "test",
      `--${kind}=meridian`,
      "--user=restricted",
    ]);
}

/** A Gateway, an HTTPRoute to the example's Service and its Gslb, plus an Ingress that no Gslb refers to yet. */
const routed = `
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: edge, namespace: demo }
spec: { gatewayClassName: any, listeners: [{ name: http, port: 80, protocol: HTTP }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: routed, namespace: demo }
spec:
  hostnames: [routed.cloud.example.com]
  parentRefs: [{ name: edge }]
  rules: [{ backendRefs: [{ name: roundrobin, port: 80 }] }]
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata: { name: routed, namespace: demo }
spec:
  strategy: { type: roundRobin }
  resourceRef: { apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, name: routed }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: roundrobin-2, namespace: demo }
spec:
  rules:
    - host: roundrobin-2.cloud.example.com
      http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: roundrobin, port: { number: 80 } } } }] }
`;

/** A NodePort Service, two nodes, and an endpoint on one of them. */
const onNodes = `
${[1, 2].map(nodeManifest).join("")}
apiVersion: v1
kind: Service
metadata: { name: on-nodes, namespace: demo }
spec: { type: NodePort, ports: [{ port: 80 }] }
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: on-nodes, namespace: demo, labels: { kubernetes.io/service-name: on-nodes } }
addressType: IPv4
ports: [{ port: 80 }]
endpoints: [{ addresses: [10.244.2.1], nodeName: node-2, conditions: { ready: true } }]
---
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata: { name: on-nodes, namespace: demo, annotations: { k8gb.io/hostname: on-nodes.cloud.example.com } }
spec:
  strategy: { type: roundRobin }
  resourceRef: { apiVersion: v1, kind: Service, name: on-nodes }
`;

function nodeManifest(number: number): string {
  return `
apiVersion: v1
kind: Node
metadata: { name: node-${number} }
status:
  addresses: [{ type: InternalIP, address: 10.0.9.${number} }, { type: ExternalIP, address: 192.0.2.20${number} }]
  conditions: [{ type: Ready, status: "True" }]
---`;
}

/** A Gslb of the legacy API group with an embedded Ingress. */
const legacy = `
apiVersion: k8gb.absa.oss/v1beta1
kind: Gslb
metadata: { name: legacy, namespace: demo, annotations: { k8gb.io/exposed-ip-addresses: 192.0.2.8 } }
spec:
  strategy: { type: roundRobin, dnsTtlSeconds: 5 }
  ingress:
    rules:
      - host: legacy.cloud.example.com
        http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: roundrobin, port: { number: 80 } } } }] }
`;

let plane: RealControlPlane;
let kubeconfig: string;
let running: OperatorOnCluster;

const kubectl = (args: readonly string[], stdin?: string): Promise<string> =>
  output("kubectl", ["--kubeconfig", kubeconfig, "--request-timeout=15s", ...args], {
    stdin,
    env: { ...process.env, HOME: plane.folder },
  });

async function answers(expected: readonly string[]): Promise<void> {
  const { addresses: found, flags } = await running.dig(host);
  assert.deepEqual(found, expected);
  assert.ok(flags.includes("aa"));
}

function setReady(ready: boolean): Promise<string> {
  const endpoints = [11, 12].map((last) => ({ addresses: [`10.244.1.${last}`], conditions: { ready } }));
  const patch = JSON.stringify({ endpoints });
  return kubectl(["-n", "demo", "patch", "endpointslice", "roundrobin", "--type=merge", "-p", patch]);
}

const skip = (await realControlPlaneAbsence()) ?? (await helmAbsence()) ?? false;

describe("the Gslb operator on kube-apiserver", { skip }, () => {
  before(async () => {
    plane = await startRealControlPlane({
      apiserverArgs: ["--enable-admission-plugins=OwnerReferencesPermissionEnforcement"],
    });
    kubeconfig = await plane.kubeconfigFile("admin");
  });
  after(async () => {
    await running?.[Symbol.asyncDispose]();
    await plane[Symbol.asyncDispose]();
  });

  test("the CRDs are accepted and established", async () => {
    await kubectl(
      ["apply", "-f", "-"],
      JSON.stringify({ apiVersion: "v1", kind: "List", items: customResourceDefinitions }),
    );
    await kubectl(["wait", "--for=condition=Established", "--timeout=30s", "crd", "--all"]);
    const names = customResourceDefinitions.map(({ metadata }) => metadata.name!);
    for (const name of names) {
      const stored = JSON.parse(await kubectl(["get", "crd", name, "-o", "json"])) as {
        readonly status: {
          readonly conditions: readonly { readonly type: string; readonly status: string }[];
        };
      };
      const { conditions } = stored.status;
      // Any condition that is not True indicates a problem with the CRD.
      const wrong = conditions.filter(({ status }) => status !== "True");
      assert.deepEqual(wrong, [], name);
      const types = conditions.map(({ type }) => type);
      assert.ok(types.includes("Established") && !types.includes("NonStructuralSchema"), types.join(", "));
    }
  });

  test("the example's host resolves to its addresses", async () => {
    await kubectl(["apply", "-f", path.join(examples, "every-cluster")]);
    await kubectl([
      "apply",
      "--server-side",
      "--subresource=status",
      "-f",
      path.join(examples, "per-cluster/eu.yaml"),
    ]);
    await grantChartPermissions();
    running = await OperatorOnCluster.start({
      kubeconfig: plane.kubeconfig("restricted", { by: "token" }),
      dataFolder: plane.folder,
    });
    await running.operator.ready;
    await eventually("the example is answered", () => answers(addresses));
  });

  test("the Gslb gets a status and owns a DNSEndpoint", async () => {
    await eventually("the status is written", async () => {
      const gslb = JSON.parse(
        await kubectl(["-n", "demo", "get", "gslbs.k8gb.io", "roundrobin", "-o", "json"]),
      ) as {
        readonly status?: {
          readonly geoTag?: string;
          readonly healthyRecords?: Readonly<Record<string, readonly string[]>>;
        };
      };
      assert.equal(gslb.status?.geoTag, "eu");
      assert.deepEqual(gslb.status.healthyRecords?.[host]?.toSorted(), addresses);
    });
    const endpoint = await kubectl(["-n", "demo", "get", "dnsendpoint", "roundrobin", "-o", "json"]);
    const { metadata } = JSON.parse(endpoint) as {
      readonly metadata: {
        readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
      };
    };
    const owners = (metadata.ownerReferences ?? []).map(({ kind, name }) => `${kind} ${name}`);
    assert.deepEqual(owners, ["Gslb roundrobin"]);
  });

  test("an application is withdrawn while it is unhealthy, and returns when it recovers", async () => {
    await setReady(false);
    await eventually("nothing is answered", () => answers([]));
    await setReady(true);
    await eventually("it is answered again", () => answers(addresses));
  });

  test("a user with only the documented Role drains and undrains, and the last cluster keeps answering", async () => {
    const onCall = path.join(plane.folder, "on-call");
    const config = JSON.parse(await kubectl(["config", "view", "--raw", "-o", "json"]));
    Object.assign(config.users[0].user, { as: "alice", "as-groups": ["on-call"] });
    await writeFile(onCall, JSON.stringify(config));
    const meridian = (...args: string[]): Promise<CommandResult> =>
      run(process.execPath, [
        path.join(root, "packages/meridian/bin/meridian.js"),
        ...args,
        "--kubeconfig",
        onCall,
      ]);
    const rules = (): unknown => running.operator.explain(host).decision?.reasons.map(({ rule }) => rule);

    const denied = await meridian("drain", "eu", "--namespace", "k8gb");
    assert.equal(denied.code, 1);
    assert.match(denied.stderr, /forbidden.*you need get, list, create, update and delete on ConfigMaps/);
    await kubectl(["apply", "-f", path.join(examples, "drain/on-call-role.yaml")]);
    await eventually("the drain is stored", async () => {
      const { stdout, stderr } = await meridian("drain", "eu", "--for", "1h", "--host", host);
      assert.match(stdout, /Stored as ConfigMap k8gb\/meridian-drain-eu\.\w+ in cluster eu/, stderr);
    });
    await eventually("it is applied and reported", async () => {
      assert.deepEqual(rules(), ["Drained"]);
      assert.match(await kubectl(["-n", "k8gb", "get", "events"]), /DrainStarted/);
    });
    await answers(addresses);
    assert.equal((await meridian("undrain", "eu")).code, 0);
    await eventually("it has ended", async () => assert.deepEqual(rules(), ["LocalHealthy"]));
  });

  test("Gateway API CRDs installed at runtime are watched, and an annotated Ingress gets a Gslb", async () => {
    const { gatewayApi } = await publishedDefinitions();
    const files = gatewayApi.filter((file) => /_(gateways|httproutes)\.yaml$/.test(file));
    await kubectl(["apply", "--server-side", ...files.flatMap((file) => ["-f", file])]);
    await kubectl(["wait", "--for=condition=Established", "--timeout=30s", "crd", "--all"]);
    await eventually("the kind is served", () => kubectl(["apply", "-f", "-"], routed));
    const status = JSON.stringify({ status: { addresses: [{ type: "IPAddress", value: "192.0.2.9" }] } });
    const gateway = [
      "-n",
      "demo",
      "patch",
      "gateway",
      "edge",
      "--subresource=status",
      "--type=merge",
      "-p",
      status,
    ];
    await kubectl(gateway);
    await eventually("the route is answered", async () => {
      assert.deepEqual((await running.dig("routed.cloud.example.com")).addresses, ["192.0.2.9"]);
    });
    const annotate = ["-n", "demo", "annotate", "ingress", "roundrobin-2", "k8gb.io/strategy=roundRobin"];
    await kubectl(annotate);
    await eventually("the Gslb is made", async () => {
      const query = "jsonpath={.metadata.ownerReferences[0].kind} {.spec.strategy.type}";
      const made = await kubectl(["-n", "demo", "get", "gslbs.k8gb.io", "roundrobin-2", "-o", query]);
      assert.equal(made, "Ingress roundRobin");
    });
    await kubectl(["-n", "demo", "annotate", "ingress", "roundrobin-2", "k8gb.io/strategy-"]);
    await eventually("the Gslb is deleted with the annotation", async () => {
      const found = await kubectl(["-n", "demo", "get", "gslbs.k8gb.io", "-o", "name"]);
      assert.doesNotMatch(found, /roundrobin-2/);
    });
  });

  test("a Service of type NodePort is answered with the nodes that serve it", async () => {
    await kubectl(["create", "-f", "-"], onNodes);
    const served = (...expected: readonly string[]): Promise<void> =>
      eventually(`it is answered at ${expected.join(" and ")}`, async () => {
        assert.deepEqual((await running.dig("on-nodes.cloud.example.com")).addresses, expected);
      });
    await served("192.0.2.201", "192.0.2.202");
    const patch = '{"spec":{"externalTrafficPolicy":"Local"}}';
    await kubectl(["-n", "demo", "patch", "service", "on-nodes", "--type=merge", "-p", patch]);
    await served("192.0.2.202");
    const down = '{"status":{"conditions":[{"type":"Ready","status":"False"}]}}';
    const other = '{"spec":{"externalTrafficPolicy":"Cluster"}}';
    await kubectl(["patch", "node", "node-2", "--subresource=status", "--type=strategic", "-p", down]);
    await kubectl(["-n", "demo", "patch", "service", "on-nodes", "--type=merge", "-p", other]);
    await served("192.0.2.201");
  });

  test("migrating and deleting a legacy Gslb transfers its DNSEndpoint and keeps its Ingress and its answer", async () => {
    const name = "legacy.cloud.example.com";
    const served = async (): Promise<void> =>
      assert.deepEqual((await running.dig(name)).addresses, ["192.0.2.8"]);
    const ownersOf = async (kind: string): Promise<string> => {
      const query = "jsonpath={.metadata.uid}{range .metadata.ownerReferences[*]} {.apiVersion}{end}";
      return kubectl(["-n", "demo", "get", kind, "legacy", "-o", query]);
    };
    const legacyGslb = "gslbs.k8gb.absa.oss";
    await kubectl(["apply", "-f", "-"], legacy);
    await eventually("it is answered", served);
    const endpoint = await eventually("its DNSEndpoint is written", () => ownersOf("dnsendpoint"));
    const ingress = await ownersOf("ingress");
    assert.match(endpoint, / k8gb\.absa\.oss\/v1beta1$/);
    await kubectl(["-n", "demo", "label", legacyGslb, "legacy", "k8gb.io/migration-requested=true"]);
    await eventually("the migrated Gslb owns the DNSEndpoint, and the Ingress has no owner", async () => {
      const labels = ["-n", "demo", "get", legacyGslb, "legacy", "-o", "jsonpath={.metadata.labels}"];
      assert.match(await kubectl(labels), /"k8gb\.io\/migrated-to-k8gb-io":"true"/);
      const [uid] = endpoint.split(" ");
      assert.equal(await ownersOf("dnsendpoint"), `${uid} k8gb.io/v1beta1`);
      assert.equal(await ownersOf("ingress"), ingress.split(" ")[0]);
    });
    await kubectl(["-n", "demo", "delete", legacyGslb, "legacy", "--timeout=30s"]);
    await throughout("it is answered", served, { forMs: 1_000 });
  });

  test("no request was forbidden, and the operator stops writing once it has converged", async () => {
    const refused = running.problems.filter(({ fields }) =>
      /orbidden|cannot (list|watch|get|create|update|patch) resource/.test(String(fields["error"])),
    );
    assert.deepEqual(refused, []);
    const versions = async (): Promise<string> =>
      kubectl([
        "get",
        "gslbs.k8gb.io,dnsendpoints,zonedelegations",
        "-A",
        "-o",
        "jsonpath={.items[*].metadata.resourceVersion}",
      ]);
    let before = await versions();
    // Allow pending writes to finish. After that, nothing may be written.
    await eventually("two readings a second apart are the same", async () => {
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      const now = await versions();
      const last = before;
      before = now;
      assert.equal(now, last);
    });
  });

  test("the answer is kept while kube-apiserver is down, and later changes take effect", async () => {
    await plane.stop("killed");
    await throughout("the answer stays", () => answers(addresses), { forMs: 3_000 });
    await plane.compact();
    await plane.start();
    await setReady(false);
    await eventually("nothing is answered", () => answers([]), { withinMs: 60_000 });
    await setReady(true);
    await eventually("it is answered again", () => answers(addresses));
  });
});
