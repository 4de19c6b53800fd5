import type { Clock } from "@meridian/runtime";
import { decisionOf } from "../decide/decision-record.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import { SharedValues } from "../decide/shared-values.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import { canonicalName, isInZone, zoneOf } from "../names/dns-name.ts";
import type { Claim } from "../publish/record-claims.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { GslbController } from "../reconcile/gslb-controller.ts";
import type { PeerOnlyHosts } from "../reconcile/peer-only-hosts.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { BackgroundBatches } from "../tasks/background-batches.ts";
import type { Steps } from "../tasks/steps.ts";
import { AnswerTree } from "./answer-tree.ts";
import { heldAnswer, hostAnswer, isComparable, staticAnswer, type HostAnswer } from "./host-answer.ts";

export interface LocalAnswersInputs {
  readonly publisher: Pick<ZonePublisher, "claimsAt" | "claimsOf">;
  readonly servedZones: ServedZones;
  readonly gslbs: GslbController;
  readonly peerOnlyHosts: PeerOnlyHosts;
}

interface ZonedAnswer {
  readonly host: string;
  readonly zone: string;
  readonly answer: HostAnswer;
}

interface KeyedAnswer extends ZonedAnswer {
  readonly key: string;
}

/** How many hosts are read before yielding to the event loop. */
const batchSize = 200;

/**
 * Keeps an `AnswerTree` per zone up to date with the plans and the plain DNSEndpoints. A change is only noted when it
 * happens, so that hashing never delays a failover.
 */
export class LocalAnswers {
  readonly #clock: Clock;
  readonly #inputs: LocalAnswersInputs;
  readonly #trees = new Map<string, AnswerTree>();
  /** The keys of the Gslbs and DNSEndpoints that have changed. */
  readonly #dirty = new Set<string>();
  readonly #hostsByKey = new Map<string, string[]>();
  /** The planned answers of each host. There are two while a host changes owner. */
  readonly #byHost = new Map<string, readonly KeyedAnswer[]>();
  readonly #shared = new SharedValues();

  constructor(clock: Clock, inputs: LocalAnswersInputs) {
    this.#clock = clock;
    this.#inputs = inputs;
    inputs.gslbs.on("records", (key) => this.#dirty.add(key));
    inputs.peerOnlyHosts.on("records", (key) => this.#dirty.add(key));
  }

  /** Marks a Gslb or a DNSEndpoint as changed. */
  touch(key: string): void {
    this.#dirty.add(key);
  }

  /** Marks a peer-only host as changed. Its decision can change without its records. */
  touchHost(host: string): void {
    for (const { key } of this.#byHost.get(host) ?? []) this.#dirty.add(key);
  }

  tree(zone: string): AnswerTree {
    const tree = this.#trees.get(zone) ?? new AnswerTree();
    this.#trees.set(zone, tree);
    return tree;
  }

  async update(signal: AbortSignal): Promise<void> {
    const batches = new BackgroundBatches(this.#clock, { size: batchSize, gslbs: this.#inputs.gslbs });
    for (const key of [...this.#dirty]) {
      this.#dirty.delete(key);
      for (const _ of this.#replace(key, this.#read(key))) {
        if (batches.add()) await batches.pause(signal);
      }
    }
  }

  #read(key: string): Iterable<ZonedAnswer> {
    const { gslbs, peerOnlyHosts } = this.#inputs;
    const peerOnly = peerOnlyHosts.read(key);
    if (peerOnly !== undefined) return peerOnlyAnswers(peerOnly.source.records, peerOnlyHosts);
    const plan = gslbs.plans.get(key)?.plan;
    return plan === undefined ? [] : plannedAnswers(plan);
  }

  /** Takes one or two steps per host. */
  *#replace(key: string, answers: Iterable<ZonedAnswer>): Steps {
    const current = new Map<string, KeyedAnswer>();
    for (const { host, zone, answer } of answers) {
      current.set(host, { key, host, zone, answer: this.#shared.of(answer) });
      yield;
    }
    const before = this.#hostsByKey.get(key) ?? [];
    // The index has only the entries that fit the memory budget, unlike the informer cache.
    const plain = this.#inputs.publisher
      .claimsOf(key)
      .filter(isPlain)
      .map(({ name }) => name);
    const hosts = [...current.keys(), ...plain];
    if (hosts.length === 0) this.#hostsByKey.delete(key);
    else this.#hostsByKey.set(key, hosts);
    const kept = new Set(hosts);
    for (const host of [...before.filter((each) => !kept.has(each)), ...kept]) {
      if (!kept.has(host)) this.#passToNextOwner(host);
      const others = this.#byHost.get(host)?.filter((each) => each.key !== key) ?? [];
      this.#setHost(host, others.concat(current.get(host) ?? []));
      yield;
    }
  }

  /** Records a plain name under its next owner, so that it is removed even if that owner is deleted before its first read. */
  #passToNextOwner(host: string): void {
    const key = this.#inputs.publisher.claimsAt(host).find(isPlain)?.key;
    if (key === undefined) return;
    this.#hostsByKey.getOrInsertComputed(key, (): string[] => []).push(host);
    this.#dirty.add(key);
  }

  #setHost(host: string, answers: readonly KeyedAnswer[]): void {
    if (answers.length === 0) this.#byHost.delete(host);
    else this.#byHost.set(host, answers);
    const served =
      answers.findLast(({ answer }) => isComparable(answer)) ?? answers[0] ?? this.#plainAnswer(host);
    for (const [zone, tree] of this.#trees)
      if (zone !== served?.zone && isInZone(host, zone)) tree.set(host, undefined);
    if (served !== undefined) this.tree(served.zone).set(host, served.answer);
  }

  #plainAnswer(host: string): ZonedAnswer | undefined {
    const { publisher, servedZones } = this.#inputs;
    const zone = publisher.claimsAt(host).some(isPlain) ? zoneOf(host, servedZones.zones) : undefined;
    return zone === undefined ? undefined : { host, zone: canonicalName(zone), answer: staticAnswer };
  }
}

function isPlain({ isOwn, isPeerOnly }: Claim): boolean {
  return !isOwn && !isPeerOnly;
}

/** Lazy, so that a large Gslb's hosts are read in batches. */
function* plannedAnswers(plan: GslbPlan): IterableIterator<ZonedAnswer> {
  for (const planned of plan.hosts) {
    const host = canonicalName(planned.host);
    const isServed = plan.records !== undefined && plan.recordRefusals?.has(host) !== true;
    const answer = isServed ? hostAnswer(planned.decision, plan.policy.policy, planned) : heldAnswer;
    yield { host, zone: canonicalName(planned.zone), answer };
  }
}

function* peerOnlyAnswers(
  records: readonly DnsEndpointRecord[],
  peerOnlyHosts: PeerOnlyHosts,
): IterableIterator<ZonedAnswer> {
  for (const name of new Set(records.map(({ dnsName = "" }) => dnsName))) {
    const record = peerOnlyHosts.decision(name);
    if (record !== undefined)
      yield {
        host: record.host,
        zone: record.zone,
        answer: hostAnswer(decisionOf(record), record.policy, record),
      };
  }
}
