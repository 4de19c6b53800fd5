import {
  dropManagedFields,
  Informer,
  type InformerOptions,
  type KubeClient,
  type SourceInformer,
} from "@meridian/controller";
import {
  endpointSliceType,
  ingressType,
  serviceType,
  type EndpointSlice,
  type Ingress,
  type KubeObject,
  type ResourceType,
  type Service,
} from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { CacheBudget } from "./budget/cache-budget.ts";
import type { BackendState, ServiceRef } from "../decide/gslb-snapshot.ts";
import { memoizeOnList } from "../decide/memoize-on-list.ts";
import { canonicalName } from "../names/dns-name.ts";
import { backendState } from "../references/backend-state.ts";
import type { CacheState, ReferenceSource, Selection } from "../references/reference-source.ts";
import type { SliceSummary } from "../references/service-ports.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { legacyGslbs } from "../resources/legacy-gslb.ts";
import { kindName, type ObjectKind } from "../resources/object-kind.ts";
import { dnsEndpointType, gslbType, zoneDelegationType } from "../resources/resource-types.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { EffectiveGslbs } from "./effective-gslbs.ts";
import { routeEventBytesMax, trimService, trimEndpointSlice } from "./cache-transforms.ts";
import { GslbsWithGrace } from "./gslbs-with-grace.ts";
import { ExposureIndex } from "./exposure-index.ts";
import { LabelIndex } from "./label-index.ts";
import { OptionalInformers } from "./optional-informers.ts";
import type { OptionalInformer } from "./optional-informer.ts";
import { SliceIndex } from "./slice-index.ts";

export interface ClusterCacheOptions {
  readonly client: KubeClient;
  readonly tasks: TaskScope;
  /** Default: every object is cached. */
  readonly budget?: CacheBudget | undefined;
  /** `MERIDIAN_DELETION_GRACE_SECONDS` */
  readonly deletionGraceSeconds?: number | undefined;
}

/** The informer caches for everything that the operator reads from its cluster. */
export class ClusterCache implements ReferenceSource {
  /** The Gslbs in effect, from both API groups, and those in their deletion grace period. */
  readonly gslbs: GslbsWithGrace;
  readonly canonicalGslbs: Informer<Gslb>;
  readonly legacyGslbs: OptionalInformer<Gslb>;
  readonly zones: Informer<ZoneDelegation>;
  readonly endpoints: Informer<DnsEndpoint>;
  readonly ingresses: Informer<Ingress>;
  readonly services: Informer<Service>;
  readonly slices: Informer<EndpointSlice>;
  /** Informers for kinds that the cluster may not have. */
  readonly optional: OptionalInformers;
  readonly budget: CacheBudget | undefined;
  readonly #sliceIndex: SliceIndex;
  readonly #exposure: ExposureIndex;
  readonly #labels = new WeakMap<object, LabelIndex>();

  constructor(
    runtime: Pick<Runtime, "clock" | "random" | "log">,
    { client, tasks, budget, deletionGraceSeconds = 0 }: ClusterCacheOptions,
  ) {
    this.budget = budget;
    this.optional = new OptionalInformers(runtime, { client, tasks, budget });
    const informer = <T extends KubeObject>(
      type: ResourceType<T>,
      transform: (object: T) => T,
      tuning: Pick<InformerOptions<T>, "secondConnection" | "decodeAhead" | "omitSpecAboveBytes">,
    ): Informer<T> => {
      const options = { client, type, transform, ...tuning };
      return budget?.informer(options) ?? new Informer<T>(runtime, options);
    };
    this.canonicalGslbs = informer<Gslb>(gslbType, dropManagedFields, { decodeAhead: true });
    this.legacyGslbs = this.optional.of(legacyGslbs);
    this.gslbs = new GslbsWithGrace(runtime.clock, {
      existing: new EffectiveGslbs({ canonical: this.canonicalGslbs, legacy: this.legacyGslbs }),
      hasEndpoint: (key) => this.endpoints.lister.has(key),
      defaultSeconds: deletionGraceSeconds,
      signal: tasks.signal,
    });
    budget?.countDeleted(this.gslbs);
    tasks.signal.addEventListener("abort", () => budget?.stop());
    this.zones = new Informer<ZoneDelegation>(runtime, { client, type: zoneDelegationType });
    this.endpoints = informer<DnsEndpoint>(dnsEndpointType, dropManagedFields, { decodeAhead: true });
    this.ingresses = informer<Ingress>(ingressType, dropManagedFields, {
      omitSpecAboveBytes: routeEventBytesMax,
    });
    this.services = informer(serviceType, trimService, { decodeAhead: true });
    // A failover starts with one of these events, which must not wait for the status of a large Gslb to arrive.
    this.slices = informer(endpointSliceType, trimEndpointSlice, { secondConnection: true });
    this.#exposure = new ExposureIndex(this.services);
    for (const each of this.#referenced) this.#labels.set(each, new LabelIndex(each));
    this.#sliceIndex = new SliceIndex(this.slices, budget);
  }

  get all(): readonly SourceInformer[] {
    return [...this.#required, ...this.optional.all];
  }

  get #required(): readonly Informer[] {
    return [this.canonicalGslbs, this.zones, this.endpoints, this.ingresses, this.services, this.slices];
  }

  get #referenced(): readonly Informer[] {
    return [this.ingresses, this.services];
  }

  /** The names of the operator's own CRDs that have been deleted. Empty if RBAC forbids listing CRDs. */
  get missingCrds(): readonly string[] {
    const names = [this.endpoints, this.canonicalGslbs, this.zones].map(({ type }) => kindName(type));
    return names.filter((name) => this.optional.lacksCrd(name));
  }

  /** Starts the informers, and resolves when all but the optional ones have synced. */
  async start(tasks: TaskScope): Promise<void> {
    this.optional.start();
    for (const informer of this.#required)
      tasks.start(`informer for ${informer.type.plural}`, (signal) => informer.run(signal));
    await Promise.all(this.#required.map((informer) => informer.synced));
  }

  backend({ namespace, name, ports }: ServiceRef): BackendState {
    const key = `${namespace}/${name}`;
    const slices = this.sliceSummaries(key);
    const omitted = this.omittedService(key);
    const backend = memoizeOnList(slices, ["backend", omitted ?? this.services.versionOf(key), ports], () =>
      backendState(omitted ?? this.services.lister.get(key), slices, ports),
    );
    const isIgnored = backend.state === "notFound" && this.omission(this.services.type, key) !== undefined;
    return isIgnored ? { ...backend, isIgnored } : backend;
  }

  omittedService(key: string): Service | undefined {
    return this.budget?.omittedService(key);
  }

  slicesOf(serviceKey: string): readonly EndpointSlice[] {
    return this.#sliceIndex.slicesOf(serviceKey);
  }

  sliceSummaries(serviceKey: string): readonly SliceSummary[] {
    return this.#sliceIndex.summariesOf(serviceKey);
  }

  exposedServices(indexKey: string): readonly string[] {
    return this.#exposure.keysOf(indexKey);
  }

  /** @param zone in canonical form */
  zoneDelegation(zone: string): ZoneDelegation | undefined {
    return this.zones.lister.list().find(({ spec }) => canonicalName(spec?.loadBalancedZone ?? "") === zone);
  }

  state(kind: ObjectKind): CacheState {
    return this.#core(kind) === undefined ? this.optional.of(kind).state : { is: "complete" };
  }

  get<T extends KubeObject>(kind: ObjectKind<T>, key: string): T | undefined {
    return (this.#core(kind)?.lister ?? this.optional.of(kind)).get(key);
  }

  decodeInSteps(kind: ObjectKind, key: string): Iterable<void> {
    return (this.#core(kind) ?? this.optional.of(kind).informer)?.decodeInSteps(key) ?? [];
  }

  matching({ kind, selector, namespace }: Selection): readonly string[] {
    const informer = this.#core(kind) ?? this.optional.of(kind).informer;
    if (informer === undefined) return [];
    // An optional informer may start while answers are served, so its objects are decoded only if a selector needs that.
    if (!this.#labels.has(informer)) this.#labels.set(informer, new LabelIndex(informer));
    return this.#labels.get(informer)!.matching(selector, namespace);
  }

  omission(kind: Pick<ObjectKind, "group" | "plural">, key: string): string | undefined {
    return this.budget?.omission(kind, key);
  }

  omittedMatch(selection: Selection): string | undefined {
    return this.budget?.omittedMatch(selection);
  }

  /** The informer for a referenced kind that is always watched. */
  #core<T extends KubeObject>(kind: ObjectKind<T>): Informer<T> | undefined {
    return this.#referenced.find(({ type }) => kindName(type) === kindName(kind)) as Informer<T> | undefined;
  }
}
