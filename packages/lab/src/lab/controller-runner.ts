import type { KubeClient } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";
import type { SmallControllerState } from "../lab-state.ts";
import type { LabCopy } from "./lab-copy.ts";
import type { LabView } from "./lab-view.ts";
import { SmallController, type ControllerAct } from "./small-controller.ts";

/** The small controller's default number of Pods. */
export const desiredDefault = 3;

/** Starts and stops the small controller, and tracks its state. */
export class ControllerRunner {
  readonly #runtime: Runtime;
  readonly #client: KubeClient;
  readonly #view: LabView;
  #controller: SmallController | undefined;
  #state: SmallControllerState = idle;
  /** The last rejection that was logged. The controller keeps retrying, so repeats are suppressed. */
  #lastLoggedRefusal = "";

  constructor(runtime: Runtime, parts: { readonly client: KubeClient; readonly view: LabView }) {
    this.#runtime = runtime;
    this.#client = parts.client;
    this.#view = parts.view;
  }

  get state(): SmallControllerState {
    return this.#state;
  }

  /** Starts the controller, or restarts it with another copy or desired count. */
  async start(copy: LabCopy, desired: number): Promise<void> {
    await this.#end();
    this.#view.log({ code: "controllerStarted", copy: copy.name, desired });
    this.#lastLoggedRefusal = "";
    this.#state = { ...this.#state, running: true, copy: copy.name, desired, last: null };
    this.#controller = new SmallController(this.#runtime, {
      copy,
      client: this.#client,
      desired,
      onCount: (count) => this.#counted(count),
      onAct: (act) => this.#acted(copy, act),
    });
  }

  /** Stops the controller. If `copy` is given, only a controller that reads that copy is stopped. */
  async stop(copy?: LabCopy): Promise<void> {
    if (this.#controller === undefined || (copy !== undefined && this.#controller.copy !== copy)) return;
    await this.#end();
    this.#state = { ...this.#state, running: false };
    this.#view.log({ code: "controllerStopped" });
  }

  /** Stops the controller and clears its counters. */
  async reset(): Promise<void> {
    await this.#end();
    this.#state = idle;
  }

  async #end(): Promise<void> {
    await this.#controller?.[Symbol.asyncDispose]();
    this.#controller = undefined;
  }

  #counted({ resourceVersion, seen }: { readonly seen: number; readonly resourceVersion: string }): void {
    const version = this.#view.line.versionOf(resourceVersion);
    const last = { seen, version, behind: this.#view.behind(resourceVersion) };
    this.#state = { ...this.#state, counts: this.#state.counts + 1, last };
    this.#view.scheduleRefresh();
  }

  #acted(copy: LabCopy, act: ControllerAct): void {
    const { action, name, refusal, resourceVersion, seen } = act;
    const { desired, refusals, writes } = this.#state;
    const about = { action, name, copy: copy.name, behind: this.#view.behind(resourceVersion) };
    if (refusal === undefined) {
      this.#lastLoggedRefusal = "";
      this.#state = { ...this.#state, writes: writes + 1 };
      this.#view.logWithWrite({ code: "controllerActed", ...about, seen, desired });
      return;
    }
    this.#state = { ...this.#state, refusals: refusals + 1 };
    const refusalKey = [action, name, refusal.reason, resourceVersion].join(" ");
    if (refusalKey !== this.#lastLoggedRefusal)
      this.#view.logWithWrite({ code: "controllerRefused", ...about, ...refusal });
    this.#lastLoggedRefusal = refusalKey;
    this.#view.scheduleRefresh();
  }
}

const idle: SmallControllerState = {
  running: false,
  copy: null,
  desired: desiredDefault,
  counts: 0,
  writes: 0,
  refusals: 0,
  last: null,
};
