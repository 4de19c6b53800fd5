import { Informer, KubeClient } from "@meridian/controller";
import { podType, type Pod } from "@meridian/kube";
import { silentLogger, type Runtime } from "@meridian/runtime";
import type { LabCommand, LabCommandAnswer, LabRefusal } from "../lab-commands.ts";
import { labLimits, type LabState } from "../lab-state.ts";
import { sumOfCounters } from "./compose-state.ts";
import { ControllerRunner, desiredDefault } from "./controller-runner.ts";
import { CopyManager } from "./copy-manager.ts";
import type { LabApiServer, LabCopy } from "./lab-copy.ts";
import { labNamespace, nextName } from "./lab-pods.ts";
import { setupManager, controllerUser, observerUser, pageUser } from "./lab-users.ts";
import { LabView } from "./lab-view.ts";
import { PageWriter } from "./page-writer.ts";
import { Truth } from "./truth.ts";
import { SerialQueue } from "./serial-queue.ts";

const requestMs = 10_000;
const historyMaxDefault = 4;
const readsDefault = 100;
const delayMsDefault = 5_000;
/** The limit on queued commands: far more than users can click, but few enough to run quickly. */
const waitingMax = 64;

type RefusalOrNothing = LabRefusal | void;

/**
 * The informer lab: an API server, informer copies of its Pods, and the commands that act on them. Commands run one at
 * a time, and subscribers receive each new snapshot.
 */
export class Lab implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #truth: Truth;
  readonly #page: KubeClient;
  readonly #small: KubeClient;
  readonly #view: LabView;
  readonly #writer: PageWriter;
  readonly #copies: CopyManager;
  readonly #controller: ControllerRunner;
  readonly #closing = new AbortController();
  readonly #following: Promise<void>;
  /** Serializes refreshes and commands. */
  readonly #queue = new SerialQueue();
  /** Number of commands that are running or queued. */
  #waiting = 0;
  /** The queued refresh, which all callers share until it starts. */
  #nextRefresh: Promise<void> | undefined;
  #historyMax = historyMaxDefault;

  /** Deletes all Pods in the `default` namespace and starts the lab. Rejects if an API request fails. */
  static async open(runtime: Runtime, apiServer: LabApiServer): Promise<Lab> {
    const lab = new Lab(runtime, apiServer);
    try {
      await lab.#queue.run(async () => {
        await lab.#reset();
        await lab.#view.refresh();
      });
      lab.#view.startTicker();
      return lab;
    } catch (error) {
      await lab[Symbol.asyncDispose]();
      throw error;
    }
  }

  private constructor(runtime: Runtime, apiServer: LabApiServer) {
    const { origin } = apiServer;
    this.#runtime = runtime;
    const clientOf = (user: string): KubeClient =>
      new KubeClient(runtime, {
        origin,
        token: apiServer.tokenOf(user),
        deadlineMs: requestMs,
        userAgent: user,
      });
    this.#truth = new Truth(runtime.clock, {
      client: clientOf(observerUser),
      http: runtime.network.httpClient({ origin }),
      token: apiServer.tokenOf(observerUser),
    });
    this.#page = clientOf(pageUser);
    this.#small = clientOf(controllerUser);
    this.#view = new LabView(runtime, {
      truth: this.#truth,
      scene: () => ({
        copies: this.#copies.copies,
        controller: this.#controller.state,
        historyMax: this.#historyMax,
      }),
      serialize: (work) => this.#queue.run(work),
      signal: this.#closing.signal,
    });
    this.#writer = new PageWriter(this.#page, this.#view);
    this.#copies = new CopyManager(runtime, {
      apiServer,
      truth: this.#truth,
      view: this.#view,
      signal: this.#closing.signal,
    });
    this.#controller = new ControllerRunner(runtime, { client: this.#small, view: this.#view });
    // This informer only triggers refreshes, so that writes by other clients show up too.
    const follower = new Informer<Pod>(
      { ...runtime, log: silentLogger },
      { client: this.#truth.client, type: podType, namespace: labNamespace },
    );
    const refresh = (): void => this.#view.scheduleRefresh();
    follower.addHandler({ onAdd: refresh, onUpdate: refresh, onDelete: refresh });
    this.#following = follower.run(this.#closing.signal);
  }

  get state(): LabState {
    return this.#view.state;
  }

  /** Calls `listener` with each new state until the returned function is called. */
  subscribe(listener: (state: LabState) => void): () => void {
    return this.#view.subscribe(listener);
  }

  /** Refreshes and returns the state. Rejects if an API request fails. */
  async refresh(): Promise<LabState> {
    this.#nextRefresh ??= this.#queue.run(() => {
      this.#nextRefresh = undefined;
      return this.#view.refresh();
    });
    await this.#nextRefresh;
    return this.state;
  }

  /**
   * Runs a command. Snapshots from the returned counter onward show its effect. The command is refused if the queue is
   * full, because one connection can send thousands without waiting for a response.
   */
  async do(command: LabCommand): Promise<LabCommandAnswer> {
    if (this.#waiting >= waitingMax) return { refusal: { code: "Unavailable", about: "busy" } };
    this.#waiting++;
    try {
      return await this.#queue.run(() => this.#doNow(command));
    } finally {
      this.#waiting--;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(closed());
    this.#truth.stop(closed());
    await this.#queue.settled();
    await this.#controller.reset();
    await this.#copies.reset();
    await this.#following;
    await Promise.all([this.#truth, this.#page, this.#small].map((client) => client[Symbol.asyncDispose]()));
  }

  async #doNow(command: LabCommand): Promise<LabCommandAnswer> {
    try {
      const refusal = await this.#execute(command);
      await this.#view.refresh();
      return refusal === undefined ? { counter: this.state.counter } : { refusal };
    } catch (error) {
      if (this.#closing.signal.aborted) return { refusal: { code: "Unavailable", about: "closing" } };
      this.#runtime.log.warn("lab command failed", { command: command.do, error });
      return { refusal: { code: "Unavailable", about: command.do } };
    }
  }

  async #execute(command: LabCommand): Promise<RefusalOrNothing> {
    switch (command.do) {
      case "create":
        return this.#createPod(command.name);
      case "change":
        return this.#writer.change(command.name);
      case "delete":
        return this.#writer.delete(command.name);
      case "compact":
        return this.#compact(command.keep ?? 0);
      case "setHistory":
        this.#historyMax = command.records;
        return this.#view.log({ code: "historyMaxSet", historyMax: command.records });
      case "addCopy":
        return this.#copies.add();
      case "stopController":
        return this.#controller.stop();
      case "reset":
        return this.#reset();
      case "cut":
      case "connect":
      case "removeCopy":
      case "readCopy":
      case "staleWrite":
      case "loseEvent":
      case "doubleEvent":
      case "delayEvent":
      case "startController": {
        const copy = this.#copies.copies.find(({ name }) => name === command.copy);
        if (copy === undefined) return { code: "NoSuchCopy", about: command.copy };
        return this.#executeOnCopy(copy, command);
      }
    }
  }

  async #executeOnCopy(
    copy: LabCopy,
    command: Extract<LabCommand, { readonly copy: string }>,
  ): Promise<RefusalOrNothing> {
    switch (command.do) {
      case "cut":
        return command.how === "silence" ? this.#copies.silence(copy) : this.#copies.cut(copy);
      case "connect":
        return this.#copies.connect(copy);
      case "removeCopy":
        await this.#controller.stop(copy);
        return this.#copies.remove(copy);
      case "readCopy":
        return this.#copies.read(copy, command.times ?? readsDefault);
      case "staleWrite":
        return (await this.#writer.changeAsSeenBy(copy, command.name))
          ? undefined
          : { code: "NoSuchPod", about: command.name };
      case "loseEvent":
        return this.#copies.arm(copy, { fault: command.silently === true ? "loseSilently" : "lose", ms: 0 });
      case "doubleEvent":
        return this.#copies.arm(copy, { fault: "double", ms: 0 });
      case "delayEvent":
        return this.#copies.arm(copy, { fault: "delay", ms: command.ms ?? delayMsDefault });
      case "startController":
        return this.#controller.start(copy, command.desired ?? desiredDefault);
    }
  }

  async #createPod(given: string | undefined): Promise<RefusalOrNothing> {
    const pods = this.#view.reading?.pods ?? [];
    if (pods.length >= labLimits.pods) return { code: "TooMany", about: "pods" };
    const all = [...pods, ...this.#copies.copies.flatMap((copy) => copy.read())];
    return this.#writer.create(given ?? nextName(all.map(({ metadata }) => metadata.name ?? "")));
  }

  async #compact(keep: number): Promise<void> {
    // Log the pending writes before they are compacted away.
    await this.#view.refresh();
    await this.#truth.compact({ keep });
    await this.#view.refresh();
    const oldestResumable = this.#view.line.versionOf(this.#view.reading?.compactedResourceVersion ?? "");
    this.#view.log({ code: "compacted", keep, oldestResumable });
  }

  async #reset(): Promise<RefusalOrNothing> {
    await this.#controller.reset();
    await this.#copies.reset();
    this.#historyMax = historyMaxDefault;

    const { pods } = await this.#truth.read();
    for (const { metadata } of pods) await this.#writer.delete(metadata.name ?? "");
    const { counters, resourceVersion } = await this.#truth.read();
    await this.#truth.compact({ resourceVersion });
    this.#view.begin(resourceVersion, sumOfCounters(counters.values()));
    this.#view.log({ code: "started", historyMax: historyMaxDefault });
    for (const name of ["web-1", "web-2"]) await this.#writer.create(name, setupManager);
    await this.#view.refresh();
    return this.#copies.add();
  }
}

const closed = (): Error => new Error("the lab is closed");
