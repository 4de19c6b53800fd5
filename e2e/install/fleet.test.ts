import assert from "node:assert/strict";
import { stat, writeFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import type { Fleet } from "@meridian/gslb/diagnosis";
import { output } from "../../test/support/command.ts";
import { dig } from "../../test/support/dig.ts";
import { eventually, throughout } from "../../test/support/eventually.ts";
import { reads } from "../harness/visit.ts";
import { deployApplication, setHealthy } from "./harness/application.ts";
import type { Cluster } from "./harness/cluster.ts";
import { withFixedFlows } from "./harness/fixed-flows.ts";
import { baseImage } from "./harness/image-store.ts";
import {
  answersAt,
  euApp,
  hosts,
  InstalledFleet,
  metric,
  usApp,
  values,
  zone,
} from "./harness/installed-fleet.ts";
import { parentAddress } from "./harness/network.ts";
import { containerPid, signalContainer } from "./harness/pods.ts";
import { assertAnswers, query, underLoad } from "./harness/queries.ts";
import { enterSandbox } from "./harness/sandbox.ts";
import { deployTraefik } from "./harness/traefik.ts";
import { withConsole } from "./harness/viewer-console.ts";
import { createViewer, type Viewer } from "./harness/viewer.ts";

// Two real clusters with Meridian installed by Helm and Traefik as the ingress controller. The tests build on each other.
// Rollouts come before API server outages, after which kube-proxy can take a minute to watch the endpoints again.

/** Removes a node 28 to 30 s after its health check starts to fail. */
const slowChecks = { checkIntervalMs: 2_000, failureThreshold: 15 };

let fleet: InstalledFleet;
let folder: string;
let eu: Cluster;
let us: Cluster;
let viewer: Viewer;

const upgrade = (cluster: Cluster, flags: string) =>
  cluster.sh(`helm upgrade meridian deploy/chart -n k8gb --reuse-values --wait ${flags}`);

/** Helm flags that serve these zones. */
const serving = (...zones: readonly string[]) =>
  `--set-json 'k8gb.dnsZones=${JSON.stringify(
    zones.map((each) => ({ parentZone: "example.com", loadBalancedZone: each, dnsZoneNegTTL: 30 })),
  )}'`;

/** Waits until a client that resolves a host through Unbound gets its page from the cluster with this ingress address. */
const untilServedBy = (expected: string) =>
  fleet.until(`${expected} serves the page`, async () => {
    const [address] = (await fleet.unbound.query(hosts[0]!)).addresses;
    assert.equal(
      await output("curl", ["-fsS", "-m5", "--resolve", `${hosts[0]}:80:${address}`, hosts[0]!]),
      expected,
    );
  });

if (await enterSandbox())
  describe("two clusters installed by Helm", () => {
    before(async () => {
      fleet = await InstalledFleet.start();
      ({ folder, eu, us } = fleet);
    });
    after(() => fleet?.[Symbol.asyncDispose]());

    test("helm install starts two replicas at the restricted Pod Security level, and they delegate the zone", async () => {
      const install = async (geoTag: "eu" | "us") => {
        await fleet[geoTag].sh(`kubectl create namespace k8gb
          kubectl label namespace k8gb pod-security.kubernetes.io/enforce=restricted`);
        await fleet.install(geoTag, "deploy/chart");
      };
      await Promise.all([install("eu"), install("us"), deployTraefik(eu), deployTraefik(us)]);
      await Promise.all([
        eu.settle(2),
        us.settle(2),
        deployApplication(eu, hosts),
        deployApplication(us, hosts),
      ]);
      await fleet.untilResolved(euApp);
      await fleet.until("both clusters are delegated", async () =>
        assert.deepEqual(await fleet.parent.delegation(zone), [`gslb-ns-eu-${zone}`, `gslb-ns-us-${zone}`]),
      );
    });

    test("a client reaches the application at the address that Traefik reports", () => untilServedBy(euApp));

    test("DNS is served over TCP, and DNS and the probes over IPv6", async () => {
      const { addresses } = await dig({ server: eu.address, port: 53, name: hosts[0]!, options: ["+tcp"] });
      assert.deepEqual(addresses, [euApp]);
      const inPod = `nsenter --net --target ${await containerPid(eu.pods[0]!)}`;
      assert.equal(await eu.sh(`${inPod} dig @::1 -p 5353 +short ${hosts[0]}`), `${euApp}\n`);
      assert.equal(await eu.sh(`${inPod} curl -s 'http://[::1]:8080/readyz'`), "ok\n");
    });

    test("a viewer sees the fleet with status and explain", async () => {
      viewer = await createViewer({ eu, us }, `${folder}/viewer.kubeconfig`);
      await fleet.until("both clusters have published their decisions", async () => {
        const { code, stdout } = await viewer.meridian("status", "-o", "json");
        const { clusters } = JSON.parse(stdout) as Fleet;
        assert.deepEqual(
          clusters.map(({ name, state, detail, share, hosts: { healthy } }) => [
            name,
            state,
            detail,
            share,
            healthy,
          ]),
          [
            ["eu", "reachable", "full", 1, 60],
            ["us", "reachable", "full", 0, 60],
          ],
        );
        assert.equal(code, 0, stdout);
      });
      const explained = await viewer.meridian("explain", hosts[0]!);
      assert.match(
        explained.stdout,
        /^app0\S+ is answered from eu: 198\.19\.1\.80\n.*primary.*\n\nclusters eu, us\n/,
      );
      assert.match(explained.stdout, /demo\/app healthy, 1 ready/);
      assert.equal(explained.code, 0);
    });

    test("Unbound sees a failover and a failback, and explain and the viewer's console give the reason", () =>
      withConsole(viewer, `${folder}/failover-console.log`, async (visit) => {
        const { page } = visit;
        await reads(visit.heading, "60 hosts; no problems");
        await reads(
          visit.region("Clusters"),
          /eu prod-eu 100% Healthy 60 of 60 .* us prod-us 0% Healthy 60 of 60/,
        );
        await reads(visit.region("Who reaches whom"), "Reaches");
        assert.equal(await visit.region("Playground").count(), 0);
        await visit.assertAccessible();

        await visit.follow("Hosts");
        const row = page.getByRole("row", { name: hosts[0]! });
        await reads(row, "OK 100% Standby failover");
        await setHealthy(eu, false);
        await fleet.untilResolved(usApp);
        await untilServedBy(usApp);
        await fleet.until("explain shows the failover", async () =>
          assert.match(
            (await viewer.meridian("explain", hosts[0]!)).stdout,
            /^app0\S+ is answered from us: 198\.19\.2\.80\n.*\beu\b/,
          ),
        );
        await reads(row, "Degraded Unhealthy 100% failover");
        await page.getByRole("searchbox").fill("app0");
        await visit.assertAccessible();

        await visit.follow(hosts[0]!);
        await reads(visit.heading, "answered from us");
        await reads(visit.region("Who answers what"), `us 100% ${usApp}`);
        await reads(
          page.getByRole("article", { name: "eu, us" }),
          /eu: 0 ready endpoints .* us: 1 ready endpoint/,
        );
        await reads(visit.region("Kubernetes events"), "is answered from us instead of eu");
        await reads(visit.region("What changed"), "eu became unhealthy");
        await visit.press("Query");
        await reads(
          visit.region("Query"),
          `eu ${eu.address}:53 ${usApp} 1 s us ${us.address}:53 ${usApp} 1 s`,
        );
        await visit.assertAccessible();
        await setHealthy(eu, true);
        await fleet.untilResolved(euApp);
        await reads(visit.heading, "answered from eu");
        await reads(visit.region("Who answers what"), `eu 100% ${euApp}`);

        await visit.press("Drain eu");
        await reads(page.getByRole("dialog"), "1 host from eu to us");
        await visit.press("Confirm drain");
        await reads(page.getByRole("dialog").getByRole("alert"), /forbidden.*docs\/drain\.md has the Role/);
        assert.match(visit.problems.pop()!, /status of 403/);
        visit.assertNoErrors();
      }));

    test("a node drain behind a slow load balancer loses and changes no answer", async () => {
      using _ = eu.loadBalancer.configure(slowChecks);
      const evicted = eu.pods[0]!;
      await using _cordoned = await eu.cordon(evicted.node);
      await withFixedFlows(eu.address, () =>
        fleet.replacePods([evicted], () =>
          eu.sh(
            `kubectl drain ${evicted.node} --delete-emptydir-data --pod-selector=app.kubernetes.io/instance`,
          ),
        ),
      );
    });

    test("a rolling upgrade behind a slow load balancer loses and changes no answer", async () => {
      using _ = eu.loadBalancer.configure(slowChecks);
      // One node then loses its Pod for good, and another runs an old Pod beside a new one.
      await using _cordoned = await eu.cordon(eu.pods[0]!.node);
      // The shorter delay saves time in the later tests, one of which leaves the second zone.
      await withFixedFlows(eu.address, () =>
        fleet.replacePods(eu.pods, () =>
          upgrade(eu, `--set meridian.shutdownDelaySeconds=10 ${serving(zone, "old.example.com")}`),
        ),
      );
    });

    test("the peer key switches the clusters to zone transfers without a restart", async () => {
      await writeFile(`${folder}/peers.key`, await output("tsig-keygen", ["meridian-peers"]));
      const pods = [...eu.pods, ...us.pods];
      await underLoad(fleet.steadyState(), async () => {
        for (const cluster of [eu, us])
          await upgrade(cluster, `--set-file meridian.peerKey=${folder}/peers.key`);
        await fleet.until("every replica uses transfers", async () => {
          for (const pod of pods) assert.equal(await metric(pod, /^meridian_peer_mode.*"copy"/), 1);
        });
      });
    });

    test("with one node in use, externalTrafficPolicy: Cluster hides its frozen replica from the peer", async () => {
      const setPolicy = (policy: string) =>
        eu.sh(`kubectl -n k8gb get service -l app.kubernetes.io/name=coredns -o name |
          xargs kubectl -n k8gb patch -p '{"spec": {"externalTrafficPolicy": "${policy}"}}'`);
      const untilNodesInUse = (count: number) =>
        fleet.until(`${count} nodes are in use`, async () =>
          assert.equal(eu.loadBalancer.targets(eu.address).length, count),
        );
      {
        using _ = eu.loadBalancer.configure({ oneNode: true });
        await untilNodesInUse(1);
        await setPolicy("Cluster");
        const frozen = eu.pods.find(({ node }) => eu.loadBalancer.targets(eu.address).includes(node))!;
        await throughout("kube-proxy applies the policy", () => assertAnswers(answersAt(eu, euApp)), {
          forMs: 2_000,
          everyMs: 500,
        });
        await fleet.withoutFailoverAtPeer(async () => {
          await signalContainer(frozen, "SIGSTOP");
          const isKept = () => assertAnswers(answersAt(us, euApp));
          try {
            await throughout("us keeps the primary", isKept, { forMs: 5_000, everyMs: 500 });
          } finally {
            await signalContainer(frozen, "SIGCONT");
          }
        });
        await setPolicy("Local");
      }
      await untilNodesInUse(2);
      await eu.settle(2);
      await fleet.untilResolved(euApp);
    });

    test("a rolling upgrade to a single replica and zone, with the peer key and one node in use, loses and changes no answer", async () => {
      using _ = eu.loadBalancer.configure({ oneNode: true });
      const leaveZone = async () => {
        await upgrade(eu, `--set meridian.replicas=1 ${serving(zone)}`);
        await eu.sh("kubectl delete zonedelegation old-example-com");
        assert.ok(eu.pods.length > 1, "an old Pod is still in its shutdown delay");
      };
      await fleet.replacePods(eu.pods, leaveZone, 1);
      assert.doesNotMatch(await eu.sh("kubectl get zonedelegations"), /old-example-com/);
    });

    test("a peer fails back although its flows went to a frozen Pod", async () => {
      const frozen = eu.pods[0]!;
      await using _ = await eu.cordon(frozen.node);
      await signalContainer(frozen, "SIGSTOP");
      try {
        await fleet.until("us fails over", () => assertAnswers(answersAt(us, usApp)));
        await eu.sh("kubectl -n k8gb scale deployment meridian --replicas=2");
        await fleet.until("us fails back", () => assertAnswers(answersAt(us, euApp)));
      } finally {
        // Fails if the kubelet has replaced the container meanwhile.
        await signalContainer(frozen, "SIGCONT");
      }
      await eu.settle(2);
      await fleet.untilResolved(euApp);
    });

    test("after kill -9 of the leader, failover works and a new leader writes the status", async () => {
      const pods = eu.pods;
      const leader = await eventually("exactly one replica leads", async () => {
        const leading = await Promise.all(pods.map((pod) => metric(pod, /^meridian_operator_leading/)));
        assert.equal(leading.filter(Boolean).length, 1);
        return pods[leading.indexOf(1)]!;
      });
      await fleet.withoutFailoverAtPeer(async () => {
        await signalContainer(leader, "SIGKILL");
        await fleet.until("the container is restarted", async () =>
          assert.equal(eu.pods.find(({ name }) => name === leader.name)?.restarts, 1),
        );
        await fleet.untilResolved(euApp);
      });
      await setHealthy(eu, false);
      await fleet.untilResolved(usApp);
      await fleet.until("the status is written", async () =>
        assert.match(
          await eu.sh("kubectl -n demo get gslb app0 -o jsonpath={.status.serviceHealth}"),
          /Unhealthy/,
        ),
      );
      await setHealthy(eu, true);
      await fleet.untilResolved(euApp);
    });

    test("a replica whose node alone loses the API server stops naming a dead application", async () => {
      const application = eu.podHistory.findLast(({ namespace }) => namespace === "demo")!;
      const isolated = eu.pods.find(({ node }) => node !== application.node)!;
      {
        await using _ = await eu.cutFromApiServer(isolated.node);
        await setHealthy(eu, false);
        await fleet.until("the replica is muted", async () =>
          assert.equal(await metric(isolated, /^meridian_operator_muted/), 1),
        );
        // The first change mutes it, while the other replica may still be working through the rest.
        const server = `${eu.pods.find(({ name }) => name !== isolated.name)!.address}:5353`;
        await fleet.until("the other replica fails over", () =>
          assertAnswers(hosts.map((name) => ({ server, name, answer: usApp }))),
        );
        // The node's kube-proxy is cut off too, so the load balancer still sends it half of the queries.
        const answers = await Promise.all(hosts.map((host) => query(eu.address, host)));
        assert.deepEqual(new Set(answers), new Set([usApp, "ETIMEOUT"]));
        await fleet.until("us fails over", () => assertAnswers(answersAt(us, usApp)));
      }
      await fleet.untilResolved(usApp);
      await setHealthy(eu, true);
      await fleet.untilResolved(euApp);
    });

    test("the loss of a node causes no failover, status names its replica, and the replica catches up afterwards", async () => {
      const application = eu.podHistory.findLast(({ namespace }) => namespace === "demo")!;
      const lost = eu.pods.find(({ node }) => node !== application.node)!;
      const kept = eu.pods.find(({ name }) => name !== lost.name)!;
      await eu.settle(2);
      await fleet.withoutFailoverAtPeer(async () => {
        await using _ = await eu.disconnect(lost.node);
        await fleet.until("the load balancer removes the node", async () =>
          assert.ok(!eu.loadBalancer.targets(eu.address).includes(lost.node)),
        );
        const isNamed = async () =>
          assert.match(
            (await viewer.meridian("status")).stdout,
            new RegExp(`${lost.address} on node\\s+${lost.node}`),
          );
        await underLoad(fleet.steadyState(), () => fleet.until("status names the replica", isNamed, 3_000));
      });
      // Its watches stay stalled for up to a minute, which only a change shows.
      await setHealthy(eu, false);
      await fleet.untilResolved(usApp);
      await setHealthy(eu, true);
      await fleet.untilResolved(euApp);
      await fleet.until("every informer of the replica is connected", async () =>
        assert.equal(await metric(lost, /^informer_connected/), await metric(kept, /^informer_connected/)),
      );
    });

    test("a cluster keeps answering and failing over while its API server restarts, and the console marks it stale", () =>
      withConsole(viewer, `${folder}/outage-console.log`, async (visit) => {
        const row = visit.region("Clusters").getByRole("row", { name: /^us/ });
        await reads(row, "us prod-us 0% Healthy");
        await underLoad(answersAt(us, usApp, "localtargets-"), () =>
          us.withoutApiServer(async () => {
            await setHealthy(eu, false);
            await fleet.untilResolved(usApp);
            const { code, stdout } = await viewer.meridian("status");
            assert.match(stdout, /^cluster\/eu +reachable /m);
            assert.match(stdout, /^cluster\/(prod-)?us +failed .*refused/m);
            assert.equal(code, 3);
            await reads(row, "us prod-us 100% Stale");
            await reads(visit.region("Problems"), "connection refused");
          }),
        );
        await setHealthy(us, false);
        await fleet.until("changes are seen again", () => assertAnswers(answersAt(eu, "ENODATA")));
        await Promise.all([setHealthy(eu, true), setHealthy(us, true)]);
        await fleet.untilResolved(euApp);
        await fleet.until("both replicas of us have caught up", async () => {
          for (const pod of us.pods)
            await assertAnswers(
              answersAt(us, usApp, "localtargets-").map((each) => ({
                ...each,
                server: `${pod.address}:5353`,
              })),
            );
        });
        await fleet.until("the console catches up", () => reads(row, "us prod-us 0% Healthy"));
        visit.assertNoErrors();
      }));

    test("a replica that is killed during an API server outage answers from its snapshot, and the peer does not fail over", async () => {
      // A second restart would be delayed by the kubelet's backoff.
      const killed = eu.pods.find(({ restarts }) => restarts === 0)!;
      const file = `/proc/${await containerPid(killed)}/root/run/meridian/snapshot`;
      const { mtimeMs } = await stat(file);
      await eu.sh("kubectl -n demo label service app changed=true");
      await fleet.until("the snapshot is up to date", async () =>
        assert.notEqual((await stat(file)).mtimeMs, mtimeMs),
      );
      const untilSnapshotInUse = (expected: number) =>
        fleet.until(`meridian_snapshot_in_use is ${expected}`, async () =>
          assert.equal(await metric(killed, /^meridian_snapshot_in_use/), expected),
        );
      await fleet.withoutFailoverAtPeer(async () => {
        await eu.withoutApiServer(async () => {
          await signalContainer(killed, "SIGKILL");
          await untilSnapshotInUse(1);
          await fleet.untilResolved(euApp);
          await underLoad(fleet.steadyState(), () => untilSnapshotInUse(1));
        });
        await underLoad(fleet.steadyState(), async () => {
          await untilSnapshotInUse(0);
          await fleet.until("the kubelet reports the restart", async () =>
            assert.equal(eu.pods.find(({ name }) => name === killed.name)?.restarts, 1),
          );
          await eu.settle(2);
        });
      });
    });

    test("no request was forbidden, and only the killed containers were restarted", async () => {
      for (const cluster of [eu, us]) {
        const requests = await cluster.auditedRequests();
        assert.ok(requests.some((request) => /^201 create .*\/dnsendpoints/.test(request)));
        assert.deepEqual(
          requests.filter((request) => request.startsWith("403")),
          [],
        );
      }
      const restarts = [...eu.podHistory, ...us.podHistory].map((pod) => pod.restarts);
      assert.deepEqual(restarts.filter(Boolean), [1, 1]);
    });

    test("doctor passes for a viewer, and finds missing permissions, replicas on one node and k8gb beside Meridian", async () => {
      const untilDoctorPrints = (code: number, expected: RegExp) =>
        fleet.until(
          "doctor's report",
          async () => {
            const result = await viewer.meridian("doctor", "--server", parentAddress);
            assert.match(result.stdout, expected);
            assert.equal(result.code, code);
          },
          2_000,
        );
      await untilDoctorPrints(
        0,
        /^No problems found\. 15 checks passed \(1 zone, 2 name servers, 2 clusters, 60 hosts\)\.\n$/,
      );

      // Not a cordon, which the scheduler may miss so soon after an API server outage.
      const { node } = eu.pods[0]!;
      const patch = { spec: { template: { spec: { nodeSelector: { "kubernetes.io/hostname": node } } } } };
      await eu.sh(`kubectl -n k8gb patch deployment meridian -p '${JSON.stringify(patch)}'`);
      const revoke = (cluster: Cluster, role: string, resource: string) =>
        cluster.sh(
          `kubectl get clusterrole ${role} -o yaml | sed 's/- ${resource}$/- revoked/' | kubectl replace -f -`,
        );
      await revoke(eu, "meridian-viewer", "zonedelegations");
      await revoke(us, "meridian", "gslbs\\/status");
      await us.sh(
        `kubectl -n default create deployment k8gb --image=${baseImage} --dry-run=client -o yaml \\
           -- node -e 'setInterval(() => {}, 1e6)' | sed 's/name: base$/name: k8gb/' | kubectl create -f -`,
      );
      // The operator notices a missing permission when it next needs it.
      await setHealthy(us, false);
      const findings = [
        /^ERROR +\[access\] .*\beu\b.* list zonedelegations\.k8gb\.io\n/,
        /^ERROR +\[permissions\] the operator in us lacks RBAC permissions: update gslbs\S*status\S*\n/,
        /^ERROR +\[k8gb\] cluster us: k8gb's Deployment default\/k8gb still runs.*\n.*--context prod-us /,
        new RegExp(`^WARNING +\\[resources\\] all replicas of eu run on node ${node}\\n +Fix: `),
        /^Found 3 errors and 1 warning\./,
      ];
      await untilDoctorPrints(1, new RegExp(findings.map(({ source }) => source).join("[^]*"), "m"));
    });

    test("the disruption budget refuses to evict replicas whose probes all time out", async () => {
      await eu.settle(2);
      const { pods } = eu;
      const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: pods[0]!.name } };
      const url = `/api/v1/namespaces/k8gb/pods/${pods[0]!.name}/eviction?dryRun=All`;
      const evict = () => eu.sh(`kubectl create --raw '${url}' -f -`, JSON.stringify(eviction));
      await fleet.until("one healthy replica may be evicted", evict);
      for (const pod of pods) await signalContainer(pod, "SIGSTOP");
      try {
        await eu.sh(
          "kubectl -n k8gb wait pdb/meridian --for=jsonpath={.status.currentHealthy}=0 --timeout=45s",
        );
        await assert.rejects(evict(), /would violate the pod's disruption budget/);
      } finally {
        for (const pod of pods) await signalContainer(pod, "SIGCONT");
      }
      await eu.settle(2);
    });

    test("status shows an uninstalled cluster as stale", async () => {
      await eu.sh(`kubectl get clusterrole meridian-viewer -o yaml | sed 's/- revoked$/- zonedelegations/' >role.yaml
        helm uninstall meridian -n k8gb
        kubectl delete namespace k8gb
        kubectl create -f role.yaml`);
      await fleet.until(
        "eu is stale",
        async () => {
          const { stdout } = await viewer.meridian("status", "-o", "json");
          const cluster = (JSON.parse(stdout) as Fleet).clusters.find(({ name }) => name === "eu");
          assert.deepEqual([cluster?.state, cluster?.share], ["stale", 0], stdout);
          assert.match(stdout, /its operator's state is gone/);
          assert.doesNotMatch(stdout, /PeerKeyMismatch/);
        },
        2_000,
      );
      await eu.sh("kubectl delete -f role.yaml");
    });

    test("the CRDs and the Gslbs outlast an uninstall, and a new installation adopts them", async () => {
      const notes = await eu.sh(
        "helm install meridian deploy/chart -n k8gb --create-namespace -f - --set meridian.replicas=0",
        values("eu"),
      );
      assert.doesNotMatch(notes, /does not belong/);
      assert.equal(Number(await eu.sh("kubectl -n demo get gslb -o name | wc -l")), hosts.length);
    });
  });
