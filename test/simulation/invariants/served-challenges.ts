import { namespaceName } from "../fleet/application.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import { challengeName, type IssuedChallenge } from "../fleet/operator-objects.ts";
import { answerOf, packQuery, type PackedQuery } from "../observation/direct-query.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import type { Certainty } from "../observation/selection.ts";
import type { Invariant, Report } from "./invariant.ts";

/**
 * Invariant 10: an ACME challenge is served by the cluster that stores it and by exactly those that share the key with
 * that cluster, until it is deleted. A challenge for another namespace's host is served by none.
 */
export class ServedChallenges implements Invariant {
  readonly number = 10;
  readonly #observer: FleetObserver;
  readonly #report: Report;
  readonly #query: PackedQuery;
  /** Each cluster's TXT answer, and the version of its zones at which it was read. */
  readonly #served = new Map<Tag, { readonly version: string; readonly values: readonly string[] }>();
  #checkCount = 0;

  constructor(observer: FleetObserver, report: Report) {
    this.#observer = observer;
    this.#report = report;
    this.#query = packQuery(challengeName(observer.applications[0]!), "TXT");
  }

  get checkCount(): number {
    return this.#checkCount;
  }

  check(): void {
    const { fleet } = this.#observer;
    if (fleet.challenges.length === 0) return;
    for (const tag of fleet.meridianTags) {
      const values = this.#valuesOf(tag);
      if (values === undefined) continue;
      for (const challenge of fleet.challenges) this.#checkChallenge(tag, challenge, values);
    }
  }

  #checkChallenge(tag: Tag, challenge: IssuedChallenge, values: readonly string[]): void {
    const expected = this.#isServed(tag, challenge);
    if (expected === "maybe") return;
    const { issuer, namespace, value } = challenge;
    this.#checkCount++;
    if (expected === "surely" && tag !== issuer) this.#observer.features.add("challenge of a peer");
    if (namespace !== namespaceName) this.#observer.features.add("refused challenge");
    if (values.includes(`"${value}"`) === (expected === "surely")) return;
    this.#report(
      `${tag} ${expected === "surely" ? "does not serve" : "serves"} ${namespace}/${value} of ${issuer}; ` +
        `its answer is ${values.join(" ") || "empty"}`,
    );
  }

  #isServed(tag: Tag, { issuer, namespace, key }: IssuedChallenge): Certainty {
    const observer = this.#observer;
    const { fleet, nowMs } = observer;
    const last = fleet.cluster(issuer).writeLog.history(key).at(-1);
    if (namespace !== namespaceName || (tag !== issuer && !fleet.sharesKey(tag, issuer))) return "not";
    // Until it is acknowledged, a write may or may not have taken effect.
    if (last === undefined || !fleet.cluster(issuer).user.isWritten(key)) return "maybe";
    const sinceMs = Math.max(
      last.atMs,
      observer.readySince(issuer) ?? Infinity,
      observer.readySince(tag) ?? Infinity,
    );
    const link = tag === issuer ? undefined : observer.link(tag, issuer);
    if (link !== undefined && link.reach.value !== "surely") return "maybe";
    const seenAtMs =
      link?.seenAt(Math.max(sinceMs, link.reach.sinceMs)) ?? sinceMs + observer.timeLimits(tag).localMs;
    if (nowMs < seenAtMs) return "maybe";
    return last.value === undefined ? "not" : "surely";
  }

  #valuesOf(tag: Tag): readonly string[] | undefined {
    const version = this.#observer.facts(tag).observer.version();
    if (version === undefined) {
      this.#served.delete(tag);
      return undefined;
    }
    if (this.#served.get(tag)?.version !== version) {
      const { answers } = answerOf(this.#observer.fleet.cluster(tag).cluster!.authority)(this.#query);
      this.#served.set(tag, { version, values: answers.map(({ data }) => data) });
    }
    return this.#served.get(tag)!.values;
  }
}
