import assert from "node:assert/strict";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { DynamicParent } from "../../harness/dynamic-parent.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { rootResolvers, RunningResolver } from "../../harness/root-resolvers.ts";
import { startClusters, type Cluster, type Clusters } from "./cluster.ts";
import { clusterNetwork, parentAddress, rootAddress } from "./network.ts";
import { containerPid, type PodState } from "./pods.ts";
import { assertAnswers, underLoad, type Expectation } from "./queries.ts";

export const zone = "cloud.example.com";
export const hosts: readonly string[] = Array.from({ length: 60 }, (_, index) => `app${index}.${zone}`);
export const euApp: string = clusterNetwork(1).loadBalancers.ingress;
export const usApp: string = clusterNetwork(2).loadBalancers.ingress;

export const values = (geoTag: string): string => `
k8gb:
  clusterGeoTag: ${geoTag}
  edgeDNSServers: [${parentAddress}]
  # Frequent polls give a peer many chances to notice a gap.
  reconcileRequeueSeconds: 2
coredns: { serviceType: LoadBalancer }
meridian: { rfc2136: { servers: [${parentAddress}] } }
`;

export const answersAt = (cluster: Cluster, answer: string, prefix = ""): Expectation[] =>
  hosts.map((host) => ({ server: cluster.address, name: prefix + host, answer }));

/** The sum of the series that match. */
export async function metric({ address }: PodState, series: RegExp): Promise<number> {
  const response = await fetch(`http://${address}:8080/metrics`, { headers: { connection: "close" } });
  const lines = (await response.text()).split("\n").filter((line) => series.test(line));
  return lines.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

/** The primary cluster eu and the standby us, with BIND as the parent and Unbound as the client's resolver. */
export class InstalledFleet implements AsyncDisposable {
  readonly folder: string;
  readonly parent: DynamicParent;
  readonly unbound: RunningResolver;
  readonly eu: Cluster;
  readonly us: Cluster;
  readonly #clusters: Clusters;

  private constructor(clusters: Clusters, parts: Pick<InstalledFleet, "folder" | "parent" | "unbound">) {
    this.#clusters = clusters;
    [this.eu, this.us] = clusters;
    this.folder = parts.folder;
    this.parent = parts.parent;
    this.unbound = parts.unbound;
  }

  /** @param commits earlier commits, whose images become `localhost/meridian:<commit>` */
  static async start(commits: readonly string[] = []): Promise<InstalledFleet> {
    const folder = await mkdtemp(path.join(tmpdir(), "fleet-"));
    const grant = (geoTag: string) => [`name ${zone} NS`, `name gslb-ns-${geoTag}-${zone} A AAAA`];
    const parent = await DynamicParent.start({
      zone: "example.com",
      address: parentAddress,
      root: rootAddress,
      folder,
      grants: { eu: grant("eu"), us: grant("us") },
    });
    let unbound: RunningResolver | undefined;
    try {
      unbound = await RunningResolver.start(rootResolvers[0]!, {
        root: rootAddress,
        known: "ns.example.com",
      });
      return new InstalledFleet(await startClusters(commits), { folder, parent, unbound });
    } catch (error) {
      for (const part of [unbound, parent]) await part?.[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Installs or upgrades the release with all of its values, as docs/upgrade.md does. */
  async install(geoTag: "eu" | "us", chartAndFlags: string): Promise<void> {
    const key = `--set-file meridian.rfc2136.key=${this.parent.keyFile(geoTag)}`;
    await this[geoTag].sh(
      `helm upgrade --install meridian ${chartAndFlags} -n k8gb -f - ${key} --wait`,
      values(geoTag),
    );
  }

  /** Like `eventually`, and prints the clusters' logs if it fails. */
  async until(what: string, check: () => Promise<unknown>, everyMs = 250): Promise<void> {
    await eventually(what, check, { withinMs: 90_000, everyMs }).catch(async (error: unknown) => {
      console.error(await this.eu.logs(), await this.us.logs());
      throw error;
    });
  }

  /** Waits until every replica, both load balancers and Unbound give this address for every host. */
  untilResolved(answer: string): Promise<void> {
    const { eu, us, unbound } = this;
    return this.until(`every host resolves to ${answer}`, async () => {
      for (const { address } of [...eu.pods, ...us.pods])
        await assertAnswers(hosts.map((name) => ({ server: `${address}:5353`, name, answer })));
      await assertAnswers([...answersAt(eu, answer), ...answersAt(us, answer)]);
      assert.deepEqual((await unbound.query(hosts[0]!)).addresses, [answer]);
    });
  }

  /** What clients and k8gb peers get while eu is healthy. */
  steadyState(): Expectation[] {
    const { eu, us } = this;
    return [...answersAt(eu, euApp), ...answersAt(us, euApp), ...answersAt(eu, euApp, "localtargets-")];
  }

  /** Counts even failovers that are too short for the query load to see. */
  async withoutFailoverAtPeer(action: () => Promise<void>): Promise<void> {
    const changes = () =>
      Promise.all(this.us.pods.map((pod) => metric(pod, /^meridian_gslb_cluster_changes_total/)));
    // After a change at a peer, answers change first, and the reconciles that count them follow.
    await this.until("earlier failovers are reconciled", async () => {
      for (const pod of this.us.pods) assert.equal(await metric(pod, /^workqueue_depth\{.*name="gslb"/), 0);
    });
    const earlier = await changes();
    assert.ok(earlier.length > 0 && earlier.every((count) => count > 0), "earlier failovers were counted");
    await action();
    assert.deepEqual(await changes(), earlier);
  }

  /** Asserts that `action` ends these Pods of eu in order, and that no answer is lost or changes until eu has settled. */
  async replacePods(old: readonly PodState[], action: () => Promise<unknown>, replicas = 2): Promise<void> {
    const { eu } = this;
    await this.withoutFailoverAtPeer(() =>
      underLoad(this.steadyState(), async () => {
        await action();
        await eu.settle(replicas);
      }),
    );
    for (const pod of old) {
      await assert.rejects(containerPid(pod), /is not running/);
      assert.equal(eu.podHistory.find(({ name }) => name === pod.name)!.exitCode, 0);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const part of [this.#clusters, this.unbound, this.parent]) await part[Symbol.asyncDispose]();
  }
}
