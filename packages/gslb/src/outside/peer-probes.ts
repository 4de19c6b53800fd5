import type { HealthChecks } from "../checks/health-checks.ts";
import type { HealthCheck } from "../decide/health/health-check-settings.ts";
import { areSameLists, type Steps } from "../tasks/steps.ts";
import { groupBy } from "../text/group-by.ts";
import type { ObserverAccount } from "./observer-budget.ts";
import type { Candidate, ObservedAddress } from "./observer-report.ts";

interface PeerProbesOptions {
  readonly geoTag: string;
  readonly zone: string;
  readonly account?: ObserverAccount | undefined;
}

/** Probes one peer's candidates in one zone. */
export class PeerProbes {
  readonly #checks: HealthChecks;
  readonly #geoTag: string;
  readonly #zone: string;
  readonly #account: ObserverAccount | undefined;
  #candidates: readonly Candidate[] = [];
  /** The keys under which checks may be running. */
  readonly #keys = new Set<string>();

  constructor(checks: HealthChecks, { geoTag, zone, account }: PeerProbesOptions) {
    this.#checks = checks;
    this.#geoTag = geoTag;
    this.#zone = zone;
    this.#account = account;
  }

  /** Records the memory that the probes need. @returns whether it fits */
  reserve(bytes: number): boolean {
    return this.#account?.request(bytes) ?? true;
  }

  /** How long a probe can be in flight. */
  get timeoutMs(): number {
    return this.#candidates.reduce((most, { check }) => Math.max(most, check.timeoutSeconds * 1000), 0);
  }

  /** Probes exactly these candidates. If the steps are cancelled, only `stop` may follow. */
  *setInSteps(candidates: readonly Candidate[]): Steps {
    if (candidates === this.#candidates) return;
    const isSame = yield* areSameLists(candidates, this.#candidates);
    this.#candidates = candidates;
    if (isSame) return;
    const groups = groupBy(candidates, ({ namespace }) => namespace);
    const remaining = new Set(groups.map(([{ namespace }]) => this.#keyOf(namespace)));
    for (const key of this.#keys) {
      if (remaining.has(key)) continue;
      yield* this.#checks.setInSteps(key, []);
      this.#keys.delete(key);
    }
    for (const group of groups) {
      const key = this.#keyOf(group[0].namespace);
      this.#keys.add(key);
      yield* this.#checks.setInSteps(
        key,
        group.map(({ host, check, addresses }) => ({
          host,
          check: {
            settings: this.#permitted(check),
            addresses: addresses.map((address) => ({ address, state: "unknown" })),
          },
        })),
      );
    }
  }

  stop(): void {
    for (const key of this.#keys) this.#checks.set(key, []);
    this.#keys.clear();
    this.#candidates = [];
  }

  /** Restarts the probes of the addresses that have begun to fail since these verdicts. */
  *forgetNewFailuresInSteps(published: readonly ObservedAddress[]): Steps {
    const failingIn = (verdicts: readonly ObservedAddress[]): ReadonlySet<string> =>
      new Set(
        verdicts.flatMap(({ host, address, state }) => (state === "failing" ? `${host} ${address}` : [])),
      );
    const [before, now] = [failingIn(published), failingIn(yield* this.verdicts())];
    const isTrusted = (id: string): boolean => before.has(id) || !now.has(id);
    const all = this.#candidates;
    yield* this.setInSteps(
      all.map((each) => ({
        ...each,
        addresses: each.addresses.filter((address) => isTrusted(`${each.host} ${address}`)),
      })),
    );
    yield* this.setInSteps(all);
  }

  *verdicts(): Steps<readonly ObservedAddress[]> {
    const verdicts: ObservedAddress[] = [];
    for (const { host, namespace, check, addresses } of this.#candidates) {
      const verdictOf = this.#checks.verdictsOf(this.#keyOf(namespace));
      for (const address of addresses) {
        const { state = "unknown", cause } = verdictOf(host, address, this.#permitted(check)) ?? {};
        verdicts.push({
          host,
          address,
          state: state === "disabled" ? "notAllowed" : state,
          ...(cause && { cause }),
        });
        yield;
      }
    }
    return verdicts;
  }

  /** Without permission to read bodies, the status code is still checked. Headers from a peer are never sent. */
  #permitted(check: HealthCheck): HealthCheck {
    if (check.http === undefined) return check;
    const { body, headers: _headers, ...http } = check.http;
    const readsBody = body !== undefined && !this.#checks.forbiddenOptions(check).includes("body");
    return { ...check, http: { ...http, ...(readsBody && { body }) } };
  }

  /** The part before the slash is the tenant among which probes are shared. */
  #keyOf(namespace: string): string {
    return `${this.#geoTag}:${namespace}/${this.#zone}`;
  }
}
