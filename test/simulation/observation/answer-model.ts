import type { Tag } from "../fleet/fleet-map.ts";
import type { HostPolicy } from "../fleet/host-policy.ts";
import type { ApplicationFacts } from "./cluster-facts.ts";
import { targetsIn } from "./direct-query.ts";
import { isDrained } from "./drains.ts";
import type { Feature } from "./feature-counts.ts";
import type { Expectation, ObservedFleet } from "./observed-fleet.ts";
import { Recoveries } from "./recoveries.ts";
import { placeIn, possibleAnswers, possibleStandings, type Certainty, type Contender } from "./selection.ts";

const clockJumpMsMax = 60_000;

/** The targets that one cluster must have for each cluster. A cluster has no entry if that is uncertain. */
export type KnownTargets = ReadonlyMap<Tag, readonly string[]>;

/**
 * Applies a host's policy to the targets that one cluster knows. The failback delay and the last healthy targets depend
 * on the past, so the model is replaced whenever the cluster may have lost its history.
 */
export class AnswerModel {
  readonly #observer: ObservedFleet;
  readonly #tag: Tag;
  readonly #facts: ApplicationFacts;
  readonly #policy: HostPolicy;
  readonly #recoveries = new Recoveries();
  #lastServed: readonly string[] | undefined;

  constructor(observer: ObservedFleet, of: { readonly tag: Tag; readonly facts: ApplicationFacts }) {
    this.#observer = observer;
    this.#tag = of.tag;
    this.#facts = of.facts;
    this.#policy = of.facts.strategy.value!;
  }

  expect(known: KnownTargets): Expectation {
    const usable = new Map([...known].filter(([, targets]) => targets.length > 0));
    const isComplete = known.size === this.#observer.fleet.tags.length;
    const isAllDown = isComplete && usable.size === 0;
    this.#remember(known);
    if (isAllDown) return { isComplete, usable, ...this.#whenAllDown() };
    if (this.#policy.traffic?.whenAllDown === "last-healthy" && this.#served().length > 0)
      this.#lastServed = this.#served();
    if (!isComplete) return { isComplete, usable, answers: [], features: [] };

    const healthy = [...usable.keys()];
    const contenders = healthy.map((tag) => ({
      tag,
      targets: usable.get(tag)!,
      standings: possibleStandings({
        "failback delay": this.#isDelayed(tag, healthy),
        "flap damping": this.#isDamped(tag),
        drain: this.#isDrained(tag),
      }),
    }));
    const answers = possibleAnswers(this.#policy, contenders);
    const features = this.#featuresBehind(answers, contenders);
    const isDiverted = contenders.some(({ standings }) => standings.some((each) => each !== "preferred"));
    return { isComplete, usable, answers, isDiverted, features };
  }

  #remember(known: KnownTargets): void {
    if (this.#policy.traffic?.failbackDelaySeconds === undefined) return;
    for (const tag of this.#observer.fleet.tags) {
      const targets = known.get(tag);
      const healthy = targets === undefined ? "maybe" : targets.length > 0 ? "surely" : "not";
      const isSuspected = tag === this.#tag && this.#mayBeReportedDown();
      const isUncertain = healthy !== "not" && isSuspected;
      this.#recoveries.observe(tag, isUncertain ? "maybe" : healthy, this.#observer.nowMs);
    }
  }

  /** Peers report a cluster's outages back to it, with times from their own clocks, and it then delays itself too. */
  #mayBeReportedDown(): boolean {
    const observer = this.#observer;
    const { fleet, nowMs } = observer;
    return this.#observer.fleet.peersOf(this.#tag).some((peer) => {
      if (!fleet.clusters.has(peer)) return false;
      const { value, sinceMs } = observer.reach(peer, this.#tag);
      const aheadMs = Math.max(0, fleet.wallClock(peer) - fleet.wallClock(this.#tag));
      const movedAtMs = Math.max(fleet.member(peer).clockMovedAtMs, fleet.member(this.#tag).clockMovedAtMs);
      const reportedAtMs = observer.link(this.#tag, peer).seenAt(sinceMs + observer.timeLimits(peer).seenMs);
      return value !== "surely" || nowMs < Math.max(reportedAtMs + aheadMs, movedAtMs + clockJumpMsMax);
    });
  }

  #whenAllDown(): Pick<Expectation, "answers" | "features"> {
    const { whenAllDown } = this.#policy.traffic ?? {};
    if (whenAllDown === undefined) return { answers: [[]], features: [] };
    if (whenAllDown !== "last-healthy") return { answers: [whenAllDown], features: ["fallback addresses"] };
    this.#lastServed ??= this.#served();
    return {
      answers: [this.#lastServed],
      features: this.#lastServed.length > 0 ? ["last healthy targets"] : [],
    };
  }

  #served(): readonly string[] {
    const { value } = this.#facts.answer;
    return value === null ? [] : targetsIn(value);
  }

  /** With a split-brain threshold, short outages change nothing, however many there are. */
  #isDamped(tag: Tag): Certainty {
    if ((this.#policy.splitBrainThresholdSeconds ?? 0) > 0) return "not";
    return tag === this.#tag
      ? "not"
      : this.#observer.link(this.#tag, tag).damping.isDamped(this.#observer.nowMs);
  }

  #isDrained(drained: Tag): Certainty {
    return isDrained(this.#observer, { observing: this.#tag, drained, application: this.#facts.application });
  }

  #isDelayed(tag: Tag, healthy: readonly Tag[]): Certainty {
    const policy = this.#policy;
    const delaySeconds = policy.traffic?.failbackDelaySeconds;
    if (delaySeconds === undefined) return "not";
    return this.#recoveries.isDelayed(tag, {
      backups: healthy.filter((other) => placeIn(policy, other) > placeIn(policy, tag)),
      delayMs: 1000 * delaySeconds,
      localMs: this.#observer.timeLimits(this.#tag).localMs,
      nowMs: this.#observer.nowMs,
    });
  }

  /** The features without which none of these answers would be acceptable. */
  #featuresBehind(
    answers: readonly (readonly string[])[],
    contenders: readonly Contender[],
  ): readonly Feature[] {
    const { traffic, ...spec } = this.#policy;
    const differs = (policy: HostPolicy, of: readonly Contender[]): boolean =>
      possibleAnswers(policy, of).every((other) => answers.every((each) => each.join() !== other.join()));
    const features: Feature[] = traffic?.order && differs(spec, contenders) ? ["failover order"] : [];
    for (const [index, { tag, targets, standings }] of contenders.entries()) {
      const mildest = standings[0]!;
      if (mildest === "preferred") continue;
      if (differs(this.#policy, contenders.with(index, { tag, targets, standings: ["preferred"] })))
        features.push(mildest);
    }
    if (contenders.every(({ standings }) => standings[0] === "drain")) features.push("drain as last resort");
    return features;
  }
}
