import { EventEmitter } from "node:events";
import { Controller, type Lister } from "@meridian/controller";
import { objectKey } from "@meridian/kube";
import { silentTracer, tracedNow, type Runtime, type Span, type Tracer } from "@meridian/runtime";
import { canonicalName, zoneOf } from "../decide/dns-name.ts";
import type { GeoAvailability } from "../decide/geo-availability.ts";
import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import type { ExposedOutcome, GslbSnapshot, RecordRefusal } from "../decide/gslb-snapshot.ts";
import { storedHosts, type StoredHost } from "../decide/host-records.ts";
import { balancedHostProblem } from "../decide/local-targets-name.ts";
import { planGslb, type GslbPlan } from "../decide/plan-gslb.ts";
import type { PeerViews } from "../peers/peer-views.ts";
import type { Peers } from "../peers/peers.ts";
import type { AddressCache } from "../references/addresses/address-cache.ts";
import { exposedAddresses, type LookedUp } from "../references/addresses/exposed-addresses.ts";
import { hostAddresses } from "../references/addresses/host-addresses.ts";
import type { ReferenceSource } from "../references/reference-source.ts";
import { resolveReference, type ResolvedReference } from "../references/resolve-reference.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbServer } from "../resources/gslb.ts";
import { gslbRecordSource, type IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import { TrackedHosts } from "./tracked-hosts.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import {
  EmbeddedIngressController,
  type EmbeddedIngressOptions,
} from "../ingresses/embedded-ingress-controller.ts";
import { desiredEndpoint, endpointProblem } from "../status/endpoint-object.ts";
import type { GslbObserver } from "../observability/gslb-observer.ts";
import { GslbWriter, type GslbWriterOptions } from "../status/gslb-writer.ts";
import { HostClaims } from "./host-claims.ts";
import { ReferenceIndex } from "./reference-index.ts";

/** What a Gslb is decided from, and what is written with. */
export interface GslbControllerOptions extends Omit<GslbWriterOptions, "onRefusal" | "onFailure"> {
  readonly cache: EmbeddedIngressOptions["cache"] &
    ReferenceSource &
    Pick<ClusterCache, "backend"> & {
      readonly gslbs: { readonly lister: Pick<Lister<Gslb>, "keys" | "list"> };
    };
  readonly peers: Pick<Peers, "addHost" | "removeHost">;
  readonly views: Pick<PeerViews, "of">;
  readonly addresses: Pick<AddressCache, "reading" | "forget">;
  readonly observer?: GslbObserver;
  /** Where passes are traced to. Default: nowhere. */
  readonly tracer?: Tracer | undefined;
  readonly geoTag: string;
  readonly geoTags: () => readonly string[];
  /** Whether clusters that are not among `geoTags` may join. */
  readonly isFleetOpen?: boolean;
  /** `CLUSTER_EXPOSED_IPS` */
  readonly exposedOverride: readonly string[];
  /** `MERIDIAN_ADDRESS_GRACE_SECONDS` */
  readonly addressGraceSeconds: number;
  /** The load-balanced zones that there are now. */
  readonly zones: () => readonly string[];
  /** The records of a Gslb that the DNS server does not serve. */
  readonly recordRefusals?: (key: string) => readonly RecordRefusal[];
  /** What the DNS server knows of places. */
  readonly geo?: () => GeoAvailability | undefined;
}

/** What was last decided for a Gslb. */
export interface LatestPlan {
  readonly plan: GslbPlan;
  readonly exposed: ExposedOutcome;
  /** Wall-clock milliseconds. */
  readonly at: number;
}

/** A Gslb with what its reference leads to. */
interface ResolvedGslb {
  readonly gslb: Gslb;
  readonly resolved: ResolvedReference;
}

/** After passes over so many hosts their records are answered, as one step of each zone, and sockets get their turn. */
const hostsPerTurn = 100;
/**
 * Or after so long, where CPU is short. A question to a peer takes several turns at both ends; were it late for that, the peer would
 * count as silent, which is more work of the same kind.
 */
const turnMsMax = 20;
/** Gslbs that are planned in one pass. Those that win or lose a host come first; any number may just claim it. */
const togetherMax = 4;
/**
 * A plan's cost grows with the Gslb's hosts, and so does the number of changes that ask for one: answers of peers come host
 * by host. So one of 2,000 hosts is planned about once a second, and leaves the time between to everybody else. The
 * first hosts count nothing, so that the usual Gslb follows every change at once.
 */
const restMsPerHost = 0.5;
const restFreeHosts = 20;

interface GslbControllerEvents {
  /** A Gslb's planned records may have changed. */
  records: [key: string];
}

/**
 * Decides what each Gslb is answered with, by `planGslb`. It reads copies only and waits for nothing: whatever must be asked over
 * the network is asked elsewhere and read here as it stands, and what it decides is written behind it, by a `GslbWriter`.
 */
export class GslbController extends EventEmitter<GslbControllerEvents> {
  readonly claims: HostClaims = new HostClaims();
  readonly index: ReferenceIndex = new ReferenceIndex();
  readonly controller: Controller;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: GslbControllerOptions;
  readonly #tracer: Tracer;
  readonly #writer: GslbWriter;
  readonly #ingresses: EmbeddedIngressController;
  readonly #asked: TrackedHosts;
  readonly #plans = new Map<string, LatestPlan & { readonly gslb: Gslb }>();
  /** Gslbs that were planned in this turn, and are not answered so yet. */
  readonly #turn = new Set<string>();
  #hostsInTurn = 0;
  #turnEndsAtMs = 0;
  /** The Gslb whose peers are being asked, and that is planned right after. */
  #asking: string | undefined;
  /** Until when each Gslb rests, by the clock that only rises. */
  readonly #rests = new Map<string, number>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: GslbControllerOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#tracer = options.tracer ?? silentTracer;
    const writing = {
      ...options,
      onRefusal: (key: string) => this.controller.enqueue(key),
      onFailure: (key: string) => {
        if (options.cache.gslbs.lister.get(key) !== undefined) options.observer?.onFailure(key);
      },
    };
    this.#writer = new GslbWriter(runtime, writing, () => this.controller.counts.queued > 0);
    this.#ingresses = new EmbeddedIngressController(runtime, writing);
    this.#asked = new TrackedHosts(options.peers, this.claims);
    this.controller = new Controller(runtime, {
      name: "gslb",
      retryMsMax: 30_000,
      ...(options.meter === undefined ? {} : { meter: options.meter }),
      reconcile: (key) => this.#reconcile(key),
    });
  }

  /** Decides and writes until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([this, this.#writer, this.#ingresses].map(({ controller }) => controller.run(signal)));
  }

  /** What was last decided for each Gslb that there is. */
  get plans(): ReadonlyMap<string, LatestPlan> {
    return this.#plans;
  }

  /** Enqueues every Gslb, without decoding any. */
  enqueueAll(): void {
    for (const key of this.#options.cache.gslbs.lister.keys()) this.controller.enqueue(key);
  }

  enqueueWhere(matches: (gslb: Gslb) => boolean): void {
    for (const gslb of this.#options.cache.gslbs.lister.list())
      if (matches(gslb)) this.controller.enqueue(objectKey(gslb.metadata));
  }

  /** Asks for a reconcile of the Gslb that holds a host, and tells which that is. */
  enqueueHost(host: string): string | undefined {
    const key = this.claims.holder(host);
    if (key !== undefined && key !== this.#asking) this.controller.enqueue(key);
    return key;
  }

  /** Resolves when what was decided is written, as far as the API server takes it. For a stop. */
  drain(): Promise<void> {
    return this.#writer.drain();
  }

  /** How much was written, and whether anything waits to be: deciding waits for nothing, so only writing can be stuck. */
  get progress(): { readonly ended: number; readonly isDue: boolean } {
    const { succeeded, failed, running, queued } = this.#writer.controller.counts;
    return { ended: succeeded + failed, isDue: running + queued > 0 };
  }

  /** Whether a Gslb waits for its first pass. */
  isUnseen(key: string): boolean {
    return !this.#rests.has(key) && this.controller.counts.queued > 0 && this.#balanced(key) !== undefined;
  }

  latest(key: string): LatestPlan | undefined {
    return this.#plans.get(key);
  }

  /** What is to be answered for a Gslb; `undefined` where nothing is planned, so that what is stored counts. */
  read(key: string): IndexedEndpoint | undefined {
    const latest = this.#plans.get(key);
    if (latest === undefined) return undefined;
    const { gslb, plan } = latest;
    const stored = this.#options.cache.endpoints.lister.get(key);
    if (plan.records === undefined) return undefined;
    return {
      source: gslbRecordSource(gslb, plan.records),
      object: stored ?? desiredEndpoint(gslb, plan.records),
    };
  }

  /**
   * Takes note of what a Gslb claims, has its peers asked and everything followed that its reconcile will read. At a start it
   * runs over all Gslbs before the first is reconciled, so that who holds a host does not depend on the order.
   */
  register(gslb: Gslb): void {
    const resolved = resolveReference(gslb, this.#options.cache);
    for (const rival of this.#claim({ gslb, resolved })) this.controller.enqueue(rival);
    this.#askPeers({ gslb, resolved });
    const { reachedAt } = resolved;
    const override = this.#options.exposedOverride;
    const lookUp = (): LookedUp => ({ state: "pending" });
    exposedAddresses(gslb, { reachedAt, override, lookUp, isBalanced: () => false });
  }

  async #reconcile(key: string): Promise<void> {
    const { clock } = this.#runtime;
    if (this.#hostsInTurn === 0) this.#turnEndsAtMs = clock.monotonicMs() + turnMsMax;
    const restMs = this.#restMs(key);
    try {
      if (restMs > 0 && this.#balanced(key) !== undefined) this.controller.enqueueAfter(key, restMs);
      else this.#decide(key);
    } catch (error) {
      this.#options.observer?.onFailure(key);
      throw error;
    } finally {
      this.#hostsInTurn += Math.max(1, this.#plans.get(key)?.plan.hosts.length ?? 0);
      const isLong = this.#hostsInTurn >= hostsPerTurn || clock.monotonicMs() >= this.#turnEndsAtMs;
      if (isLong || this.controller.counts.queued === 0) this.#endTurn();
      if (isLong) await clock.sleep(0);
    }
  }

  /** One that is being deleted is over once its DNSEndpoint is collected, however long finalizers keep it: its hosts are free. */
  #balanced(key: string): Gslb | undefined {
    const gslb = this.#writer.get(key);
    const isDeleted = gslb?.metadata.deletionTimestamp !== undefined;
    return isDeleted && this.#options.cache.endpoints.lister.get(key) === undefined ? undefined : gslb;
  }

  #restMs(key: string): number {
    return (this.#rests.get(key) ?? 0) - this.#runtime.clock.monotonicMs();
  }

  #endTurn(): void {
    for (const key of this.#turn) this.emit("records", key);
    this.#turn.clear();
    this.#hostsInTurn = 0;
  }

  /** Plans a Gslb together with all that win or lose a host by it, so that the host changes hands in one step of its zone. */
  #decide(first: string): void {
    const keys = new Set([first]);
    const present: ResolvedGslb[] = [];
    for (const key of keys) {
      const gslb = this.#balanced(key);
      const found = gslb && { gslb, resolved: resolveReference(gslb, this.#options.cache) };
      for (const rival of found === undefined ? this.#forget(key) : this.#claim(found)) {
        if (keys.size < togetherMax && this.#restMs(rival) <= 0) keys.add(rival);
        else this.controller.enqueue(rival);
      }
      if (found !== undefined) present.push(found);
      this.#turn.add(key);
    }
    for (const each of present) {
      const span = this.#tracer.start("Reconcile", { "k8gb.gslb": objectKey(each.gslb.metadata) });
      tracedNow(span, () => this.#plan(each, span));
    }
  }

  /** Takes note of what a Gslb claims and depends on. @returns the other Gslbs that have won or lost a host by it */
  #claim({ gslb, resolved }: ResolvedGslb): ReadonlySet<string> {
    this.#depend(gslb, resolved);
    return this.claims.set(objectKey(gslb.metadata), {
      since: gslb.metadata.creationTimestamp ?? "",
      isCanary: resolved.outcome.kind === "resolved" && resolved.outcome.isCanary === true,
      hosts: hostsOf(serversOf(gslb, resolved)),
      held: hostsOf((gslb.status ?? this.#lastPlan(gslb)?.status)?.servers ?? []),
    });
  }

  #plan({ gslb, resolved }: ResolvedGslb, span: Span): void {
    const key = objectKey(gslb.metadata);
    this.#asking = key;
    this.#askPeers({ gslb, resolved });
    this.#asking = undefined;
    this.#rest(gslb, resolved);
    if (resolved.target.by === "embedded") this.#ingresses.controller.enqueue(key);
    const reference = this.#ingresses.refusal(key) ?? resolved.outcome;
    // Whoever waits for a copy is woken when it is complete.
    if (reference.kind === "pending") return;
    const snapshot = this.#snapshot(gslb, resolved, reference);
    const plan = tracedNow(span.child("gslbDNSEndpoint"), () => planGslb(snapshot));
    const before = this.#plans.get(key)?.plan;
    this.#plans.set(key, { gslb, plan, exposed: snapshot.exposed, at: snapshot.now });
    this.#options.observer?.onReconciled(key, before, plan);
    this.#writer.write({ gslb, plan, span }, before);
    if (plan.afterMs !== undefined) this.controller.enqueueAfter(key, plan.afterMs);
  }

  #lastPlan({ metadata }: Gslb): GslbPlan | undefined {
    const latest = this.#plans.get(objectKey(metadata));
    return latest?.gslb.metadata.uid === metadata.uid ? latest?.plan : undefined;
  }

  /** A Gslb's records until now: what is stored may be behind them. */
  #recordsOf(gslb: Gslb): readonly DnsEndpointRecord[] | undefined {
    const key = objectKey(gslb.metadata);
    const planned = this.#lastPlan(gslb)?.records;
    if (planned !== undefined && planned.length > 0) return planned;
    const stored = this.#options.cache.endpoints.lister.get(key);
    return stored && (planned ?? stored.spec?.endpoints ?? []);
  }

  /** Everything that is known of a Gslb now. */
  #snapshot(gslb: Gslb, resolved: ResolvedReference, reference: GslbSnapshot["reference"]): GslbSnapshot {
    const key = objectKey(gslb.metadata);
    const problem = endpointProblem(this.#options.cache.endpoints.lister.get(key), gslb);
    const geo = this.#options.geo?.();
    return {
      gslb,
      geoTag: this.#options.geoTag,
      geoTags: this.#options.geoTags(),
      isFleetOpen: this.#options.isFleetOpen ?? false,
      reference,
      exposed: this.#exposed(gslb, resolved),
      zones: this.#options.zones(),
      otherHolder: (host) => (this.claims.holder(host) === key ? undefined : this.claims.holder(host)),
      backend: (service) => this.#options.cache.backend(service),
      views: (host) => this.#options.views.of(host),
      stored: this.#recordsOf(gslb),
      ...(problem === undefined
        ? {}
        : { endpointProblem: { reason: "DNSEndpointNotOwned", message: problem } }),
      endpointRefusal: this.#writer.refusal(key),
      recordRefusals: this.#options.recordRefusals?.(key),
      ...(geo === undefined ? {} : { geo }),
      now: this.#runtime.clock.now(),
    };
  }

  /** From now on the Gslb is woken by changes of what was read for it. */
  #depend(gslb: Gslb, resolved: ResolvedReference): void {
    const services = serversOf(gslb, resolved).flatMap((server) => server.services ?? []);
    this.index.set(objectKey(gslb.metadata), resolved.reads, services);
  }

  #exposed(gslb: Gslb, resolved: ResolvedReference): ExposedOutcome {
    const key = objectKey(gslb.metadata);
    const { size } = resolved.reads;
    let stored: ((host: string) => StoredHost) | undefined;
    const exposed = this.#options.addresses.reading(key, (lookUp) =>
      hostAddresses(gslb, resolved, {
        override: this.#options.exposedOverride,
        lookUp,
        isBalanced: (hostname) => this.claims.holder(hostname) !== undefined,
        before: this.#plans.get(key)?.exposed,
        published: (host) => (stored ??= storedHosts(this.#recordsOf(gslb) ?? []))(host).published,
        graceMs: this.#options.addressGraceSeconds * 1000,
        clock: this.#runtime.clock,
      }),
    );
    if (resolved.reads.size > size) this.#depend(gslb, resolved);
    return exposed;
  }

  /** From now on, so that one that fails on the way rests too. */
  #rest(gslb: Gslb, resolved: ResolvedReference): void {
    const restMs = Math.max(0, serversOf(gslb, resolved).length - restFreeHosts) * restMsPerHost;
    this.#rests.set(objectKey(gslb.metadata), this.#runtime.clock.monotonicMs() + restMs);
  }

  /**
   * Has peers asked for the hosts that the Gslb holds in a zone, and no longer for those that it does not. One that it neither
   * can balance nor ever did is answered from what peers say, as if it named it not.
   */
  #askPeers({ gslb, resolved }: ResolvedGslb): void {
    const key = objectKey(gslb.metadata);
    const { policy } = parseGslbPolicy(gslb);
    const zones = this.#options.zones();
    const stored = policy === undefined ? storedHosts(this.#recordsOf(gslb) ?? []) : undefined;
    const held = hostsOf(serversOf(gslb, resolved)).filter((host) => {
      const zone = zoneOf(host, zones);
      const isHeld = this.claims.holder(host) === key && zone !== undefined;
      const isBalanced = stored === undefined || stored(host).answers.length > 0;
      return isHeld && isBalanced && balancedHostProblem(host, zone) === undefined;
    });
    this.#asked.set(key, new Set(held.map(canonicalName)), policy?.splitBrainThresholdSeconds ?? 0);
  }

  /** @returns the Gslbs that have won a host by it */
  #forget(key: string): ReadonlySet<string> {
    this.#options.observer?.onDeleted(key);
    const heirs = this.claims.remove(key);
    this.#asked.remove(key);
    this.index.remove(key);
    this.#options.addresses.forget(key);
    this.#plans.delete(key);
    this.#rests.delete(key);
    this.#writer.forget(key);
    return heirs;
  }
}

function hostsOf(servers: readonly GslbServer[]): readonly string[] {
  return servers.flatMap(({ host }) => (host === undefined || host === "" ? [] : [host]));
}

/** After a failed lookup those that were last known. */
function serversOf({ status }: Gslb, { outcome }: ResolvedReference): readonly GslbServer[] {
  return outcome.kind === "resolved" ? outcome.servers : (status?.servers ?? []);
}
