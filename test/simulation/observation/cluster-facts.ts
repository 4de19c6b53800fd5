import type { Application, GslbStrategySpec } from "../fleet/application.ts";
import type { Member } from "../fleet/member.ts";
import { packQuestions, targetsIn, type DirectAnswer, type PackedQuestions } from "./asking.ts";
import type { Sight } from "./sight.ts";
import { TargetHistory } from "./target-history.ts";
import { Tracked } from "./tracked.ts";

/** The stored state of one application in one cluster, and the DNS answers for it. */
export interface ApplicationFacts {
  readonly application: Application;
  /** The strategy of the stored Gslb, or `null` if there is no Gslb. */
  readonly strategy: Tracked<GslbStrategySpec | null>;
  /** Whether the stored objects show a ready backend. */
  readonly healthy: Tracked<boolean>;
  /** The load balancer's addresses, regardless of health. */
  readonly addresses: Tracked<readonly string[]>;
  readonly addressHistory: TargetHistory;
  /** The cluster's healthy targets according to the stored objects. Empty without a Gslb or a ready endpoint. */
  readonly own: Tracked<readonly string[]>;
  /** The DNS server's answer for the host, or `null` while the server is not ready. */
  readonly answer: Tracked<DirectAnswer | null>;
  /** The last answer that was not `null`. */
  lastAnswer: DirectAnswer | null;
  /** The DNS server's answer for `localtargets-<host>`. Keeps its last value while the server does not answer. */
  readonly published: Tracked<readonly string[]>;
  readonly publishedHistory: TargetHistory;
  /** The earliest time at which the operator could start to repair the last tampering with the DNSEndpoint. */
  tamperedMs: number;
  /**
   * Whether the operator has been down since the tampering. After a start it serves stored records until it has queried
   * its peers.
   */
  isTamperedUnseen: boolean;
  /** The Gslb's split-brain thresholds and when each was replaced, oldest first. */
  readonly thresholds: { thresholdMs: number; untilMs: number }[];
}

const servFail = 2;

interface Questions {
  readonly host: PackedQuestions;
  readonly local: PackedQuestions;
}

/** The observed state of one cluster, updated after each step. */
export class ClusterFacts {
  readonly member: Member;
  readonly sight: Sight;
  readonly applications: readonly ApplicationFacts[];
  readonly #questions: ReadonlyMap<ApplicationFacts, Questions>;
  readonly #byName: ReadonlyMap<string, ApplicationFacts>;
  /** The time after a start by which every peer has answered or timed out. */
  readonly #askedMs: number;
  #changedKeys: readonly string[] = [];
  #version: string | undefined;

  constructor(
    member: Member,
    sight: Sight,
    of: { readonly applications: readonly Application[]; readonly askedMs: number },
  ) {
    const { applications } = of;
    this.member = member;
    this.sight = sight;
    this.#askedMs = of.askedMs;
    this.applications = applications.map((application) => ({
      application,
      strategy: new Tracked<GslbStrategySpec | null>(null, 0),
      healthy: new Tracked<boolean>(false, 0),
      own: new Tracked<readonly string[]>([], 0),
      addresses: new Tracked<readonly string[]>([], 0),
      addressHistory: new TargetHistory(),
      answer: new Tracked<DirectAnswer | null>(null, 0),
      lastAnswer: null,
      published: new Tracked<readonly string[]>([], 0),
      publishedHistory: new TargetHistory(),
      tamperedMs: Number.NEGATIVE_INFINITY,
      isTamperedUnseen: false,
      thresholds: [{ thresholdMs: 0, untilMs: Infinity }],
    }));
    this.#byName = new Map(this.applications.map((facts) => [facts.application.name, facts]));
    this.#questions = new Map(
      this.applications.map((facts) => {
        const { question, host } = facts.application;
        return [facts, { host: packQuestions(question), local: packQuestions(`localtargets-${host}`) }];
      }),
    );
  }

  /** The facts about the named application. */
  about(name: string): ApplicationFacts {
    return this.#byName.get(name)!;
  }

  /** The keys of the store that were written in the last step. */
  get changedKeys(): readonly string[] {
    return this.#changedKeys;
  }

  /** Returns whether anything changed that the invariants depend on. */
  update(nowMs: number): boolean {
    let isChanged = false;
    const { keys, applications, tampered } = this.sight.takeChanges();
    this.#changedKeys = keys;
    for (const name of tampered) {
      const facts = this.about(name);
      facts.tamperedMs = nowMs;
      facts.isTamperedUnseen = true;
    }
    this.#seeTampered();
    let isReadOtherwise = false;
    for (const name of applications) {
      const facts = this.about(name);
      isChanged = this.#readTruth(facts, nowMs) || isChanged;
      // Weighted answers are read differently, so a strategy change needs a new read even if the zone is unchanged.
      isReadOtherwise ||= facts.strategy.sinceMs === nowMs;
    }
    return this.#readAnswers(nowMs, isReadOtherwise) || isChanged;
  }

  #seeTampered(): void {
    const { worksSinceMs } = this.member;
    if (worksSinceMs === undefined) return;
    for (const facts of this.applications) {
      if (!facts.isTamperedUnseen) continue;
      facts.isTamperedUnseen = false;
      facts.tamperedMs = Math.max(facts.tamperedMs, worksSinceMs + this.#askedMs);
    }
  }

  #readTruth(facts: ApplicationFacts, nowMs: number): boolean {
    const { name } = facts.application;
    const strategy = this.sight.strategy(name);
    const addresses = this.sight.addresses(name);
    const healthy = this.sight.healthy(name);
    const own = healthy ? addresses : [];
    const hasOtherAddresses = facts.addresses.set(addresses, nowMs);
    facts.addressHistory.set(addresses, nowMs);
    const isOtherHealth = facts.healthy.set(healthy, nowMs);
    const hasOtherOwn = facts.own.set(own, nowMs);
    const hasOtherStrategy = facts.strategy.set(strategy, nowMs);
    if (hasOtherStrategy) {
      facts.thresholds.at(-1)!.untilMs = nowMs;
      facts.thresholds.push({
        thresholdMs: this.member.kind === "k8gb" ? 0 : 1000 * (strategy?.splitBrainThresholdSeconds ?? 0),
        untilMs: Infinity,
      });
    }
    return hasOtherAddresses || isOtherHealth || hasOtherOwn || hasOtherStrategy;
  }

  #readAnswers(nowMs: number, isReadOtherwise: boolean): boolean {
    const version = this.sight.version();
    if (version === this.#version && !isReadOtherwise) return false;
    this.#version = version;
    const ready = version !== undefined;
    let isChanged = false;
    for (const facts of this.applications) {
      const { host, local } = this.#questions.get(facts)!;
      const answer = ready ? this.sight.answer(facts.application, host) : null;
      isChanged = facts.answer.set(answer, nowMs) || isChanged;
      facts.lastAnswer = answer ?? facts.lastAnswer;
      const own = ready ? this.sight.ask(local) : undefined;
      // The server answers SERVFAIL once the operator's lease has expired.
      const isSaid = own !== undefined && own.rcodes[0] !== servFail;
      const published = isSaid ? targetsIn(own) : [];
      facts.publishedHistory.set(published, nowMs);
      if (isSaid) isChanged = facts.published.set(published, nowMs) || isChanged;
    }
    return isChanged;
  }
}
