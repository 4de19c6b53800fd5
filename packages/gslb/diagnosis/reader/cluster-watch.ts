import { isApiError, type ApiError, type KubeClient, type RequestOptions } from "@meridian/controller";
import type { SeriesEvent } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { Unreadable } from "../../src/resources/stored-json.ts";
import { parseClusterState, type ClusterState } from "../../src/state/cluster-state.ts";
import { isOlderOperator } from "../../src/state/leader-lease.ts";
import { ClusterObjects } from "./cluster-objects.ts";
import { isServerError } from "./collection.ts";
import { newestStateEvent } from "./events.ts";
import { HostIndex } from "./host-index.ts";
import { LeaseMonitor, type OperatorLiveness } from "./lease-monitor.ts";
import {
  defaultOperatorNamespace,
  findOperatorNamespaces,
  soleNamespace,
  type OperatorSearch,
} from "./operator-namespace.ts";

/** One cluster to read. */
export interface ClusterSource {
  /** The context's name. */
  readonly name: string;
  /** An error, such as that of an unknown context, makes the cluster `failed`. The caller closes the client. */
  readonly client: KubeClient | Error;
  /** The operator's namespace. Default: the one that has its state. */
  readonly namespace?: string | undefined;
  /** The geo tag, if it is known beforehand, so that a cluster that is down has its usual name. */
  readonly geoTag?: string | undefined;
}

/** The parts of the runtime that a reader uses. */
export type ReaderRuntime = Pick<Runtime, "clock" | "random" | "log">;

/** How often the Lease is read. This also detects an API server that stops responding without closing its watches. */
const pollMs = 5_000;
/** The period of the polling loop, and how often the Lease is read while `isAwaitingRenewal`. */
const tickMs = 500;
/** How often Events are read, and an operator that does not publish is searched for in other namespaces. */
const searchMs = 30_000;
/** The delay after the API server was unreachable. */
const reconnectMs = 1_000;
/** The delay after any other failure. Each attempt may run a credential plugin. */
const retryMs = 10_000;

/** Keeps one cluster's objects up to date, and reconnects after a failure. */
export class ClusterWatch {
  readonly source: ClusterSource;
  readonly lease: LeaseMonitor;
  readonly index: HostIndex;
  readonly #runtime: ReaderRuntime;
  readonly #timeoutMs: number;
  readonly #onChange: () => void;
  #objects: ClusterObjects | undefined;
  #failure: unknown;
  #search: OperatorSearch = { found: [] };
  /** The result of the last poll, as JSON. `onChange` is called only if it differs. */
  #lastPoll = "";
  /** The newest Event about why the state is not published. It may no longer apply. */
  #stateEvent: SeriesEvent | undefined;

  constructor(
    runtime: ReaderRuntime,
    source: ClusterSource,
    options: { readonly timeoutMs: number; readonly onChange: () => void },
  ) {
    this.source = source;
    this.lease = new LeaseMonitor(runtime.clock);
    this.index = new HostIndex(runtime.log);
    this.#runtime = runtime;
    this.#timeoutMs = options.timeoutMs;
    this.#onChange = options.onChange;
    if (source.client instanceof Error) this.#failure = source.client;
  }

  /** `undefined` until the cluster has been read once. */
  get objects(): ClusterObjects | undefined {
    return this.#objects;
  }

  /** Whether the operator was not found, and RBAC may have hidden it. */
  get isSearchDenied(): boolean {
    const { found, searched, isDenied = false } = this.#search;
    // A user who may read the Lease and look for the ConfigMap is in the right namespace, where it does not exist.
    return found.length === 0 && searched !== undefined && (isDenied || this.lease.isDenied);
  }

  /** The server errors of resources without which the cluster can still be shown. */
  get partialFailures(): readonly ApiError[] {
    const { legacyGslbs, zoneDelegations, state } = this.#objects ?? {};
    return [legacyGslbs, zoneDelegations, state, this.lease].flatMap((each) => each?.failure ?? []);
  }

  /** Whether a peer cannot reach the operator, and its Lease does not show yet whether it runs. */
  get isAwaitingRenewal(): boolean {
    return this.#failure === undefined && this.liveness !== undefined && this.lease.isAwaitingRenewal;
  }

  /** Why the cluster cannot be read now. */
  get failure(): unknown {
    return this.#failure;
  }

  /** The Event in which an operator reports why it cannot publish its state. */
  get publishFailure(): SeriesEvent | undefined {
    const event = this.#stateEvent;
    if (event === undefined || this.#objects === undefined) return undefined;
    // A running operator's Event applies only until it succeeds in writing the ConfigMap.
    const version = this.#objects.configMap?.metadata.resourceVersion;
    const isOver = this.#isPublishing(this.#objects) && event.regarding?.resourceVersion !== version;
    return isOver ? undefined : event;
  }

  /** `undefined` if the operator uses no Lease, so that one from an earlier version does not count. */
  get liveness(): OperatorLiveness | undefined {
    return this.#livenessIn(this.#objects);
  }

  /** The operator's state, or why there is none. A state that is left over from before a rollback is `missing`. */
  get parsedState(): ClusterState | Unreadable {
    const state = parseClusterState(this.#objects?.configMap);
    if (typeof state === "string") return state;
    return isOlderOperator(this.lease.liveness?.holder ?? "", state.geoTag) ? "missing" : state;
  }

  /** The operator's state, if it is readable. */
  get published(): ClusterState | undefined {
    const state = this.parsedState;
    return typeof state === "string" ? undefined : state;
  }

  /** Applies the changed objects to the index. @returns the hosts that may have changed */
  refresh(): readonly string[] {
    const objects = this.#objects;
    if (objects === undefined) return [];
    // Annotations outlive a rollback, so they are ignored if the operator is known to publish no state.
    const isStateKnown = objects.state?.isListed ?? (objects.namespaces.length === 0 && !this.isSearchDenied);
    return this.index.update(objects, {
      hasDecisions: this.parsedState !== "missing" || !isStateKnown || this.publishFailure !== undefined,
      ignoredGslbs: new Set(this.published?.ignoredGslbs),
      // k8gb serves such a DNSEndpoint until it is garbage collected.
      skipsLeftovers: this.published !== undefined && objects.hasAllGslbs && objects.endpoints.isListed,
    });
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { client } = this.source;
    while (!signal.aborted && !(client instanceof Error)) {
      try {
        await this.#connect(client, signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#failure = error;
        this.#onChange();
        const delayMs = isApiError(error) && error.reason === "Unreachable" ? reconnectMs : retryMs;
        await this.#runtime.clock.sleep(delayMs, signal).catch(() => {});
      }
    }
  }

  /** Reads the cluster until the connection breaks, or resolves when the operator's namespace has changed. */
  async #connect(client: KubeClient, outer: AbortSignal): Promise<void> {
    const ending = new AbortController();
    const end = (): void => ending.abort();
    outer.addEventListener("abort", end);
    const request = { signal: ending.signal, deadlineMs: this.#timeoutMs };
    const running: Promise<void>[] = [];
    try {
      await this.#findOperator(client, request);
      await this.#pollLease(client, soleNamespace(this.#search), request);
      const objects = new ClusterObjects(this.#runtime, {
        client,
        search: this.#search,
        onChange: this.#onChange,
      });
      running.push(...objects.collections.map((each) => each.run(ending.signal)));
      // Only a failure of the first read ends the connection.
      const firstReadFailure = this.#adoptWhenReady(client, objects, request).then(
        () => new Promise(() => {}),
      );
      await Promise.race([...running, firstReadFailure, this.#poll(client, objects, request)]);
    } finally {
      end();
      outer.removeEventListener("abort", end);
      await Promise.allSettled(running);
    }
  }

  /** Replaces the previous connection's objects once the new ones are listed. */
  async #adoptWhenReady(client: KubeClient, objects: ClusterObjects, request: RequestOptions): Promise<void> {
    await Promise.all(objects.collections.map((each) => each.ready));
    this.#stateEvent = await newestStateEvent(client, { ...request, namespace: objects.namespace });
    if (request.signal?.aborted === true) return;
    this.#objects = objects;
    this.#failure = undefined;
    this.#onChange();
  }

  /** Polls what is not watched. Resolves when the operator's namespace has changed. */
  async #poll(client: KubeClient, objects: ClusterObjects, request: RequestOptions): Promise<void> {
    const { namespace, namespaces } = objects;
    for (let waitedMs = tickMs; ; waitedMs += tickMs) {
      await this.#runtime.clock.sleep(tickMs, request.signal);
      const hasOperatorAppeared = namespaces.length === 0 && objects.configMap !== undefined;
      if (hasOperatorAppeared) return;
      if (waitedMs % pollMs === 0 || this.isAwaitingRenewal)
        await this.#pollLease(client, namespace, request);
      if (waitedMs % searchMs !== 0) continue;
      const isPublishing = this.#isPublishing(objects);
      if (!isPublishing) {
        await this.#findOperator(client, request);
        if (this.#search.found.join() !== namespaces.join()) return;
      }
      const before = this.publishFailure?.note;
      this.#stateEvent = await newestStateEvent(client, { ...request, namespace });
      if (!isPublishing || this.publishFailure?.note !== before) this.#onChange();
    }
  }

  async #findOperator(client: KubeClient, request: RequestOptions): Promise<void> {
    const { namespace } = this.source;
    try {
      this.#search =
        namespace === undefined ? await findOperatorNamespaces(client, request) : { found: [namespace] };
    } catch (error) {
      // The state's informer gets the same server error, and reports it.
      if (!isServerError(error)) throw error;
      this.#search = { found: [] };
    }
  }

  async #pollLease(
    client: KubeClient,
    namespace: string | undefined,
    request: RequestOptions,
  ): Promise<void> {
    const wasAwaiting = this.lease.isAwaitingRenewal;
    await this.lease.poll(client, namespace ?? defaultOperatorNamespace, request);
    const { liveness, isAwaitingRenewal, isDenied } = this.lease;
    const failures = this.partialFailures.map(({ message }) => message);
    const poll = JSON.stringify([
      liveness?.alive,
      liveness?.holder,
      isDenied,
      failures,
      this.#objects?.missingCrds,
    ]);
    if (poll !== this.#lastPoll || wasAwaiting !== isAwaitingRenewal) this.#onChange();
    this.#lastPoll = poll;
  }

  #livenessIn(objects: ClusterObjects | undefined): OperatorLiveness | undefined {
    const state = parseClusterState(objects?.configMap);
    return typeof state !== "string" && state.renewsLease ? this.lease.liveness : undefined;
  }

  #isPublishing(objects: ClusterObjects): boolean {
    const hasState = typeof parseClusterState(objects.configMap) !== "string";
    return hasState && this.#livenessIn(objects)?.alive !== false;
  }
}
