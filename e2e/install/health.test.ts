import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { meridianCommand } from "../../test/support/child-server.ts";
import { output } from "../../test/support/command.ts";
import { throughout } from "../../test/support/eventually.ts";
import { LoggedProcess } from "../../test/support/logged-process.ts";
import { definitionsAbsence, publishedDefinitions } from "../harness/published-definitions.ts";
import { deployApplication } from "./harness/application.ts";
import type { Cluster } from "./harness/cluster.ts";
import { euApp, InstalledFleet, usApp, zone } from "./harness/installed-fleet.ts";
import { dropAtRouter, ip, parentAddress } from "./harness/network.ts";
import { assertAnswers, type Expectation } from "./harness/queries.ts";
import { enterSandbox } from "./harness/sandbox.ts";
import { deployTraefik } from "./harness/traefik.ts";
import { createViewer, type Viewer } from "./harness/viewer.ts";

// Two real clusters behind Traefik, and a witness at the router between them. The tests build on each other.

const witnessAddress = "198.19.0.55";
const hostOf = (name: string): string => `${name}.${zone}`;
const names = ["ingress", "gateway", "ingressroute"];

const gslb = (name: string, apiVersion: string, kind: string): string => `
apiVersion: k8gb.io/v1beta1
kind: Gslb
metadata: { name: ${name} }
spec:
  strategy: { type: failover, primaryGeoTag: eu, dnsTtlSeconds: 1 }
  resourceRef: { apiVersion: ${apiVersion}, kind: ${kind}, name: app }`;

/** As in Traefik's chart, the listener has the container's port. */
const routes = `
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: traefik }
spec: { controllerName: traefik.io/gateway-controller }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: traefik }
spec: { gatewayClassName: traefik, listeners: [{ name: web, protocol: HTTP, port: 8000 }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: app }
spec:
  parentRefs: [{ name: traefik }]
  hostnames: [${hostOf("gateway")}]
  rules: [{ backendRefs: [{ name: app, port: 80 }] }]
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: { name: app }
spec:
  entryPoints: [web]
  routes: [{ match: "Host(\`${hostOf("ingressroute")}\`)", services: [{ name: app, port: 80 }] }]
---${gslb("gateway", "gateway.networking.k8s.io/v1", "HTTPRoute")}
---${gslb("ingressroute", "traefik.io/v1alpha1", "IngressRoute")}`;

let fleet: InstalledFleet;
let eu: Cluster;
let us: Cluster;
let viewer: Viewer;
let witness: LoggedProcess;

/** What each replica of these clusters should answer. */
const answers = (answer: string, of = names, clusters = [eu, us]): Expectation[] =>
  clusters.flatMap(({ pods }) =>
    pods.flatMap(({ address }) =>
      of.map((name) => ({ server: `${address}:5353`, name: hostOf(name), answer })),
    ),
  );

const untilAnswered = (answer: string, of = names) =>
  fleet.until(`${of.join()} resolve to ${answer}`, () => assertAnswers(answers(answer, of)));

const untilPrinted = (args: readonly string[], expected: RegExp) =>
  fleet.until(
    `${args[0]} prints ${expected}`,
    async () => assert.match((await viewer.meridian(...args)).stdout.replaceAll(/\s+/g, " "), expected),
    1_000,
  );

const pageAt = (address: string, name: string) =>
  output("curl", ["-fsS", "-m5", "--resolve", `${hostOf(name)}:80:${address}`, hostOf(name)]);

async function annotate(annotations: string): Promise<void> {
  for (const cluster of [eu, us]) await cluster.sh(`kubectl -n demo annotate gslb ingress ${annotations}`);
}

// Fetched first, because the sandbox has no network and must find them in Go's cache.
const definitions = (await definitionsAbsence()) === undefined ? await publishedDefinitions() : undefined;

if (await enterSandbox())
  describe("health on real nodes", () => {
    before(async () => {
      fleet = await InstalledFleet.start();
      ({ eu, us } = fleet);
      const keyFile = `${fleet.folder}/peers.key`;
      await writeFile(keyFile, await output("tsig-keygen", ["meridian-peers"]));
      await ip([`address add ${witnessAddress}/32 dev lo`]);
      const flags = [
        `--zones=${zone}`,
        `--peers=eu=${eu.address},us=${us.address}`,
        `--key-file=${keyFile}`,
        `--listen=${witnessAddress}:53`,
        `--health-check-networks=${euApp}/32,${usApp}/32`,
      ];
      witness = LoggedProcess.start([...meridianCommand, "witness", ...flags], `${fleet.folder}/witness.log`);
      const chart = `deploy/chart --create-namespace --set-file meridian.peerKey=${keyFile} --set traefik.enabled=true
        --set 'meridian.witnesses={${witnessAddress}}' --set 'meridian.healthChecks.networks={${euApp}/32,${usApp}/32}'`;
      await Promise.all(
        (["eu", "us"] as const).map(async (geoTag) => {
          const cluster = fleet[geoTag];
          await Promise.all([
            fleet.install(geoTag, chart.replace("\n", "")),
            deployTraefik(cluster, definitions),
          ]);
          await deployApplication(cluster, [hostOf("ingress")]);
          await cluster.sh("kubectl -n demo create -f -", routes);
          await cluster.settle(2);
        }),
      );
      viewer = await createViewer({ eu, us }, `${fleet.folder}/viewer.kubeconfig`);
    });
    after(async () => {
      await witness?.[Symbol.asyncDispose]();
      await fleet?.[Symbol.asyncDispose]();
    });

    test("an Ingress, an HTTPRoute and an IngressRoute are served, and fail over when Traefik has no Pod", async () => {
      await untilAnswered(euApp);
      for (const name of names)
        await fleet.until(`Traefik serves ${name}`, async () =>
          assert.equal(await pageAt(euApp, name), euApp),
        );
      await eu.sh("kubectl -n ingress scale deployment traefik --replicas=0");
      await untilAnswered(usApp);
      await eu.sh("kubectl -n ingress wait --for=delete pod -l app=traefik --timeout=60s");
      await assertAnswers(answers(usApp));
      await eu.sh("kubectl -n ingress scale deployment traefik --replicas=1");
      await untilAnswered(euApp);
    });

    test("explain and doctor say that a local probe does not leave the cluster", async () => {
      await annotate(
        "meridian/health-check=http meridian/health-check-interval=1s meridian/health-check-timeout=1s",
      );
      await untilPrinted(
        ["explain", hostOf("ingress")],
        /198\.19\.1\.80 passing \(the probe does not leave the cluster/,
      );
      await untilPrinted(
        ["doctor", "--server", parentAddress],
        /WARNING .* in eu, probes of 198\.19\.1\.80 do not leave the cluster/,
      );
    });

    test("dropping the packets to a load balancer address fails a host over if it is checked from outside", async () => {
      await annotate("meridian/health-check-from-outside=true");
      const explain = ["explain", hostOf("ingress")];
      await untilPrinted(explain, /1\.80 from outside: no failure \(us: passing, witness \S+ passing\)/);
      {
        await using _ = await dropAtRouter({ forward: `ip daddr ${euApp}`, output: `ip daddr ${euApp}` });
        await untilAnswered(usApp, ["ingress"]);
        await untilPrinted(
          explain,
          /1\.80 passing .*1\.80 from outside: failing \(us: no response, witness \S+ no response\)/,
        );
        await assertAnswers([
          { server: eu.address, name: `localtargets-${hostOf("ingress")}`, answer: "ENOTFOUND" },
        ]);
      }
      await untilAnswered(euApp, ["ingress"]);
    });

    test("with a witness, a cut link between the clusters moves no traffic", async () => {
      const bridges = `{ ${eu.network.bridge} . ${us.network.bridge}, ${us.network.bridge} . ${eu.network.bridge} }`;
      {
        await using _ = await dropAtRouter({ forward: `iifname . oifname ${bridges}` });
        await throughout("the primary is answered", () => assertAnswers(answers(euApp)), {
          forMs: 13_000,
          everyMs: 200,
        });
        await untilPrinted(["status"], /us can reach eu only through witness 198\.19\.0\.55:53/);
      }
      await untilPrinted(["status"], /no problems/);
      await assertAnswers(answers(euApp));
    });

    test("with a witness, the loss of a cluster still fails over", async () => {
      const { bridge } = eu.network;
      await using _ = await dropAtRouter({ input: `iifname ${bridge}`, forward: `iifname ${bridge}` });
      const startMs = performance.now();
      await fleet.until("us fails over", () => assertAnswers(answers(usApp, names, [us])), 20);
      const status = await readFile(`/proc/${witness.pid}/status`, "utf8");
      console.log(
        `MEASURED failover after ${Math.round(performance.now() - startMs)} ms; witness ${/VmHWM.*/.exec(status)?.[0]}`,
      );
    });
  });
