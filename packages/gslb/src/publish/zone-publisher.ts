import { EventEmitter } from "node:events";
import type { EventRecorder } from "@meridian/controller";
import { Zone, type Authority, type DnsClient, type RecordProblem, type RecordSet } from "@meridian/dns";
import { deepEqual } from "@meridian/kube";
import { messageOf, type Runtime } from "@meridian/runtime";
import type { ExplainedChallenge } from "../decide/acme-challenge.ts";
import type { AnswerModes } from "../decide/answer-modes.ts";
import { ttlSecondsMax } from "../decide/gslb-policy.ts";
import type { SignedZones } from "../keys/signed-zones.ts";
import { canonicalName, isInZone, nameLengthMax, zoneOf } from "../names/dns-name.ts";
import { nameServerName, type ZonePair } from "../names/zone-names.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import {
  balancedHostProblem,
  hostOfLocalTargetsName,
  isLocalTargetsName,
  reservedNames,
} from "../protocol/local-targets-name.ts";
import { metadataName, publishedName, publishedNamespace } from "../protocol/published-host.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { shortenMiddle } from "../text/short-text.ts";
import type { ChallengeSource } from "./challenge-source.ts";
import { ChangeScheduler, type ChangeSchedulerOptions } from "./change-scheduler.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import type { OwnerKind } from "./content-digest.ts";
import { LiveZone } from "./live-zone.ts";
import { LocalView } from "./local-view.ts";
import type { Claim, RecordSource } from "./record-claims.ts";
import { RecordIndex, type DeclaredPolicy, type EndpointProblem } from "./record-index.ts";
import type { RecordProblems } from "./record-problems.ts";
import { RefusalEvents } from "./refusal-events.ts";
import { reservedSubtree } from "./reserved-names.ts";
import type { SerialStore } from "./serial-store.ts";
import { viewRecords } from "./view-records.ts";
import type { BuildOptions } from "./zone-builds.ts";
import { ZoneCompactions } from "./zone-compactions.ts";

export interface ZonePublisherOptions extends Pick<ChangeSchedulerOptions, "memory"> {
  readonly authority: Authority;
  readonly dnsClient: Pick<DnsClient, "notify">;
  readonly store: SerialStore;
  readonly peers: Peers;
  readonly events: Pick<EventRecorder, "record">;
  readonly tasks: TaskScope;
  readonly geoTag: string;
  readonly geoTags: readonly string[];
  readonly nameServerPrefix: string;
  readonly nameServerTtlSeconds: number;
  readonly notify: boolean;
  readonly answerModes?: AnswerModes | undefined;
  /** Notified when zones are added or removed. */
  readonly signed?: Pick<SignedZones, "addZone" | "removeZone"> | undefined;
  readonly problems: RecordProblems;
  /** Without it, ACME challenges are served like any other record. */
  readonly challenges?: ChallengeSource | undefined;
  /** Returns an object's records, or `undefined` if it was deleted or is meant for another DNS server. */
  readonly read: (key: string) => IndexedEndpoint | undefined;
}

interface PublishedZone {
  readonly zone: Zone;
  readonly view: LocalView;
  readonly live: LiveZone;
  /** The policy of each host that this cluster declares. */
  readonly policies: Map<string, DeclaredPolicy>;
}

type PreparedOwners = ReturnType<Zone["prepare"]>["contents"];

interface NameChange {
  readonly contents: PreparedOwners;
  readonly declared?: DeclaredPolicy | undefined;
}

type ZoneChanges = Map<PublishedZone, Map<string, NameChange>>;

/** This many names are built again in one step, so that frequent failovers cannot starve a sliced build. */
const staleNamesMax = 20;

export interface ServedZone extends ZonePair {
  readonly negativeTtlSeconds: number;
}

interface ZonePublisherEvents {
  /** The DNS server now answers with this object's current records. */
  served: [key: string];
  /** An object's records are in the index. The zones get them now, or after the next slices. */
  indexed: [source: RecordSource];
}

/**
 * Updates the DNS server's zones from planned or stored DNSEndpoints. Only changed names are rebuilt, and a burst of
 * small changes increments the serial once. Zones return SERVFAIL until `open` is called.
 */
export class ZonePublisher extends EventEmitter<ZonePublisherEvents> {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: ZonePublisherOptions;
  readonly #index: RecordIndex;
  readonly #zones = new Map<string, PublishedZone>();
  readonly #changes: ChangeScheduler;
  readonly #refusals: RefusalEvents;
  readonly #compactions: ZoneCompactions;
  #isOpen = false;
  #isWithheld = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: ZonePublisherOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#index = new RecordIndex(options.answerModes);
    const { tasks, challenges, read, events } = options;
    this.#compactions = new ZoneCompactions(runtime.clock, tasks);
    this.#refusals = new RefusalEvents({ events, log: runtime.log, read, index: this.#index });
    this.#changes = new ChangeScheduler(runtime, {
      tasks,
      challenges,
      read,
      memory: options.memory,
      index: this.#index,
      build: (names, buildOptions) => this.#build(names, buildOptions),
      onIndexed: (source) => {
        this.#refusals.onChanged(source.key);
        this.emit("indexed", source);
      },
      onServed: (key) => this.emit("served", key),
      onDeleted: (key) => this.#refusals.onDeleted(key),
    });
  }

  /** Adds a zone, or updates its settings. */
  setZone(pair: ServedZone): void {
    const origin = canonicalName(pair.loadBalancedZone);
    const negativeTtlSeconds = Math.min(Math.max(0, pair.negativeTtlSeconds), ttlSecondsMax);
    const present = this.#zones.get(origin);
    if (present !== undefined) {
      present.zone.setSoa({ minimum: negativeTtlSeconds, ttl: negativeTtlSeconds });
      return;
    }
    const published = this.#newZone(origin, { ...pair, negativeTtlSeconds });
    this.#changes.finishSlices();
    const names = this.#namesIn(origin);
    const enclosing = this.#zones.get(zoneOf(origin, this.#zones.keys()) ?? "");
    if (enclosing !== undefined) {
      const removals = names.map(
        (name) => [name, { contents: this.#prepare(enclosing.zone, name, []) }] as const,
      );
      finish(this.#apply(new Map([[enclosing, new Map(removals)]])));
    }
    this.#zones.set(origin, published);
    finish(this.#build(names));
    // Keep serving the previous operator's zone until this one is ready.
    if (this.#isOpen || this.#options.authority.zone(origin)?.ready !== true)
      this.#options.authority.setZone(published.zone);
    this.#options.signed?.addZone(published.zone);
    if (this.#isOpen) this.#openZone(published);
  }

  setNameServers(loadBalancedZone: string, names: readonly string[]): void {
    this.#zones.get(canonicalName(loadBalancedZone))?.zone.setNameServers(names);
  }

  removeZone(loadBalancedZone: string): void {
    const origin = canonicalName(loadBalancedZone);
    const published = this.#zones.get(origin);
    if (published === undefined) return;
    this.#changes.finishSlices();
    this.#zones.delete(origin);
    published.view.close();
    published.live.close(this.#options.authority);
    this.#options.signed?.removeZone(origin);
    this.#options.authority.removeZone(origin);
    // Its names move to the enclosing zone, if there is one.
    finish(this.#build(this.#namesIn(origin)));
  }

  /** See `ChangeScheduler.touch`. */
  touch(key: string): void {
    this.#changes.touch(key);
  }

  /** See `ChangeScheduler.enqueue`. */
  enqueue(key: string): void {
    this.#changes.enqueue(key);
  }

  /** See `ChangeScheduler.scheduleFlush`. */
  scheduleFlush(): void {
    this.#changes.scheduleFlush();
  }

  /** See `ChangeScheduler.flush`. */
  flush(): void {
    this.#changes.flush();
  }

  /** Starts answering. Call it once all stored records are loaded and local targets known to be down are removed. */
  open(): void {
    this.#isOpen = true;
    this.#changes.open();
    for (const published of this.#zones.values()) this.#openZone(published);
    this.#options.challenges?.startReporting();
  }

  /** Stops or resumes serving the local views to peers. They are withheld while the watchdog has expired. */
  withhold(isWithheld: boolean): void {
    this.#isWithheld = isWithheld;
    for (const { view } of this.#zones.values()) view.withhold(isWithheld);
  }

  /**
   * Replaces the TXT records at a metadata name in a zone's view. Empty data removes the name.
   *
   * @returns false if the zone has not been added, so that nothing was set
   */
  setMetadata(zone: string, label: string, data: readonly string[]): boolean {
    return this.#setInView(zone, { label, kind: "metadata" }, data);
  }

  /** Like `setMetadata`, for records about peers. Replicas do not compare them: see `viewDigests`. */
  setObservation(zone: string, label: string, data: readonly string[]): boolean {
    return this.#setInView(zone, { label, kind: "observation" }, data);
  }

  #setInView(
    zone: string,
    { label, kind }: { label: string; kind: OwnerKind },
    data: readonly string[],
  ): boolean {
    const view = this.#zones.get(canonicalName(zone))?.view;
    if (view === undefined) return false;
    const name = metadataName(label, zone);
    if (name.length > nameLengthMax) return true;
    view.set(name, data.length === 0 ? [] : [{ name, type: "TXT", ttl: 0, data }], kind);
    if (this.#isOpen) view.touch();
    return true;
  }

  /** Like `setMetadata`, for a record of the `LiveZone`. */
  setLive(zone: string, label: string, data: readonly string[]): boolean {
    const live = this.#zones.get(canonicalName(zone))?.live;
    live?.set(label, data);
    return live !== undefined;
  }

  /** See `LocalView.digests`. */
  viewDigests(zone: string): LocalView["digests"] {
    return this.#zones.get(canonicalName(zone))?.view.digests ?? { view: "", hosts: "" };
  }

  notifyPeer({ zone, notifyServers: servers, sharedKey: key }: PeerSession): void {
    if (this.#options.notify) this.#zones.get(zone)?.view.notifyPeer({ servers, key });
  }

  get challenges(): readonly ExplainedChallenge[] {
    return this.#options.challenges?.explained ?? [];
  }

  /** See `RecordProblems.counts`. */
  get refusedNames(): RecordProblems["counts"] {
    return this.#options.problems.counts;
  }

  /** The records of an object that fit the memory budget. */
  claimsOf(key: string): readonly Claim[] {
    return this.#index.claimsOf(key);
  }

  /** See `RecordIndex.claimsAt`. */
  claimsAt(name: string): readonly Claim[] {
    return this.#index.claimsAt(name);
  }

  zoneOf(host: string): Zone | undefined {
    const origin = zoneOf(host, this.#zones.keys());
    return origin === undefined ? undefined : this.#zones.get(origin)?.zone;
  }

  #namesIn(origin: string): readonly string[] {
    const names = new Set([...this.#index.names(), ...(this.#options.challenges?.names() ?? [])]);
    return [...names].filter((name) => isInZone(name, origin));
  }

  #newZone(origin: string, pair: ServedZone): PublishedZone {
    const { geoTag, geoTags, nameServerPrefix, nameServerTtlSeconds, authority, dnsClient, store, tasks } =
      this.#options;
    const mname = nameServerName(pair, geoTag, nameServerPrefix);
    const { negativeTtlSeconds } = pair;
    const zone = new Zone({
      origin,
      reservedNames,
      // Starting from the current time keeps the serial increasing across restarts, given less than one change per
      // second.
      soa: {
        mname,
        rname: `hostmaster.${origin}`,
        serial: Math.floor(this.#runtime.clock.now() / 1000) >>> 0,
        refresh: 7200,
        retry: 1800,
        expire: 86_400,
        minimum: negativeTtlSeconds,
        ttl: negativeTtlSeconds,
      },
      // List every configured cluster, even one that cannot be resolved right now. Resolvers prefer the child's NS set
      // to the parent's, so a smaller set would take a healthy cluster out of use.
      nameServers: geoTags.map((tag) => nameServerName(pair, tag, nameServerPrefix)),
      nameServerTtl: nameServerTtlSeconds,
      ready: false,
    });
    const view = new LocalView(this.#runtime, {
      zone: origin,
      mname,
      negativeTtlSeconds,
      nameServerTtlSeconds,
      authority,
      dnsClient,
      store,
      tasks,
      compactions: this.#compactions,
      peers: () =>
        this.#options.notify
          ? this.#options.peers
              .sessions(origin)
              .map(({ notifyServers, sharedKey }) => ({ servers: notifyServers, key: sharedKey }))
          : [],
    });
    view.withhold(this.#isWithheld);
    return { zone, view, live: new LiveZone(origin, mname), policies: new Map() };
  }

  #openZone(published: PublishedZone): void {
    published.live.open(this.#options.authority);
    published.zone.setReady();
    if (this.#options.authority.zone(published.zone.origin) !== published.zone)
      this.#options.authority.setZone(published.zone);
    published.view.touch();
  }

  /** Takes a step per name, then one or two that update the zones, and then one per host for the local views. */
  *#build(names: Iterable<string>, options: BuildOptions = {}): Steps {
    const { sliced } = options;
    // The budget gives the memory of removed records to other objects, so it is released before a large change.
    if (sliced !== undefined) yield* this.#compactions.remaining();
    const changes: ZoneChanges = new Map();
    for (const name of names) {
      yield;
      this.#buildName(name, changes, options);
    }
    yield* this.#apply(changes, options);
    for (const { zone } of changes.keys()) this.#compactions.start(zone);
  }

  /** An internal error affects only this name, because the others may be failovers. */
  #buildName(name: string, changes: ZoneChanges, options: BuildOptions): void {
    options.sliced?.stale.delete(name);
    try {
      this.#addChange(name, changes, options);
    } catch (error) {
      const message = `${name} keeps its previous records because of an internal error: ${messageOf(error)}; report this as a bug`;
      this.#report(
        name,
        this.#index.claimsAt(name).map(({ key }) => ({ key, message })),
      );
      this.#runtime.log.error("failed to build the records of a name", { name, error });
      this.#changes.retryName(name);
    }
  }

  #addChange(name: string, changes: ZoneChanges, { claimsAt }: BuildOptions): void {
    this.#options.challenges?.publish(name);
    const origin = zoneOf(name, this.#zones.keys());
    const published = this.#zones.get(origin ?? "");
    if (origin === undefined || published === undefined) return this.#report(name, []);
    const reserved = reservedSubtree(name, origin);
    if (reserved !== undefined) {
      const refusal = `${name} cannot be served: names in ${reserved} are reserved for the peer protocol; use another name`;
      return this.#report(name, this.#index.resolve(name, origin, { isReporting: true, refusal }).problems);
    }
    // A pending change reports the name's problems when it is built.
    const isReporting = claimsAt?.(name) === undefined;
    const resolved = this.#index.resolve(name, origin, { isReporting, claimsAt });
    if (isReporting) this.#report(name, resolved.problems);
    const sets = [...resolved.sets, ...(this.#options.challenges?.setsOf(name, this.#index) ?? [])];
    const change = { contents: this.#prepare(published.zone, name, sets), declared: resolved.declared };
    changes.getOrInsertComputed(published, () => new Map<string, NameChange>()).set(name, change);
  }

  /** Ends in a step in which no name is stale. */
  *#buildStale(changes: ZoneChanges, options: BuildOptions): Steps {
    const stale = options.sliced?.stale ?? new Set();
    for (const name of stale) {
      this.#buildName(name, changes, options);
      if (stale.size > staleNamesMax) yield;
    }
  }

  #prepare(zone: Zone, name: string, sets: readonly RecordSet[]): PreparedOwners {
    const changes = new Map([[name, sets]]);
    for (;;) {
      const { contents, problems } = zone.prepare(changes);
      if (problems.length === 0) return contents;
      this.#dropRejected(changes, problems);
    }
  }

  *#apply(changes: ZoneChanges, options: BuildOptions = {}): Steps {
    const { sliced } = options;
    if (sliced === undefined) replaceNames(changes, () => true);
    else {
      yield* this.#buildStale(changes, options);
      // Only peers query `localtargets-` names, one host at a time. Updating them first halves the longest step.
      replaceNames(changes, isLocalTargetsName);
      yield;
      yield* this.#buildStale(changes, options);
      replaceNames(changes, (name) => !isLocalTargetsName(name));
      sliced.onServed();
    }
    yield;
    for (const [published, named] of changes) yield* this.#updateView(published, named, sliced?.stale);
  }

  /** @param stale the hosts whose policy a later change sets */
  *#updateView(
    published: PublishedZone,
    named: ReadonlyMap<string, NameChange>,
    stale?: ReadonlySet<string>,
  ): Steps {
    const { zone, view, live, policies } = published;
    const hosts = new Set<string>();
    for (const [name, { declared }] of named) {
      if (isLocalTargetsName(name)) hosts.add(hostOfLocalTargetsName(name));
      else if (!deepEqual(declared, policies.get(name))) hosts.add(name);
    }
    for (const host of hosts) {
      yield;
      const before = policies.get(host);
      const change = stale?.has(host) === true ? undefined : named.get(host);
      if (change?.declared !== undefined) policies.set(host, change.declared);
      else if (change !== undefined) policies.delete(host);
      // A DNSEndpoint can have any text after `localtargets-`, even the label of the cluster report.
      if (balancedHostProblem(host, zone.origin) !== undefined) continue;
      const policy = policies.get(host);
      view.set(publishedName(host, zone.origin), viewRecords(host, zone, policy));
      if (!this.#isOpen) continue;
      view.touch();
      const namespace = publishedNamespace((policy ?? before)?.policyText ?? "") ?? "";
      live.addChange({ host, namespace, at: this.#runtime.clock.now() });
    }
  }

  /** Drops only what the zone rejected: a single record set, or the whole name if the name itself is invalid. */
  #dropRejected(changes: Map<string, readonly RecordSet[]>, problems: readonly RecordProblem[]): void {
    const invalidOwners = new Set(
      problems.flatMap(({ owner }) => (changes.get(owner)?.length ? [] : [owner])),
    );
    for (const { owner, type, message } of problems) {
      const sets = changes.get(owner) ?? [];
      const kept = sets.filter((set) => set.type !== type);
      if (invalidOwners.has(owner)) changes.delete(owner);
      // If the problem names none of the owner's types, clear the owner, so that it does not keep stale records.
      else changes.set(owner, kept.length < sets.length ? kept : []);
      const claims = this.#index.claimsAt(owner).filter(({ invalidity }) => invalidity === undefined);
      const key = (claims.find((claim) => claim.type === type) ?? claims[0])?.key;
      // An invalid name is rejected a second time, without a type.
      if (key !== undefined && sets.length > 0)
        this.#report(owner, [{ key, message: `${owner} ${type} cannot be served: ${message}` }]);
    }
  }

  /** Records a name's current problems, with one event for each new one. */
  #report(name: string, problems: readonly EndpointProblem[]): void {
    const shortened = problems.map((problem) => ({ ...problem, message: shortenMiddle(problem.message) }));
    this.#options.problems.set(name, shortened);
    for (const problem of shortened) this.#refusals.report(problem);
  }
}

/** Applies the changes of the matching names, in one update per zone. */
function replaceNames(changes: ZoneChanges, matches: (name: string) => boolean): void {
  for (const [{ zone }, named] of changes) {
    const contents: PreparedOwners[number][] = [];
    for (const [name, change] of named) if (matches(name)) contents.push(...change.contents);
    zone.replacePrepared({ contents, problems: [] });
  }
}
