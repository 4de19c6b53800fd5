import { Informer, KubeClient } from "@meridian/controller";
import { FaultyHttp, type EventFault } from "@meridian/controller/faults";
import { podType, type Pod } from "@meridian/kube";
import { silentLogger, type Runtime } from "@meridian/runtime";
import type { ArmedFault, CopyCounters, LabEvent, ServerCounters } from "../lab-state.ts";
import { eventFault, wireIncident, type WireIncident } from "../wire/wire-incident.ts";
import { labNamespace } from "./lab-pods.ts";
import type { VersionLine } from "./version-line.ts";

/** The API server's address and the lab's credentials. */
export interface LabApiServer {
  /** `http://127.0.0.1:8001`, for example. */
  readonly origin: string;
  /** The bearer token of one of `labUsers`. */
  readonly tokenOf: (user: string) => string;
}

/** Effectively no timeout: a cut wire blocks requests, and the client must not treat that as a server failure. */
const requestTimeoutMs = 24 * 60 * 60_000;

export interface LabCopyOptions {
  readonly name: string;
  readonly apiServer: LabApiServer;
  /** The API server's counters for earlier copies with this name. */
  readonly countedBefore: ServerCounters;
  readonly onChange: () => void;
  readonly onIncident: (copy: LabCopy, incident: WireIncident) => void;
}

/** An informer with a wire that can be cut. It runs until it is disposed. */
export class LabCopy implements AsyncDisposable {
  readonly name: string;
  readonly wire: FaultyHttp;
  readonly informer: Informer<Pod>;
  readonly countedBefore: ServerCounters;
  /** Number of reads through the "read" button. */
  reads = 0;
  readonly #client: KubeClient;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  #armed: { readonly fault: ArmedFault; readonly asEventFault: EventFault } | undefined;
  #reported = { fullReads: 0, expired: 0 };
  #tooOld = false;
  /** The version at which the copy was interrupted. Cleared once it is reported as caught up. */
  #gap: { readonly version: number; readonly watchesMin: number } | undefined;

  constructor(runtime: Runtime, options: LabCopyOptions) {
    const { apiServer, onChange } = options;
    this.name = options.name;
    this.countedBefore = options.countedBefore;
    this.wire = new FaultyHttp(runtime, {
      chunks: "whole",
      observer: {
        onChange,
        onEventFault: (injected) => {
          if (injected.fault === this.#armed?.asEventFault) this.#armed = undefined;
          const incident = wireIncident(injected);
          if (incident !== undefined) options.onIncident(this, incident);
        },
      },
    });
    this.#client = new KubeClient(this.wire.inFrontOf(runtime), {
      origin: apiServer.origin,
      token: apiServer.tokenOf(options.name),
      deadlineMs: requestTimeoutMs,
    });
    // The informer's errors are caused deliberately by the user, and the lab's log already reports them.
    this.informer = new Informer<Pod>(
      { ...runtime, log: silentLogger },
      { client: this.#client, type: podType, namespace: labNamespace },
    );
    this.informer.addHandler({ onAdd: onChange, onUpdate: onChange, onDelete: onChange });
    this.#running = this.informer.run(this.#stopping.signal);
  }

  /** Lists the copy's Pods from memory, without a request to the API server. */
  read(): readonly Pod[] {
    return this.informer.lister.list(labNamespace);
  }

  /** The fault that will be injected into the next event, if any. */
  get armed(): ArmedFault | undefined {
    return this.#armed?.fault;
  }

  /** Injects a fault into the next watch event, replacing any fault that was armed before. */
  arm(fault: ArmedFault): void {
    this.#armed = { fault, asEventFault: eventFault(fault) };
    this.wire.spareEvents();
    this.wire.befallEvent(this.#armed.asEventFault);
  }

  get counters(): CopyCounters {
    const { replaces, resyncs, watches, expired, events, failures } = this.informer.status;
    return { fullReads: replaces, resyncs, watches, expired, events, failures };
  }

  /**
   * Records that the copy may miss changes from now on. After a broken connection it needs a new watch to catch up. On
   * a silent wire the existing watch continues.
   */
  beginGap(line: VersionLine, how: "broken" | "silent"): void {
    const version = this.#gap?.version ?? line.versionOf(this.informer.version);
    const watchesMin = how === "broken" ? this.counters.watches + 1 : (this.#gap?.watchesMin ?? 0);
    this.#gap = { version, watchesMin };
  }

  /** Returns the log events for the copy since the last call. */
  newEvents(about: {
    readonly line: VersionLine;
    readonly writes: readonly number[];
    readonly behind: number;
    readonly oldestResumable: number;
  }): readonly LabEvent[] {
    const { line, oldestResumable } = about;
    const { fullReads, expired, watches } = this.counters;
    const version = line.versionOf(this.informer.version);
    const copy = this.name;
    const newEvents: LabEvent[] = [];

    if (expired > this.#reported.expired) {
      this.#tooOld = true;
      newEvents.push({ code: "tooOld", copy, version: this.#gap?.version ?? version, oldestResumable });
    }
    if (fullReads > this.#reported.fullReads) {
      const why = this.#reported.fullReads === 0 ? "first" : this.#tooOld ? "tooOld" : "other";
      newEvents.push({ code: "everythingRead", copy, why, version, pods: this.read().length });
      this.#tooOld = false;
      this.#gap = undefined;
    }
    this.#reported = { fullReads, expired };

    const gap = this.#gap;
    if (gap === undefined || this.wire.mode !== "open" || this.wire.heldEvents > 0) return newEvents;
    if (!this.informer.connected || about.behind > 0) return newEvents;
    if (watches < gap.watchesMin) return newEvents;
    const changes = about.writes.filter((write) => write > gap.version && write <= version).length;
    newEvents.push({ code: "caughtUp", copy, fromVersion: gap.version, toVersion: version, changes });
    this.#gap = undefined;
    return newEvents;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort(new Error(`${this.name} was removed`));
    await this.#running;
    await this.#client[Symbol.asyncDispose]();
  }
}
