import type { Clock } from "@meridian/runtime";
import { decisionOf } from "../decide/decision-record.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import { SharedValues } from "../decide/shared-values.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import { canonicalName, zoneOf } from "../names/dns-name.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { GslbController } from "../reconcile/gslb-controller.ts";
import type { PeerOnlyHosts } from "../reconcile/peer-only-hosts.ts";
import type { Steps } from "../tasks/steps.ts";
import { AnswerTree } from "./answer-tree.ts";
import { heldAnswer, hostAnswer, isComparable, staticAnswer, type HostAnswer } from "./host-answer.ts";

export interface LocalAnswersInputs {
  readonly publisher: Pick<ZonePublisher, "claimsOf">;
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
/** The pause between batches while a burst of answers is being updated, which must get the CPU first. */
const burstPauseMs = 250;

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
  readonly #hostsByKey = new Map<string, readonly string[]>();
  /** The keys that have each host. There are two while a host changes owner. */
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
    let read = 0;
    for (const key of [...this.#dirty]) {
      this.#dirty.delete(key);
      for (const _ of this.#replace(key, this.#read(key))) {
        if (++read % batchSize !== 0) continue;
        await this.#clock.sleep(this.#inputs.gslbs.isInBurst ? burstPauseMs : 0, signal);
      }
    }
  }

  #read(key: string): Iterable<ZonedAnswer> {
    const { gslbs, peerOnlyHosts } = this.#inputs;
    const peerOnly = peerOnlyHosts.read(key, gslbs.hasRecords(key));
    if (typeof peerOnly === "object")
      return [...new Set(peerOnly.source.records.map(({ dnsName = "" }) => dnsName))].flatMap((name) => {
        const record = peerOnlyHosts.decision(name);
        if (record === undefined) return [];
        const answer = hostAnswer(decisionOf(record), record.policy, record);
        return { host: record.host, zone: record.zone, answer };
      });
    const plan = gslbs.plans.get(key)?.plan;
    if (plan === undefined) return peerOnly === undefined ? this.#readPlain(key) : [];
    return plannedAnswers(plan);
  }

  /** Reads the index instead of the informer cache, which also has the entries that the memory budget refuses. */
  *#readPlain(key: string): IterableIterator<ZonedAnswer> {
    const { publisher, servedZones } = this.#inputs;
    const zones = servedZones.zones.map(canonicalName);
    for (const { name, isOwn } of publisher.claimsOf(key)) {
      const zone = isOwn ? undefined : zoneOf(name, zones);
      if (zone !== undefined) yield { host: name, zone, answer: staticAnswer };
    }
  }

  /** Takes two steps per host. */
  *#replace(key: string, answers: Iterable<ZonedAnswer>): Steps {
    const current = new Map<string, KeyedAnswer>();
    for (const { host, zone, answer } of answers) {
      current.set(host, { key, host, zone, answer: this.#shared.of(answer) });
      yield;
    }
    const before = this.#hostsByKey.get(key) ?? [];
    if (current.size === 0) this.#hostsByKey.delete(key);
    else this.#hostsByKey.set(key, [...current.keys()]);
    for (const host of new Set([...before, ...current.keys()])) {
      const previous = this.#byHost.get(host) ?? [];
      const all = previous.filter((each) => each.key !== key).concat(current.get(host) ?? []);
      if (all.length === 0) this.#byHost.delete(host);
      else this.#byHost.set(host, all);
      const served =
        all.findLast(({ answer }) => isComparable(answer)) ??
        all.find(({ answer }) => answer !== staticAnswer) ??
        all[0];
      for (const { zone } of previous) if (zone !== served?.zone) this.tree(zone).set(host, undefined);
      if (served !== undefined) this.tree(served.zone).set(host, served.answer);
      yield;
    }
  }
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
