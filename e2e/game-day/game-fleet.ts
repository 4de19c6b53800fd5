import assert from "node:assert/strict";
import { readFile, rm } from "node:fs/promises";
import path from "node:path";
import { clientFromKubeconfig, type KubeClient } from "@meridian/controller";
import { secretType } from "@meridian/kube";
import { silentLogger, type Endpoint } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { eventually } from "../../test/support/eventually.ts";
import { Fleet } from "../../test/support/fleet.ts";
import { dropPackets } from "../harness/namespace.ts";
import { answerOf, settles } from "./answers.ts";
import { Applications } from "./applications.ts";
import { addressesOf, clusterNames, type Host } from "./hosts.ts";

export interface GameFleetOptions {
  readonly clusters: number;
  readonly hasKey: boolean;
  readonly hosts: readonly Host[];
}

/** One direction of a link between two clusters, or between a cluster and "parent". */
export type Link = readonly [from: string, to: string];

/** Both directions of the links between a cluster and the others. */
export function linksOf(cluster: string, others: readonly string[]): Link[] {
  return others
    .filter((other) => other !== cluster)
    .flatMap((other): Link[] => [
      [cluster, other],
      [other, cluster],
    ]);
}

/** A playground whose links and processes a test breaks, and which it observes only through DNS. Requires a network namespace. */
export class GameFleet implements AsyncDisposable {
  readonly names: readonly string[];
  readonly playground: Fleet;
  readonly #servers = new Map<string, Endpoint>();
  readonly #clients = new Map<string, KubeClient>();
  readonly #paused = new Set<string>();

  private constructor(playground: Fleet, clusters: number) {
    this.playground = playground;
    this.names = clusterNames.slice(0, clusters);
  }

  /** Deploys the hosts, healthy in every cluster, and resolves when all answer alike. */
  static async start(options: GameFleetOptions): Promise<GameFleet> {
    const playground = await Fleet.start({
      args: ["--no-examples", "--no-restart", "--no-lab", "--clusters", String(options.clusters)],
      // Without the key, agreement may take one complete poll.
      env: options.hasKey ? {} : { RECONCILE_REQUEUE_SECONDS: "3" },
    });
    const fleet = new GameFleet(playground, options.clusters);
    try {
      await fleet.#connect();
      if (!options.hasKey) await fleet.#removeKey();
      await fleet.#deploy(options.hosts);
      return fleet;
    } catch (error) {
      await fleet[Symbol.asyncDispose]();
      throw error;
    }
  }

  at(cluster: string): Applications {
    return new Applications(this.#clients.get(cluster)!);
  }

  /** See `answerOf`. */
  answerAt(cluster: string, host: string): Promise<string> {
    return answerOf(this.#servers.get(cluster)!, host);
  }

  /** Waits until the servers of all or the given clusters keep answering each host from the expected clusters. */
  answers(expected: Readonly<Record<string, string>>, at: readonly string[] = this.names): Promise<void> {
    return settles(`the answers are ${JSON.stringify(expected)}`, async () => {
      for (const [host, clusters] of Object.entries(expected)) {
        const answer = await this.commonAnswer(host, at);
        assert.equal(answer, clusters, `${host} is answered from [${answer}]`);
      }
    }).catch(async (cause: Error) => {
      const state = await this.describe(Object.keys(expected)[0]).catch(String);
      throw new Error(`${cause.message}\n${state}`, { cause });
    });
  }

  /** The answer that the given clusters share. Throws if they differ. */
  async commonAnswer(host: string, at: readonly string[]): Promise<string> {
    const answers = await Promise.all(at.map((cluster) => this.answerAt(cluster, host)));
    const text = at.map((cluster, index) => `${cluster} answers [${answers[index]}]`).join(", ");
    assert.equal(new Set(answers).size, 1, `${host} is split: ${text}`);
    return answers[0]!;
  }

  /** The end of each cluster's log, and how each decides a host. For error messages. */
  async describe(host: string | undefined): Promise<string> {
    const parts = [`the state at ${new Date().toISOString()}:`];
    for (const name of this.names) {
      const log = await readFile(path.join(this.playground.dataFolder, name, "log"), "utf8");
      parts.push(`the log of ${name} ends with:`, ...log.trimEnd().split("\n").slice(-25));
    }
    if (host !== undefined) {
      const { stdout, stderr } = await this.playground.meridian([
        "explain",
        `${host}.cloud.example.com`,
        "--verbose",
      ]);
      parts.push(stdout + stderr);
    }
    return parts.join("\n");
  }

  /** Drops all packets on these links, and restores all other links. */
  cut(links: readonly Link[]): Promise<void> {
    const address = (name: string): string => this.#servers.get(name)!.address;
    const pairs = links.map(([from, to]) => [address(from), address(to)] as const);
    return dropPackets(`fleet-${address("parent")}`, pairs);
  }

  heal(): Promise<void> {
    return this.cut([]);
  }

  async failBackAll(): Promise<void> {
    const { code, stdout, stderr } = await this.playground.meridian(["failback", "--all"]);
    assert.equal(code, 0, stdout + stderr);
  }

  /** Pauses or ends a cluster's process. */
  async stop(cluster: string, signal: "SIGKILL" | "SIGTERM" | "SIGSTOP"): Promise<void> {
    const { pid } = await this.playground.cluster(cluster);
    process.kill(pid, signal);
    if (signal === "SIGSTOP") this.#paused.add(cluster);
    else await eventually(`${cluster} has exited`, () => assert.throws(() => process.kill(pid, 0)));
  }

  /** Undoes `stop`. A restart also starts every other cluster that has exited. */
  async resume(cluster: string): Promise<void> {
    const { pid } = await this.playground.cluster(cluster);
    if (this.#paused.delete(cluster)) return void process.kill(pid, "SIGCONT");
    this.playground.startStopped();
    const isBack = async (): Promise<void> =>
      assert.notEqual((await this.playground.cluster(cluster)).pid, pid);
    await eventually(`${cluster} is back`, isBack, { withinMs: 60_000 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cluster of this.#paused) await this.resume(cluster);
    for (const client of this.#clients.values()) await client[Symbol.asyncDispose]();
    if (this.#servers.has("parent")) await this.heal();
    await this.playground.stop();
  }

  async #connect(): Promise<void> {
    const runtime = nodeRuntime({ dataFolder: this.playground.dataFolder, log: silentLogger });
    const { clusters, parent } = await this.playground.file();
    this.#servers.set("parent", parent.dns);
    for (const { name, dns, kubeconfig } of clusters) {
      this.#servers.set(name, dns);
      this.#clients.set(name, clientFromKubeconfig(runtime, await readFile(kubeconfig, "utf8")));
    }
  }

  async #deploy(hosts: readonly Host[]): Promise<void> {
    for (const host of hosts)
      await Promise.all(this.names.map((name) => this.at(name).deploy(host, addressesOf(name))));
    const isServed = async (): Promise<void> => {
      for (const { name } of hosts) assert.match(await this.commonAnswer(name, this.names), /^[a-z ]+$/);
    };
    await settles("every host is served", isServed, { withinMs: 60_000 });
  }

  async #removeKey(): Promise<void> {
    for (const [name, client] of this.#clients) {
      // A restart would create the Secret again from this file.
      await rm(path.join(this.playground.dataFolder, name, "peers.key"));
      await client.delete(secretType, { namespace: "k8gb", name: "meridian-peers" });
    }
  }
}
