import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { dnsKeysLabel } from "@meridian/gslb";
import { endpointSliceType, ingressType } from "@meridian/kube";
import { parseAllDocuments } from "yaml";
import { meridianMain } from "../test/support/child-server.ts";
import { applicationManifest, exposedAddress, hostOf } from "./harness/application.ts";
import { output } from "../test/support/command.ts";
import { balancedZone, nameServerOf, ownRecordsOnly } from "./harness/delegated-fleet.ts";
import { dig } from "../test/support/dig.ts";
import { DynamicParent } from "./harness/dynamic-parent.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { enterNamespace } from "./harness/namespace.ts";
import { OperatorProcess } from "./harness/operator-process.ts";
import { withCommands } from "./harness/with-commands.ts";

// Runs the commands of docs/backup.md. The primary cluster loses its API server's data and returns at another address.

const guide = readFileSync(new URL("../../docs/backup.md", import.meta.url), "utf8");
const blocks = [...guide.matchAll(/```sh\n([^`]*)```/g)].map(([, block]) => block!);
const app = { name: "app", strategy: "{ type: failover, primaryGeoTag: eu }" };
const parentAddress = "10.53.0.53";
const [oldAddress, usAddress, newAddress] = ["10.53.0.1", "10.53.0.2", "10.53.0.3"];

/** Deploys the application with a ready endpoint and an address. */
async function deploy(cluster: OperatorProcess, { withGslb }: { readonly withGslb: boolean }): Promise<void> {
  const objects = parseAllDocuments(applicationManifest(app)).map((document) => document.toJS());
  await cluster.apply(...objects.filter(({ kind }) => withGslb || kind !== "Gslb"));
  const body = { status: { loadBalancer: { ingress: [{ ip: exposedAddress[cluster.options.name] }] } } };
  const ref = { namespace: "e2e", name: app.name };
  await cluster.api.client.patch(ingressType, ref, { type: "merge", body, subresource: "status" });
}

async function assertAnswer(servers: readonly string[], cluster: string): Promise<void> {
  for (const server of servers) {
    const { addresses } = await dig({ server, port: 53, name: hostOf(app) });
    assert.deepEqual(addresses, [exposedAddress[cluster]], `the answer at ${server}`);
  }
}

const answers = (servers: readonly string[], cluster: string): Promise<void> =>
  eventually(`the answer is ${cluster}`, () => assertAnswer(servers, cluster), { withinMs: 60_000 });

async function dnskeys(server: string): Promise<readonly string[]> {
  return (await dig({ server, port: 53, name: balancedZone, type: "DNSKEY" })).answer;
}

async function rebuild(folder: string): Promise<void> {
  await using parent = await DynamicParent.start({
    folder,
    grants: ownRecordsOnly,
    zone: "example.com",
    address: parentAddress,
    root: "10.53.0.52",
  });
  const contexts = new Map<string, string>();
  const create = async (name: string, address: string): Promise<OperatorProcess> => {
    await output("ip", ["address", "add", `${address}/32`, "dev", "lo"]);
    const args = [
      ...["--ext-gslb-clusters-geo-tags", "eu,us", "--edge-dns-servers", parentAddress],
      ...["--dns-zones", `example.com:${balancedZone}:1`, "--rfc2136-servers", parentAddress],
      ...["--reconcile-requeue-seconds", "1"],
    ];
    const cluster = await OperatorProcess.create({ name, address, folder, args });
    await cluster.grant("owner", [{ apiGroups: ["*"], resources: ["*"], verbs: ["*"] }]);
    contexts.set(name, path.join(folder, `${name}-owner.kubeconfig`));
    await writeFile(contexts.get(name)!, JSON.stringify(await cluster.kubeconfig("owner")));
    return cluster;
  };
  const sh = (script: string): Promise<string> =>
    output("bash", ["-ec", `meridian() { "${process.execPath}" "${meridianMain}" "$@"; }\n${script}`], {
      cwd: folder,
      env: { ...process.env, HOME: folder, KUBECONFIG: [...contexts.values()].join(":") },
    });
  assert.equal(blocks.length, 5);
  const [backUp, drain, restoreKeys, restoreGslbs, undrain] = blocks as [
    string,
    string,
    string,
    string,
    string,
  ];

  await sh(`meridian dns keygen --tsig meridian-peers > peers.key
    meridian dns keygen --zone ${balancedZone} --folder keys
    cp keys/*.key zone.key; cp keys/*.private zone.private`);
  const install = async (cluster: OperatorProcess): Promise<void> => {
    const { name } = cluster.options;
    const files = {
      tsig: "peers.key",
      parent: parent.keyFile(`${name}-key`),
      dnssec: "zone.key,zone.private",
    };
    for (const [use, file] of Object.entries(files))
      await sh(`kubectl --context ${name} -n k8gb create secret generic ${use} --from-file=${file}
        kubectl --context ${name} -n k8gb label secret ${use} ${dnsKeysLabel}=${use}`);
    await deploy(cluster, { withGslb: true });
    await cluster.start();
  };

  await using us = await create("us", usAddress);
  await install(us);
  {
    await using lost = await create("eu", oldAddress);
    await install(lost);
    await answers([oldAddress, usAddress], "eu");
    await sh(backUp);
  }
  await answers([usAddress], "us");
  await sh(drain);

  await using eu = await create("eu", newAddress);
  // The harness has created the namespace for its ServiceAccounts.
  await sh(restoreKeys.replace(/.* create namespace k8gb\n/, ""));
  await eu.start();
  await answers([newAddress], "us");
  assert.notDeepEqual(await dnskeys(newAddress), []);
  assert.deepEqual(await dnskeys(newAddress), await dnskeys(usAddress));
  await eventually("the parent has only the new address", async () =>
    assert.deepEqual((await parent.dig(nameServerOf("eu"), "A")).addresses, [newAddress]),
  );

  await deploy(eu, { withGslb: false });
  await sh(restoreGslbs);
  const both = [newAddress, usAddress];
  await eventually(
    "us has found the new address",
    async () =>
      assert.match(
        await us.kubectl(["get", "zonedelegations", "-o", "jsonpath={..dnsServers[*].address}"]),
        new RegExp(newAddress),
      ),
    { withinMs: 60_000 },
  );
  await eu.kubectl(["-n", "e2e", "wait", "gslbs.k8gb.io/app", "--for=condition=Healthy"]);
  await throughout("the drain keeps the traffic in us", () => assertAnswer(both, "us"), { forMs: 3_000 });

  await sh(undrain);
  await answers(both, "eu");
  const body = { endpoints: [{ addresses: ["10.0.0.1"], conditions: { ready: false } }] };
  await eu.api.client.patch(endpointSliceType, { namespace: "e2e", name: "app-1" }, { type: "merge", body });
  await answers(both, "us");
}

if (await enterNamespace()) {
  await withCommands(["bash", "named", "tsig-keygen", "dig", "kubectl"], {
    subject: "rebuilding a cluster",
    define: () =>
      void test("a lost cluster is rebuilt from its backup, and gets traffic only when it is undrained", async () => {
        const folder = await mkdtemp(path.join(tmpdir(), "meridian-rebuild-"));
        try {
          await rebuild(folder);
        } finally {
          await rm(folder, { recursive: true, force: true });
        }
      }),
  });
}
