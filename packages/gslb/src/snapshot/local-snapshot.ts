import {
  Informer,
  type InformerObserver,
  type ObservedInformer,
  type KubeClient,
} from "@meridian/controller";
import type { KubeObject } from "@meridian/kube";
import { messageOf, type Runtime } from "@meridian/runtime";
import { mebibytesText } from "../config/budget-config.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { SnapshotConfig } from "../config/snapshot-config.ts";
import { pollUntil } from "../tasks/poll-until.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { findOutage, type OutageProbe } from "./api-outage.ts";
import { catchUp } from "./catch-up.ts";
import { withOmissions, withoutOmissions, type Omissions } from "./saved-omissions.ts";
import { decodeSnapshot, fromPages, type Snapshot, type SnapshotOwner } from "./snapshot-file.ts";
import { folderProblem, SnapshotWriter } from "./snapshot-writer.ts";
import type { StoredState } from "./stored-state.ts";

interface Options {
  readonly client: KubeClient;
  readonly config: OperatorConfig;
  readonly version?: string | undefined;
}

interface Leadership {
  suspendUntil(end: Promise<void>): Promise<void>;
  once(event: "resumed", listener: () => void): unknown;
}

type Step = (signal: AbortSignal) => Promise<void>;

const firstProbeTimeoutMs = 2_000;
/** Later probes compete with the startup for the CPU, which must not look like an outage. */
const laterProbeTimeoutMs = 10_000;
const checkMs = 1_000;
/** A write holds the pages, the text, its bytes, and the old and new file in a memory-backed volume. */
const copiesPerWrite = 5;

/**
 * Saves all informer caches in a local file, and fills them from it if the API server is unavailable at startup. The
 * operator then starts as usual: its requests fail, and its informers replace the restored objects when they can list
 * again. Until then it does not become the leader. Leases are never saved.
 *
 * Without `MERIDIAN_SNAPSHOT_FILE` it does nothing.
 */
export class LocalSnapshot implements InformerObserver {
  readonly #runtime: Runtime;
  readonly #options: Options;
  readonly #tasks: TaskScope;
  /** Ends when the operator is ready. */
  readonly #startup: TaskScope;
  readonly #informers = new Set<ObservedInformer>();
  readonly #restored = new Set<ObservedInformer>();
  readonly #inUse = Promise.withResolvers<void>();
  /** One function for each `StoredState` that was loaded from the snapshot. */
  readonly #reloads: (() => void)[] = [];
  /** The objects for informers that start later in the startup. */
  #caches: Snapshot["caches"] = {};
  #confirmedAt = 0;
  #omissions: Omissions | undefined;
  #writer: SnapshotWriter | undefined;

  constructor(runtime: Runtime, options: Options, tasks: TaskScope) {
    this.#runtime = runtime;
    this.#options = options;
    this.#tasks = tasks;
    this.#startup = tasks.child();
  }

  /** The age of the snapshot while any cache still holds its objects, and otherwise `undefined`. */
  get ageSeconds(): number | undefined {
    if (this.#outdated().length === 0) return undefined;
    return Math.max(0, Math.round((this.#runtime.clock.now() - this.#confirmedAt) / 1000));
  }

  /** Whether the last attempt to write the file failed. */
  get isWriteFailing(): boolean {
    return this.#writer?.isFailing === true;
  }

  /** All running informers of the operator. */
  get informers(): ReadonlySet<ObservedInformer> {
    return this.#informers;
  }

  onRun(informer: ObservedInformer): void {
    this.#informers.add(informer);
    this.#restore(informer);
  }

  onStop(informer: ObservedInformer): void {
    this.#informers.delete(informer);
    this.#restored.delete(informer);
  }

  /** Checks the API server, and keeps checking until `startSaving`. Call it before any informer runs. */
  async open(leadership: Leadership, omissions?: Omissions): Promise<void> {
    this.#omissions = omissions;
    const { snapshot: settings } = this.#options.config;
    if (settings === undefined) return;
    leadership.once("resumed", () => this.#reloads.forEach((reload) => reload()));
    const { clock } = this.#runtime;
    const { signal } = this.#startup;
    let outage = await this.#findOutage({ signal, timeoutMs: firstProbeTimeoutMs });
    this.#startup.start("fall back to the snapshot", async () => {
      while (outage === undefined) {
        await clock.sleep(checkMs, signal);
        outage = await this.#findOutage({ signal, timeoutMs: laterProbeTimeoutMs });
      }
      if (await this.#use(settings, outage.error))
        this.#tasks.start("catch up", (running) => leadership.suspendUntil(this.#catchUp(running)));
    });
  }

  /** Call it when the operator is ready, so that a snapshot has everything that a startup needs. */
  startSaving(): void {
    this.#startup.abort(new Error("the operator is ready"));
    this.#caches = {};
    const { snapshot, budget } = this.#options.config;
    const path = snapshot?.path;
    if (path === undefined) return;
    const writer = new SnapshotWriter(this.#runtime, {
      path,
      owner: this.#owner,
      bytesMax: budget && Math.floor(budget.cacheBytes / copiesPerWrite),
      informers: this.#informers,
      encode: (informer) => withOmissions(informer, this.#omissions),
    });
    this.#writer = writer;
    this.#tasks.start("write the snapshot", (signal) => writer.run(signal));
  }

  /**
   * Runs a startup step that needs the API server. It is cancelled if the snapshot is used and `isCovered` returns true.
   *
   * @returns whether it was cancelled
   */
  async unlessRestored(step: Step, isCovered = (): boolean => true): Promise<boolean> {
    const scope = this.#tasks.child();
    try {
      const finished = step(scope.signal).then(() => false);
      return await Promise.race([finished, this.#inUse.promise.then(() => isCovered() || finished)]);
    } finally {
      scope.abort(new Error("the snapshot is used instead"));
    }
  }

  /** Includes the state in the snapshot, and loads it from there if `read` cannot reach the API server. */
  async load<T extends KubeObject>(state: StoredState<T>, read: Step): Promise<void> {
    const informer = this.#watch(state);
    if (informer === undefined) return read(this.#tasks.signal);
    if (!(await this.unlessRestored(read, () => informer.hasSynced))) return;
    state.loadFrom(informer.lister.list());
    this.#reloads.push(() => state.reloadFrom?.(informer.lister.list()));
  }

  #watch<T extends KubeObject>({ selection }: StoredState<T>): Informer<T> | undefined {
    const { client, config } = this.#options;
    if (config.snapshot === undefined) return undefined;
    const informer = new Informer<T>({ ...this.#runtime, informerObserver: this }, { client, ...selection });
    this.#tasks.start("watch stored state for the snapshot", (signal) => informer.run(signal));
    return informer;
  }

  #findOutage(probe: Pick<OutageProbe, "signal" | "timeoutMs">): ReturnType<typeof findOutage> {
    const { client, config } = this.#options;
    return findOutage(this.#runtime.clock, { client, namespace: config.podNamespace, ...probe });
  }

  #outdated(): readonly ObservedInformer[] {
    return [...this.#restored].filter(({ status }) => status.replaces === 0);
  }

  #catchUp(signal: AbortSignal): Promise<void> {
    return catchUp(this.#runtime, {
      isApiServerBack: async () =>
        (await this.#findOutage({ signal, timeoutMs: laterProbeTimeoutMs })) === undefined,
      outdated: () => this.#outdated(),
      isStarting: () => !this.#startup.signal.aborted,
      signal,
    });
  }

  /** A file that this operator has written takes at most a fifth of the limit. */
  async #readFile(path: string): Promise<Uint8Array | undefined> {
    const { disk } = this.#runtime;
    const bytesMax = this.#options.config.budget?.cacheBytes ?? Infinity;
    await using file = await disk.openReader?.(path);
    // A program's own disk need not have `openReader`.
    const whole = file === undefined ? await disk.read(path) : undefined;
    if ((file?.sizeBytes ?? whole?.length ?? 0) > bytesMax)
      throw new RangeError(`it exceeds the cache budget of ${mebibytesText(bytesMax)}`);
    return whole ?? (await file?.read(0, file.sizeBytes));
  }

  /** @returns whether the snapshot is usable, and now in use */
  async #use({ path, maxAgeSeconds }: SnapshotConfig, error: unknown): Promise<boolean> {
    const { clock, disk, log } = this.#runtime;
    const expected = {
      owner: this.#owner,
      maxAgeSeconds,
      cacheBytes: this.#options.config.budget?.cacheBytes,
    };
    const read = await this.#readFile(path.slice(1)).then(
      (bytes) => bytes && decodeSnapshot(bytes, { ...expected, now: clock.now() }),
      (cause: unknown) => `it cannot be read: ${messageOf(cause)}`,
    );
    const snapshot = typeof read === "object" ? ((await folderProblem(disk, path)) ?? read) : read;
    if (this.#startup.signal.aborted) return false;
    if (typeof snapshot !== "object") {
      const problem = snapshot ?? "the file does not exist";
      log.warn("waiting for the API server, because there is no usable snapshot", { path, problem });
      return false;
    }
    this.#caches = snapshot.caches;
    this.#confirmedAt = snapshot.confirmedAt;
    for (const informer of this.#informers) this.#restore(informer);
    this.#inUse.resolve();
    const confirmedAt = new Date(snapshot.confirmedAt).toISOString();
    log.warn("the API server is unavailable; starting from the snapshot", { path, confirmedAt, error });
    this.#tasks.start("report the end of the snapshot's use", async (signal) => {
      const isCaughtUp = (): boolean => this.#startup.signal.aborted && this.ageSeconds === undefined;
      await pollUntil({ clock }, { signal, intervalMs: checkMs }, isCaughtUp);
      log.info("caught up with the API server; the snapshot is no longer in use");
    });
    return true;
  }

  #restore(informer: ObservedInformer): void {
    const pages = this.#caches[informer.id];
    if (pages === undefined || informer.status.hasSynced) return;
    informer.restore(
      withoutOmissions(fromPages(pages), (saved) => this.#omissions?.restoreOmission(informer, saved)),
    );
    this.#restored.add(informer);
  }

  /** Other settings only change what is computed from the objects. */
  get #owner(): SnapshotOwner {
    const { client, config, version = "" } = this.#options;
    return {
      "Meridian version": version,
      "API server address": client.origin,
      CLUSTER_GEO_TAG: config.geoTag,
      EXT_GSLB_CLUSTERS_GEO_TAGS: config.peerGeoTags.join(),
      POD_NAMESPACE: config.podNamespace,
      DNS_ZONES: JSON.stringify(config.zones),
      "geo map source": config.geo.mapPath ?? config.geo.configMapName,
    };
  }
}
