import {
  isApiError,
  type ApiError,
  type InformerSelection,
  type KubeClient,
  type RequestOptions,
} from "@meridian/controller";
import {
  configMapType,
  seriesEventType,
  type ConfigMap,
  type KubeObject,
  type ResourceType,
  type SeriesEvent,
} from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import {
  fleetStateName,
  isLeftOver,
  missingPermissionsReason,
  parseClusterState,
} from "../../fleet/cluster-state.ts";
import { isLocalDnsEndpoint, type DnsEndpoint } from "../../resources/dns-endpoint.ts";
import type { Gslb } from "../../resources/gslb.ts";
import { isMigrated } from "../../resources/legacy-gslb.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import {
  dnsEndpointType,
  gslbType,
  legacyGslbType,
  zoneDelegationType,
} from "../../resources/resource-types.ts";
import type { ZoneDelegation } from "../../resources/zone-delegation.ts";
import { localHosts } from "../local-hosts.ts";
import { Collection, isServerError } from "./collection.ts";
import { eventTime } from "./host-lookups.ts";
import { HostIndex } from "./host-index.ts";
import { LeaseMonitor, type OperatorLiveness } from "./lease-monitor.ts";
import { defaultOperatorNamespace, findOperatorNamespaces } from "./operator-namespace.ts";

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

/** The informer caches of one connection. They stay readable after it breaks. */
export interface ClusterObjects {
  /** The namespaces that have an operator's state. It is read only if there is exactly one. */
  readonly namespaces: readonly string[];
  readonly gslbs: Collection<Gslb>;
  readonly legacyGslbs: Collection<Gslb>;
  readonly endpoints: Collection<DnsEndpoint>;
  readonly zoneDelegations: Collection<ZoneDelegation>;
  readonly state: Collection<ConfigMap> | undefined;
}

/** How often the Lease is read. This also detects an API server that stops responding without closing its watches. */
const pollMs = 5_000;
/** How often it is read while a suspected operator is undecided. */
const tickMs = 500;
/** How often Events are read, and an operator that does not publish is searched for in other namespaces. */
const searchMs = 30_000;
const reconnectMs = 1_000;
/** The delay after any other failure. Each attempt may run a credential plugin. */
const retryMs = 10_000;

/** Keeps one cluster's objects up to date, and reconnects after a failure. */
export class ClusterWatch {
  readonly source: ClusterSource;
  readonly lease: LeaseMonitor;
  readonly index: HostIndex = new HostIndex();
  readonly #runtime: ReaderRuntime;
  readonly #timeoutMs: number;
  readonly #onChange: () => void;
  readonly #changedKeys = new Set<string>();
  #objects: ClusterObjects | undefined;
  #failure: unknown;
  #search: Awaited<ReturnType<typeof findOperatorNamespaces>> = { found: [] };
  /** What `onChange` was last called for, of the state that changes without an event. */
  #polled = "";
  /** The newest Event about missing permissions. */
  #permissionEvent: SeriesEvent | undefined;
  /** What the index was built from. */
  #indexed: { readonly objects: ClusterObjects; readonly hasDecisions: boolean } | undefined;

  constructor(
    runtime: ReaderRuntime,
    source: ClusterSource,
    options: { readonly timeoutMs: number; readonly onChange: () => void },
  ) {
    this.source = source;
    this.lease = new LeaseMonitor(runtime.clock);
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

  /** Whether the peers cannot reach the operator, and its Lease does not show yet whether it runs. */
  get isUndecided(): boolean {
    return this.#failure === undefined && this.liveness !== undefined && this.lease.isUndecided;
  }

  /** Why the cluster cannot be read now. */
  get failure(): unknown {
    return this.#failure;
  }

  /** The permissions that an operator which cannot publish its state has reported in an Event. */
  get reportedPermissions(): readonly string[] {
    const event = this.#permissionEvent;
    if (event === undefined || this.#objects === undefined) return [];
    // A running operator's Event applies only until it succeeds in writing the ConfigMap.
    const version = this.#objects.state?.list()[0]?.metadata.resourceVersion;
    if (this.#isPublishing(this.#objects) && event.regarding?.resourceVersion !== version) return [];
    return event.note?.replace(/^[^:]*: /, "").split(", ") ?? [];
  }

  /** `undefined` if the operator uses no Lease, so that one from an earlier version does not count. */
  get liveness(): OperatorLiveness | undefined {
    return this.#livenessIn(this.#objects);
  }

  /** The operator's state, or why there is none. */
  get published(): ReturnType<typeof parseClusterState> {
    const state = parseClusterState(this.#objects?.state?.list()[0]);
    return typeof state !== "string" && isLeftOver(state, this.lease.liveness?.holder ?? "")
      ? "missing"
      : state;
  }

  /** The Gslb in effect under a name, from either API group. */
  #gslb(key: string): Gslb | undefined {
    const legacy = this.#objects?.legacyGslbs.get(key);
    return this.#objects?.gslbs.get(key) ?? (legacy && !isMigrated(legacy) ? legacy : undefined);
  }

  /** The Gslbs in effect. Each is decoded when it is reached. */
  *gslbs(hasKey: (key: string) => boolean = () => true): Generator<Gslb> {
    for (const key of this.#gslbKeys()) {
      const gslb = hasKey(key) ? this.#gslb(key) : undefined;
      if (gslb !== undefined) yield gslb;
    }
  }

  #gslbKeys(): Iterable<string> {
    return new Set([...(this.#objects?.gslbs.keys() ?? []), ...(this.#objects?.legacyGslbs.keys() ?? [])]);
  }

  /** Applies the changed objects to the index. @returns the hosts that may have changed */
  refresh(): readonly string[] {
    const objects = this.#objects;
    if (objects === undefined) return [];
    // After a rollback the annotations remain, so they count only beside a state, or if the user may not read that.
    const isStateKnown = objects.state?.isListed ?? (objects.namespaces.length === 0 && !this.isSearchDenied);
    const hasDecisions = this.published !== "missing" || !isStateKnown;
    const isSame = this.#indexed?.objects === objects && this.#indexed.hasDecisions === hasDecisions;
    const keys = isSame
      ? [...this.#changedKeys]
      : [...new Set([...this.index.keys(), ...this.#gslbKeys(), ...objects.endpoints.keys()])];
    this.#indexed = { objects, hasDecisions };
    this.#changedKeys.clear();
    return keys.flatMap((key) => {
      const endpoint = objects.endpoints.get(key);
      const served = endpoint && isLocalDnsEndpoint(endpoint) ? endpoint : undefined;
      try {
        return this.index.set(key, localHosts(this.#gslb(key), served, hasDecisions));
      } catch (error) {
        // A CRD without a schema admits anything, and one such object must not hide the others.
        this.#runtime.log.warn("skipping a malformed Gslb or DNSEndpoint", { key, error });
        return this.index.set(key, { hosts: [], faults: [] });
      }
    });
  }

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
      const namespaces = await this.#namespaces(client, request);
      await this.#pollLease(client, namespaces, request);
      const { objects, collections } = this.#collections(client, namespaces);
      running.push(...collections.map((each) => each.run(ending.signal)));
      const ready = Promise.all(collections.map((each) => each.ready));
      const adopted = ready.then(async () => {
        await this.#readPermissionEvents(client, objects, request);
        if (ending.signal.aborted) return;
        this.#objects = objects;
        this.#failure = undefined;
        this.#onChange();
      });
      await Promise.race([
        ...running,
        adopted.then(() => new Promise(() => {})),
        this.#monitor(client, objects, request),
      ]);
    } finally {
      end();
      outer.removeEventListener("abort", end);
      await Promise.allSettled(running);
    }
  }

  async #monitor(client: KubeClient, objects: ClusterObjects, request: RequestOptions): Promise<void> {
    const { namespaces } = objects;
    for (let waitedMs = tickMs; ; waitedMs += tickMs) {
      await this.#runtime.clock.sleep(tickMs, request.signal);
      if (namespaces.length === 0 && objects.state?.list()[0] !== undefined) return;
      if (waitedMs % pollMs === 0 || this.isUndecided) await this.#pollLease(client, namespaces, request);
      if (waitedMs % searchMs !== 0) continue;
      const isPublishing = this.#isPublishing(objects);
      if (!isPublishing && (await this.#namespaces(client, request)).join() !== namespaces.join()) return;
      const before = this.reportedPermissions.join();
      await this.#readPermissionEvents(client, objects, request);
      if (!isPublishing || this.reportedPermissions.join() !== before) this.#onChange();
    }
  }

  async #namespaces(client: KubeClient, request: RequestOptions): Promise<readonly string[]> {
    const { namespace } = this.source;
    if (namespace !== undefined) return [namespace];
    this.#search = await findOperatorNamespaces(client, request).catch((error: unknown) => {
      // The state's informer gets the same error, and reports it.
      if (isServerError(error)) return { found: [] };
      throw error;
    });
    return this.#search.found;
  }

  async #pollLease(
    client: KubeClient,
    namespaces: readonly string[],
    request: RequestOptions,
  ): Promise<void> {
    const wasUndecided = this.lease.isUndecided;
    await this.lease.poll(
      client,
      namespaces.length === 1 ? namespaces[0]! : defaultOperatorNamespace,
      request,
    );
    const { liveness, isUndecided, isDenied } = this.lease;
    const failures = this.partialFailures.map(({ message }) => message);
    const polled = JSON.stringify([liveness?.alive, liveness?.holder, isDenied, failures]);
    if (polled !== this.#polled || wasUndecided !== isUndecided) this.#onChange();
    this.#polled = polled;
  }

  #livenessIn(objects: ClusterObjects | undefined): OperatorLiveness | undefined {
    const state = parseClusterState(objects?.state?.list()[0]);
    return typeof state !== "string" && state.renewsLease ? this.lease.liveness : undefined;
  }

  #isPublishing(objects: ClusterObjects): boolean {
    const hasState = typeof parseClusterState(objects.state?.list()[0]) !== "string";
    return hasState && this.#livenessIn(objects)?.alive !== false;
  }

  async #readPermissionEvents(
    client: KubeClient,
    objects: ClusterObjects,
    request: RequestOptions,
  ): Promise<void> {
    const fieldSelector = `reason=${missingPermissionsReason},regarding.name=${fleetStateName}`;
    const namespace = objects.namespaces.length === 1 ? objects.namespaces[0] : undefined;
    const list = await client
      .list(seriesEventType, { ...request, namespace, fieldSelector })
      .catch(() => undefined);
    this.#permissionEvent = list?.items.toSorted((a, b) => (eventTime(a) < eventTime(b) ? 1 : -1))[0];
  }

  #collections(
    client: KubeClient,
    namespaces: readonly string[],
  ): {
    readonly objects: ClusterObjects;
    readonly collections: readonly Pick<Collection<KubeObject>, "run" | "ready">[];
  } {
    const collections: Collection<KubeObject>[] = [];
    const watch = <T extends KubeObject>(
      type: ResourceType,
      selection: InformerSelection = {},
    ): Collection<T> => {
      const hasHosts = type !== configMapType && type !== zoneDelegationType;
      const onChange = (key?: string): void => {
        if (hasHosts && key !== undefined) this.#changedKeys.add(key);
        this.#onChange();
      };
      const isOptional = type !== gslbType && type !== dnsEndpointType;
      const collection = new Collection<T>(this.#runtime, {
        ...selection,
        client,
        type,
        isOptional,
        onChange,
      });
      collections.push(collection);
      return collection;
    };
    const [namespace] = namespaces;
    // Until an operator has started, all namespaces are watched for its state.
    const hasState = namespace === undefined ? this.#search.searched === undefined : namespaces.length === 1;
    const stateSelection = {
      fieldSelector: `metadata.name=${fleetStateName}`,
      ...omitUndefined({ namespace }),
    };
    const objects: ClusterObjects = {
      namespaces,
      gslbs: watch(gslbType),
      legacyGslbs: watch(legacyGslbType),
      endpoints: watch(dnsEndpointType),
      zoneDelegations: watch(zoneDelegationType),
      state: hasState ? watch(configMapType, stateSelection) : undefined,
    };
    return { objects, collections };
  }
}
