import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Datapath } from "@meridian/dns/service/node";
import { formatEndpoint, messageOf, parseChoice, type Runtime } from "@meridian/runtime";
import type { StorageKind } from "../apiserver/open-storage.ts";
import { prepareAuthority, prepareClusterFolder } from "../data-folder/cluster-folder.ts";
import { makePrivateFolder } from "../data-folder/make-folder.ts";
import { preparePeerKey } from "../data-folder/peer-key.ts";
import { replacePrivateFile } from "../data-folder/private-file.ts";
import type { ChildRole } from "./child-protocol.ts";
import { operatorSettings } from "./cluster/operator-environment.ts";
import { fleetFileName, type FleetFile } from "./fleet-file.ts";
import { playgroundZone, type ClusterPlace, type FleetLayout } from "./fleet-layout.ts";
import { parentZoneText } from "./parent-zone.ts";
import { SupervisedChild, type ChildChange } from "./supervised-child.ts";

export interface FleetOptions {
  /** Absolute path of the data folder. */
  readonly folder: string;
  readonly layout: FleetLayout;
  readonly storage: StorageKind;
  /** Assigned to the clusters in rotation. */
  readonly datapaths: readonly Datapath[];
  readonly restart: boolean;
  /** The command's environment, from which operator settings are inherited. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly progress: (line: string) => void;
  readonly printError: (line: string) => void;
}

export interface FleetCluster extends ClusterPlace {
  readonly kubeconfigPath: string;
}

/** The processes of a playground: every cluster and the parent DNS server. */
export class Fleet {
  readonly clusters: readonly FleetCluster[];
  readonly #runtime: Runtime;
  readonly #options: FleetOptions;
  readonly #children: ReadonlyMap<string, SupervisedChild>;
  /** The latest process ID of each child. It is kept after an exit until the child restarts. */
  readonly #pids = new Map<string, number>();
  #published = false;
  #writing: Promise<void> = Promise.resolve();

  private constructor(runtime: Runtime, options: FleetOptions, clusters: readonly FleetCluster[]) {
    this.#runtime = runtime;
    this.#options = options;
    this.clusters = clusters;
    this.#children = new Map(this.#roles().map(([label, role]) => [label, this.#supervise(label, role)]));
  }

  /** Prepares folders, certificates and the key that the clusters share. Nothing runs before `start`. */
  static async prepare(runtime: Runtime, options: FleetOptions): Promise<Fleet> {
    const authority = await prepareAuthority(runtime, options.folder);
    const peerKey = await preparePeerKey(runtime.random, options.folder);
    const clusters: FleetCluster[] = [];
    for (const place of options.layout.clusters) {
      const { kubeconfigPath } = await prepareClusterFolder(runtime, join(options.folder, place.name), {
        name: place.name,
        address: place.apiServer.address,
        server: `https://${formatEndpoint(place.apiServer)}`,
        authority,
        peerKey,
      });
      clusters.push({ ...place, kubeconfigPath });
    }
    await makePrivateFolder(join(options.folder, "parent"));
    return new Fleet(runtime, options, clusters);
  }

  get hasDefaultSettings(): boolean {
    return Object.keys(operatorSettings(this.#options.environment)).length === 0;
  }

  /** Starts all processes, and resolves when all are ready. @throws MeridianError of the first one that fails */
  async start(): Promise<void> {
    await Promise.all(
      [...this.#children.values()].map(async (child) => {
        const since = this.#runtime.clock.monotonicMs();
        await child.start();
        if (child.pid !== undefined) this.#pids.set(child.label, child.pid);
        const seconds = ((this.#runtime.clock.monotonicMs() - since) / 1000).toFixed(1);
        this.#options.progress(`  ${child.label.padEnd(7)} ready after ${seconds} s`);
      }),
    );
  }

  /** Writes `fleet.json` now and whenever a process restarts. */
  async publish(): Promise<void> {
    this.#published = true;
    await this.#write();
  }

  /** The process of one of `clusters`. */
  child(name: string): Pick<SupervisedChild, "isUp" | "kill" | "resume" | "block"> {
    return this.#children.get(name)!;
  }

  /** Starts every process that is down; returns their labels. */
  restartNow(): readonly string[] {
    return [...this.#children.values()].filter((child) => child.restartNow()).map((child) => child.label);
  }

  /** Removes `fleet.json` and stops all processes. Kills them when `forced` aborts. */
  async stop(forced: AbortSignal): Promise<void> {
    this.#published = false;
    // Before any wait: a signal to the process group also ends the children, which would then be restarted.
    const stopped = [...this.#children.values()].map((child) => child.stop(forced));
    const removed = this.#writing.then(() => rm(join(this.#options.folder, fleetFileName), { force: true }));
    await Promise.all([...stopped, removed]);
  }

  describe(): FleetFile {
    const { layout } = this.#options;
    const pid = (label: string): number => this.#pids.get(label) ?? 0;
    return {
      pid: process.pid,
      zone: playgroundZone.name,
      addressing: layout.addressing.kind,
      clusters: this.clusters.map((cluster) => ({
        name: cluster.name,
        geoTag: cluster.geoTag,
        pid: pid(cluster.name),
        kubeconfig: cluster.kubeconfigPath,
        apiServer: `https://${formatEndpoint(cluster.apiServer)}`,
        operator: `https://${formatEndpoint(cluster.operator)}`,
        dns: cluster.dns,
        metrics: `http://${formatEndpoint(cluster.metrics)}/metrics`,
      })),
      parent: { pid: pid("parent"), dns: layout.parent.dns },
    };
  }

  #roles(): (readonly [string, ChildRole])[] {
    const { layout, folder, storage, datapaths, environment } = this.#options;
    const logLevel = parseChoice(environment["LOG_LEVEL"] ?? "", ["debug"]) ?? "info";
    const parent: ChildRole = {
      kind: "parent",
      zoneText: parentZoneText(layout),
      dns: layout.parent.dns,
      logLevel,
    };
    const clusters = layout.clusters.map((place, index): [string, ChildRole] => {
      const others = layout.clusters.filter((other) => other.name !== place.name);
      const role: ChildRole = {
        kind: "cluster",
        logLevel,
        ...place,
        peerGeoTags: others.map((other) => other.geoTag),
        folder: join(folder, place.name),
        storage,
        parentDns: layout.parent.dns,
        datapath: datapaths[index % datapaths.length] ?? "dgram",
        operatorSettings: operatorSettings(environment),
      };
      if (layout.addressing.kind === "own-addresses") return [place.name, role];
      return [place.name, { ...role, peers: others.map(({ geoTag, dns }) => ({ geoTag, dns })) }];
    });
    return [["parent", parent], ...clusters];
  }

  #supervise(label: string, role: ChildRole): SupervisedChild {
    return new SupervisedChild(this.#runtime.clock, {
      label,
      role,
      logPath: join(this.#options.folder, label, "log"),
      restart: this.#options.restart,
      onChange: (change) => this.#onChange(label, change),
    });
  }

  #onChange(label: string, change: ChildChange): void {
    const again = (inMs: number | undefined): string =>
      inMs === undefined
        ? `restart it with "npx --no-install meridian start --data ${this.#options.folder}"`
        : `restarting in ${inMs / 1000} s`;
    switch (change.kind) {
      case "died":
        this.#options.printError(`${label} exited (${change.how}); ${again(change.restartInMs)}`);
        return;
      case "start failed":
        this.#options.printError(`${change.message}; ${again(change.restartInMs)}`);
        return;
      case "started": {
        this.#options.printError(`${label} restarted (PID ${change.pid})`);
        this.#pids.set(label, change.pid);
        if (this.#published) void this.#write();
        return;
      }
    }
  }

  #write(): Promise<void> {
    const path = join(this.#options.folder, fleetFileName);
    this.#writing = this.#writing.then(async () => {
      try {
        await replacePrivateFile(path, `${JSON.stringify(this.describe(), undefined, 2)}\n`);
      } catch (error) {
        this.#options.printError(messageOf(error));
      }
    });
    return this.#writing;
  }
}
