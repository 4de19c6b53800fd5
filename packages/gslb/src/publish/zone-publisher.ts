import { EventEmitter } from "node:events";
import type { EventRecorder } from "@meridian/controller";
import { Zone, type Authority, type DnsClient, type RecordProblem, type RecordSet } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import { getOrInsert } from "@meridian/runtime/internal";
import type { ExplainedChallenge } from "../decide/acme-challenge.ts";
import type { AnswerModes } from "../decide/answer-modes.ts";
import { ttlSecondsMax } from "../decide/gslb-policy.ts";
import type { SignedZones } from "../keys/signed-zones.ts";
import { canonicalName, isInZone, nameLengthMax, zoneOf } from "../names/dns-name.ts";
import { nameServerName, type ZonePair } from "../names/zone-names.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import {
  hostOfLocalTargetsName,
  isLocalTargetsName,
  localTargetsName,
  reservedNames,
} from "../protocol/local-targets-name.ts";
import { publishedPolicyText } from "../protocol/policy-text.ts";
import { isPublishable, metadataName, publishedName, publishedText } from "../protocol/published-host.ts";
import { SlicedWork } from "../tasks/sliced-work.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { canonicalOwner } from "./canonical-text.ts";
import type { ChallengeSource } from "./challenge-source.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import { LiveZone } from "./live-zone.ts";
import { LocalView } from "./local-view.ts";
import { RecordIndex, type EndpointProblem } from "./record-index.ts";
import type { RecordProblems } from "./record-problems.ts";
import { reservedSubtree } from "./reserved-names.ts";
import type { SerialStore } from "./serial-store.ts";
import { UpdateQueue } from "./update-queue.ts";

export interface ZonePublisherOptions {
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

/** How many messages are remembered per object to avoid duplicate events. Beyond that, an event may be repeated. */
const reportedMax = 1_000;
/** After this many records of queued objects, the event loop gets to run. */
export const batchRecordsMax = 200;
/** It also does after this much time, because a few records can be costly: they may conflict with many others. */
const batchMsMax = 10;
/** If an object changes more names, they are built in slices. The zone still takes them all in one update. */
export const unslicedNamesMax = 400;
/** If an object has or had more records, they are also compared with the index in slices. */
export const unslicedRecordsMax = 1_000;

interface PublishedZone {
  readonly zone: Zone;
  readonly view: LocalView;
  readonly live: LiveZone;
  /** The policy of each host that this cluster declares, as a TXT record set. */
  readonly policies: Map<string, RecordSet>;
}

interface NameChange {
  readonly contents: ReturnType<Zone["prepare"]>["contents"];
  readonly declared?: { readonly policyText: string; readonly ttl: number } | undefined;
}

/** One state of an object. `commit` indexes it, if that has been prepared. */
interface ObjectState {
  readonly found: IndexedEndpoint | undefined;
  readonly commit?: () => ReadonlySet<string>;
}

export interface ServedZone extends ZonePair {
  readonly negativeTtlSeconds: number;
}

interface ZonePublisherEvents {
  /** The DNS server now answers with this object's current records. */
  served: [key: string];
}

/**
 * Updates the DNS server's zones from planned or stored DNSEndpoints. Only changed names are rebuilt, and a burst of
 * changes increments the serial once. Zones return SERVFAIL until `open` is called.
 */
export class ZonePublisher extends EventEmitter<ZonePublisherEvents> {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: ZonePublisherOptions;
  readonly #index: RecordIndex;
  readonly #zones = new Map<string, PublishedZone>();
  readonly #dirtyObjects = new Set<string>();
  readonly #queue = new UpdateQueue();
  readonly #slices: SlicedWork;
  /** The objects that are being compared with the index in slices, with the result once there is one. */
  readonly #preparing = new Map<string, ObjectState | undefined>();
  /** The changed names of the objects that are being built in slices. */
  readonly #building = new Map<string, ReadonlySet<string>>();
  /** The work since the last pause: the records of queued objects, and the time for all changes. */
  #used = { records: 0, ms: 0 };
  #isPaused = false;
  readonly #reported = new Map<string, Set<string>>();
  #isScheduled = false;
  #isOpen = false;
  #isWithheld = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: ZonePublisherOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#index = new RecordIndex(options.answerModes);
    this.#slices = new SlicedWork(runtime, "zone-slices");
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
    const names = this.#namesIn(origin);
    this.#finishSlices();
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
    this.#finishSlices();
    this.#zones.delete(origin);
    published.view.close();
    published.live.close(this.#options.authority);
    this.#options.signed?.removeZone(origin);
    this.#options.authority.removeZone(origin);
    // Its names move to the enclosing zone, if there is one.
    finish(this.#build(this.#namesIn(origin)));
  }

  /** Marks a DNSEndpoint as possibly changed. Changes are applied together in a microtask. */
  touch(key: string): void {
    this.#dirtyObjects.add(key);
    this.scheduleFlush();
  }

  /**
   * Like `touch`, for a DNSEndpoint that no failover depends on. Many such changes are applied in batches, with
   * namespaces taking turns. An object's change reaches the zone in one update, so that no client sees a part of it.
   */
  enqueue(key: string): void {
    this.#queue.add(key);
    this.scheduleFlush();
  }

  /** Starts to apply the changes in a microtask, once for any number of synchronous calls. */
  scheduleFlush(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.tasks.start("update zones", async (signal) => {
      await Promise.resolve();
      this.#isScheduled = false;
      // Until the zones are served, there is no failover to delay.
      if (!this.#isOpen) return this.flush();
      this.#applyBatch();
      if (this.#isPaused) return;
      if (this.#isBatchFull) {
        this.#isPaused = true;
        await this.#runtime.clock.sleep(0, signal);
        this.#isPaused = false;
        this.#used = { records: 0, ms: 0 };
      } else if (this.#queue.isEmpty) return;
      this.scheduleFlush();
    });
  }

  /** Applies all marked and queued changes immediately. */
  flush(): void {
    for (const key of this.#preparing.keys()) this.#dirtyObjects.add(key);
    do this.#applyBatch({ isFlush: true });
    while (!this.#queue.isEmpty);
    this.#finishSlices();
    this.#used = { records: 0, ms: 0 };
  }

  /** Starts answering. Call it once all stored records are loaded and local targets known to be down are removed. */
  open(): void {
    this.#isOpen = true;
    this.#options.tasks.start("build large changes", (signal) => this.#slices.run(signal));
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
    const view = this.#zones.get(canonicalName(zone))?.view;
    if (view === undefined) return false;
    const name = metadataName(label, zone);
    if (name.length > nameLengthMax) return true;
    view.set(name, data.length === 0 ? [] : [{ name, type: "TXT", ttl: 0, data }], "metadata");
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

  zoneOf(host: string): Zone | undefined {
    const origin = zoneOf(host, this.#zones.keys());
    return origin === undefined ? undefined : this.#zones.get(origin)?.zone;
  }

  get #isBatchFull(): boolean {
    return this.#used.records >= batchRecordsMax || this.#used.ms >= batchMsMax;
  }

  /** Applies all marked objects, and queued ones until the batch is full. */
  #applyBatch({ isFlush = false } = {}): void {
    const isFull = (): boolean => !isFlush && this.#isBatchFull;
    const { challenges } = this.#options;
    const { clock } = this.#runtime;
    const startedMs = clock.monotonicMs();
    const enqueueStale = (): void => {
      if (!isFull()) for (const key of challenges?.takeStaleKeys() ?? []) this.#queue.add(key);
    };
    const changes = new Map<string, ReadonlySet<string>>();
    const dirty = [...this.#dirtyObjects];
    this.#dirtyObjects.clear();
    enqueueStale();
    // A prepared state is applied even if there is a newer one, or an object that keeps changing would never be served.
    for (const [key, state] of this.#preparing)
      if (state !== undefined) this.#indexObject(key, changes, state);
    const take = (key: string): number =>
      isFlush || !this.#slices.isRunning ? this.#indexObject(key, changes) : this.#indexOrDefer(key, changes);
    for (const key of dirty) take(key);
    while (!isFull()) {
      const key = this.#queue.take();
      if (key === undefined) break;
      this.#used.records += take(key);
    }
    this.#indexHandovers(changes);
    const names = new Set<string>();
    /** The names that are built at once, with every change that has one. A host thus changes owner in a single update. */
    const urgent = new Set<string>();
    const isLarge = ({ size }: ReadonlySet<string>): boolean =>
      size > unslicedNamesMax && this.#slices.isRunning;
    for (const changed of changes.values()) {
      for (const name of changed) names.add(name);
      if (!isLarge(changed)) for (const name of changed) urgent.add(name);
    }
    for (const name of challenges?.update(this.#index, names) ?? []) {
      names.add(name);
      urgent.add(name);
    }
    enqueueStale();
    for (const [key, building] of [...this.#building]) {
      if (!changes.get(key)?.size && !intersects(building, names)) continue;
      this.#cancelSlices(key, names);
      for (const name of [...building, ...(changes.get(key) ?? [])]) urgent.add(name);
      changes.set(key, building);
    }
    for (const group of overlapping([...changes].filter(([, changed]) => isLarge(changed)))) {
      if (intersects(group.names, urgent)) continue;
      for (const name of group.names) names.delete(name);
      // The jobs of a group share their steps, so that none of its objects changes again before all are served.
      const steps = this.#buildInSlices(group);
      for (const key of group.keys) {
        this.#building.set(key, group.names);
        this.#slices.start(key, steps);
      }
    }
    for (const key of this.#dirtyObjects)
      if (!this.#slices.afterwards(key, () => this.scheduleFlush())) this.scheduleFlush();
    finish(this.#build(names));
    this.#used.ms += clock.monotonicMs() - startedMs;
    if (names.size > 0)
      for (const key of changes.keys()) if (!this.#building.has(key)) this.emit("served", key);
  }

  *#buildInSlices({ keys, names }: ChangeGroup): Steps {
    try {
      yield* this.#build(names, () => keys.forEach((key) => this.emit("served", key)));
    } finally {
      for (const key of keys) this.#building.delete(key);
    }
  }

  /** Stops building an object's group in slices, and adds its changed names to `names`. */
  #cancelSlices(key: string, names: Set<string>): void {
    const building = this.#building.get(key);
    for (const name of building ?? []) names.add(name);
    for (const [member, changed] of this.#building) {
      if (changed !== building) continue;
      this.#building.delete(member);
      this.#slices.cancel(member);
    }
  }

  #finishSlices(): void {
    const keys = [...this.#building.keys()];
    const names = new Set<string>();
    for (const key of keys) this.#cancelSlices(key, names);
    finish(this.#build(names));
    for (const key of keys) this.emit("served", key);
  }

  /** Like `#indexObject`, but a large object is prepared in slices, after its previous change has been served. */
  #indexOrDefer(key: string, changes: Map<string, ReadonlySet<string>>): number {
    if (this.#slices.has(key) || changes.has(key)) this.#dirtyObjects.add(key);
    else {
      const found = this.#options.read(key);
      if (Math.max(sizeOf(found), this.#index.sizeOf(key)) <= unslicedRecordsMax)
        return this.#indexObject(key, changes, { found });
      this.#preparing.set(key, undefined);
      this.#slices.start(key, this.#prepareInSlices(key));
    }
    return 1;
  }

  *#prepareInSlices(key: string): Steps {
    const found = this.#options.read(key);
    this.#preparing.set(key, { found, commit: yield* this.#index.prepare(key, found?.source) });
    this.scheduleFlush();
  }

  /** Indexes the deferred objects that may give or take a changed name, so that a host changes owner in one update. */
  #indexHandovers(changes: Map<string, ReadonlySet<string>>): void {
    const deferred = new Set([...this.#preparing.keys(), ...this.#dirtyObjects]);
    for (let keys = [...changes.keys()]; keys.length > 0 && deferred.size > 0;) {
      const sharing = new Set<string>();
      /** The previous owner of each name that an object has given up. */
      const vacated = new Map<string, string>();
      for (const key of keys)
        for (const name of changes.get(key)!) {
          const claims = this.#index.claimsAt(name);
          for (const claim of claims) if (claim.key !== key) sharing.add(claim.key);
          if (claims.every((claim) => claim.key !== key) && !isLocalTargetsName(name)) vacated.set(name, key);
        }
      const isTaking = (key: string): boolean | undefined =>
        this.#options
          .read(key)
          ?.source.records.some(({ dnsName = "" }) => (vacated.get(canonicalOwner(dnsName)) ?? key) !== key);
      keys = [...deferred].filter((key) => sharing.has(key) || (vacated.size > 0 && isTaking(key)));
      for (const key of keys) {
        deferred.delete(key);
        this.#dirtyObjects.delete(key);
        this.#indexObject(key, changes);
      }
    }
  }

  /** Adds the names that an object has changed to `changes`. @returns the work done, in records */
  #indexObject(
    key: string,
    changes: Map<string, ReadonlySet<string>>,
    { found, commit }: ObjectState = { found: this.#options.read(key) },
  ): number {
    const { challenges } = this.#options;
    if (this.#preparing.delete(key)) this.#slices.cancel(key);
    const source = challenges === undefined ? found?.source : challenges.screen(key, found, this.#index);
    const changed =
      (source === found?.source ? commit?.() : undefined) ??
      (source === undefined ? this.#index.remove(key) : this.#index.set(source));
    const earlier = changes.get(key);
    changes.set(key, earlier === undefined ? changed : new Set([...earlier, ...changed]));
    if (found === undefined) this.#reported.delete(key);
    return Math.max(1, sizeOf(found), changed.size);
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

  /** Takes a step per name, then one that updates the zones, and then one per host for the local views. */
  *#build(names: Iterable<string>, onServed?: () => void): Steps {
    const changes = new Map<PublishedZone, Map<string, NameChange>>();
    for (const name of names) {
      yield;
      const origin = zoneOf(name, this.#zones.keys());
      const published = this.#zones.get(origin ?? "");
      if (origin === undefined || published === undefined) {
        this.#report(name, []);
        continue;
      }
      const reserved = reservedSubtree(name, origin);
      if (reserved !== undefined) {
        const message = `${name} cannot be served: names in ${reserved} are reserved for the peer protocol; use another name`;
        this.#report(
          name,
          this.#index.definingKeys(name).map((key) => ({ key, message })),
        );
        continue;
      }
      const resolved = this.#index.resolve(name, origin);
      this.#report(name, resolved.problems);
      // The operator manages the apex NS set, and a DNAME at the apex would hide the whole zone.
      const sets = [...resolved.sets, ...(this.#options.challenges?.setsOf(name, this.#index) ?? [])].filter(
        (set) => name !== origin || (set.type !== "NS" && set.type !== "DNAME"),
      );
      const change = { contents: this.#prepare(published.zone, name, sets), declared: resolved.declared };
      getOrInsert(changes, published, () => new Map<string, NameChange>()).set(name, change);
    }
    yield* this.#apply(changes, onServed);
  }

  #prepare(zone: Zone, name: string, sets: readonly RecordSet[]): NameChange["contents"] {
    const changes = new Map([[name, sets]]);
    for (;;) {
      const { contents, problems } = zone.prepare(changes);
      if (problems.length === 0) return contents;
      this.#dropRejected(changes, problems);
    }
  }

  *#apply(
    changes: ReadonlyMap<PublishedZone, ReadonlyMap<string, NameChange>>,
    onServed?: () => void,
  ): Steps {
    for (const [{ zone }, named] of changes)
      zone.replacePrepared({
        contents: [...named.values()].flatMap(({ contents }) => contents),
        problems: [],
      });
    onServed?.();
    yield;
    for (const [published, named] of changes) yield* this.#updateView(published, named);
  }

  *#updateView(published: PublishedZone, named: ReadonlyMap<string, NameChange>): Steps {
    const { zone, view, policies } = published;
    const hosts = new Set<string>();
    for (const [name, { declared }] of named) {
      if (isLocalTargetsName(name)) hosts.add(hostOfLocalTargetsName(name));
      else if (declared !== undefined || policies.has(name)) hosts.add(name);
    }
    for (const host of hosts) {
      yield;
      const declared = named.get(host)?.declared;
      if (declared !== undefined)
        policies.set(host, { name: host, type: "TXT", ttl: declared.ttl, data: [declared.policyText] });
      else if (named.has(host)) policies.delete(host);
      if (!isPublishable(host, zone.origin)) continue;
      const policy = policies.get(host);
      const name = publishedName(host, zone.origin);
      const addresses = zone
        .recordSetsOf(localTargetsName(host, zone.origin))
        .filter(({ type, data }) => (type === "A" || type === "AAAA") && data.length > 0);
      const text = policy?.data[0] ?? publishedPolicyText(undefined);
      const txtData = publishedText(host, zone.origin, text);
      // A hashed name needs a TXT record that spells out the host, even if there is no policy to publish.
      const needsText = policy !== undefined || (addresses.length > 0 && txtData !== text);
      const ttl = policy?.ttl ?? addresses[0]?.ttl ?? 0;
      const sets = needsText ? [...addresses, { type: "TXT", ttl, data: [txtData] }] : addresses;
      view.set(
        name,
        sets.map(({ type, ttl, data }) => ({ name, type, ttl, data })),
      );
      if (this.#isOpen) view.touch();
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
      const key = this.#index.definingKeys(owner, type)[0] ?? this.#index.definingKeys(owner)[0];
      if (key !== undefined)
        this.#report(owner, [{ key, message: `${owner} ${type} cannot be served: ${message}` }]);
    }
  }

  /** Records a name's current problems, with one event for each new one. */
  #report(name: string, problems: readonly EndpointProblem[]): void {
    this.#options.problems.set(name, problems);
    for (const { key, message } of problems) {
      const reported = this.#reported.get(key) ?? new Set<string>();
      this.#reported.set(key, reported);
      const found = reported.has(message) ? undefined : this.#options.read(key);
      if (reported.size >= reportedMax) reported.clear();
      reported.add(message);
      if (found !== undefined)
        this.#options.events.record(found.object, { type: "Warning", reason: "RecordRefused", message });
    }
  }
}

/** The number of an object's records. A record with many targets counts as several. */
function sizeOf(found: IndexedEndpoint | undefined): number {
  const records = found?.source.records ?? [];
  return records.reduce((sum, { targets }) => sum + Math.max(1, (targets?.length ?? 0) / 4), 0);
}

/** Objects whose changes have names in common, as when hosts move between them. */
interface ChangeGroup {
  readonly keys: readonly string[];
  readonly names: ReadonlySet<string>;
}

function overlapping(changes: readonly (readonly [string, ReadonlySet<string>])[]): readonly ChangeGroup[] {
  let groups: ChangeGroup[] = [];
  for (const [key, names] of changes) {
    const joined = groups.filter((group) => intersects(group.names, names));
    groups = groups.filter((group) => !joined.includes(group));
    groups.push({
      keys: [...joined.flatMap(({ keys }) => keys), key],
      names: joined.reduce((all, group) => new Set([...all, ...group.names]), names),
    });
  }
  return groups;
}

function intersects(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  if (a.size > b.size) return intersects(b, a);
  for (const name of a) if (b.has(name)) return true;
  return false;
}
