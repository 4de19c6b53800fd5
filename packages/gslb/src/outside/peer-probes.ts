import { deepEqual } from "@meridian/kube";
import type { HealthChecks } from "../checks/health-checks.ts";
import type { HealthCheck } from "../decide/health/health-check-settings.ts";
import { groupBy } from "../text/group-by.ts";
import type { Candidate, ObservedAddress } from "./observer-report.ts";

/** Probes one peer's candidates in one zone. */
export class PeerProbes {
  readonly #checks: HealthChecks;
  readonly #geoTag: string;
  readonly #zone: string;
  #candidates: readonly Candidate[] = [];

  constructor(checks: HealthChecks, { geoTag, zone }: { readonly geoTag: string; readonly zone: string }) {
    this.#checks = checks;
    this.#geoTag = geoTag;
    this.#zone = zone;
  }

  /** How long a probe can be in flight. */
  get timeoutMs(): number {
    return this.#candidates.reduce((most, { check }) => Math.max(most, check.timeoutSeconds * 1000), 0);
  }

  /** Probes exactly these candidates. */
  set(candidates: readonly Candidate[]): void {
    const before = this.#candidates;
    if (candidates === before || deepEqual(candidates, before)) return;
    this.#candidates = candidates;
    const groups = groupBy(candidates, ({ namespace }) => namespace);
    const remaining = new Set(groups.map(([{ namespace }]) => namespace));
    for (const { namespace } of before)
      if (!remaining.has(namespace)) this.#checks.set(this.#keyOf(namespace), []);
    for (const group of groups)
      this.#checks.set(
        this.#keyOf(group[0].namespace),
        group.map(({ host, check, addresses }) => ({
          host,
          check: {
            settings: this.#permitted(check),
            addresses: addresses.map((address) => ({ address, state: "unknown" })),
          },
        })),
      );
  }

  /** Restarts the probes of the addresses that have begun to fail since these verdicts. */
  forgetNewFailures(published: readonly ObservedAddress[]): void {
    const failingIn = (verdicts: readonly ObservedAddress[]): ReadonlySet<string> =>
      new Set(
        verdicts.flatMap(({ host, address, state }) => (state === "failing" ? `${host} ${address}` : [])),
      );
    const [before, now] = [failingIn(published), failingIn(this.verdicts())];
    const isTrusted = (id: string): boolean => before.has(id) || !now.has(id);
    const all = this.#candidates;
    this.set(
      all.map((each) => ({
        ...each,
        addresses: each.addresses.filter((address) => isTrusted(`${each.host} ${address}`)),
      })),
    );
    this.set(all);
  }

  verdicts(): readonly ObservedAddress[] {
    return this.#candidates.flatMap(({ host, namespace, check, addresses }) => {
      const verdictOf = this.#checks.verdictsOf(this.#keyOf(namespace));
      return addresses.map((address) => {
        const { state = "unknown", cause } = verdictOf(host, address, this.#permitted(check)) ?? {};
        return { host, address, state: state === "disabled" ? "notAllowed" : state, ...(cause && { cause }) };
      });
    });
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
