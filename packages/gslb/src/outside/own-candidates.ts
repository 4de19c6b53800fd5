import { parseObjectKey } from "@meridian/kube";
import * as v from "valibot";
import type { HealthCheck } from "../decide/health/health-check-settings.ts";
import type { HostCheck } from "../decide/health/health-check-plan.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { canonicalName } from "../names/dns-name.ts";
import { areSameLists, type Steps } from "../tasks/steps.ts";
import { groupBy } from "../text/group-by.ts";
import { candidateAddressesMax, candidateSchema, type Candidate } from "./observer-report.ts";

interface ZoneCandidate extends Candidate {
  readonly zone: string;
}

type CheckedHosts = readonly Pick<HostPlan, "host" | "zone" | "check">[];

/** The addresses that this cluster asks the others to probe. */
export class OwnCandidates {
  /** By the Gslb's key. */
  readonly #requested = new Map<string, readonly ZoneCandidate[]>();
  /** By zone. It is computed when it is next read after a change. */
  readonly #zones = new Map<
    string,
    { readonly offered: readonly Candidate[]; readonly overLimit: ReadonlySet<string> }
  >();
  readonly #onLimitChange: (host: string) => void;
  #isOutdated = false;

  /** @param onLimitChange called for a host that the limit has begun or ceased to exclude */
  constructor(onLimitChange: (host: string) => void) {
    this.#onLimitChange = onLimitChange;
  }

  get isEmpty(): boolean {
    return this.#requested.size === 0;
  }

  /** Only the last step changes anything. @returns whether the Gslb's candidates have changed */
  *setInSteps(key: string, hosts: CheckedHosts): Steps<boolean> {
    const candidates = yield* candidatesOf(key, hosts);
    if (yield* areSameLists(candidates, this.#requested.get(key) ?? [])) return false;
    if (candidates.length === 0) this.#requested.delete(key);
    else this.#requested.set(key, candidates);
    return (this.#isOutdated = true);
  }

  hosts(): readonly string[] {
    return [...this.#requested.values()].flat().map(({ host }) => host);
  }

  /** A zone's candidates within the limit. It is the same array until a candidate changes. */
  of(zone: string): readonly Candidate[] {
    if (this.#isOutdated) this.#recompute();
    return this.#zones.get(zone)?.offered ?? none;
  }

  /** As of the last call of `of`. */
  isOverLimit(host: string, zone: string): boolean {
    return this.#zones.get(zone)?.overLimit.has(host) === true;
  }

  #recompute(): void {
    const excluded = (): ReadonlySet<string> =>
      new Set([...this.#zones.values()].flatMap(({ overLimit }) => [...overLimit]));
    const before = excluded();
    this.#isOutdated = false;
    this.#zones.clear();
    for (const requested of groupBy([...this.#requested.values()].flat(), ({ zone }) => zone)) {
      const offered = withinLimit(requested);
      const overLimit = new Set(requested.map(({ host }) => host));
      for (const { host } of offered) overLimit.delete(host);
      this.#zones.set(requested[0].zone, { offered, overLimit });
    }
    const after = excluded();
    for (const host of [...before, ...after])
      if (before.has(host) !== after.has(host)) this.#onLimitChange(host);
  }
}

const none: readonly Candidate[] = [];

function* candidatesOf(key: string, hosts: CheckedHosts): Steps<readonly ZoneCandidate[]> {
  const { namespace = "" } = parseObjectKey(key);
  const candidates: ZoneCandidate[] = [];
  for (const { host, zone, check } of hosts) {
    if (check?.settings.isFromOutside !== true) continue;
    const candidate = {
      host: canonicalName(host),
      zone: canonicalName(zone),
      namespace,
      check: outsideCheck(check),
      addresses: check.addresses.map(({ address }) => address),
      failing: check.addresses.flatMap(({ address, outside }) =>
        outside?.isFailing === true ? address : [],
      ),
    };
    // One invalid candidate, such as one without addresses, would make the observers reject the whole report.
    if (v.is(candidateSchema, candidate)) candidates.push(candidate);
    yield;
  }
  return candidates;
}

/** The check that observers run. */
function outsideCheck({ settings, addresses }: HostCheck): HealthCheck {
  const { http, proxyProtocol, isFromOutside: _always, ...common } = settings;
  // If the local probe bypasses the load balancer, its header replaces the one that the load balancer adds.
  const needsHeader =
    proxyProtocol !== undefined && !addresses.some(({ staysInCluster = false }) => staysInCluster);
  const check = { ...common, ...(needsHeader && { proxyProtocol }) };
  // Header values stay in this cluster, and the response without them would prove nothing.
  if (http === undefined || http.headers !== undefined) return { ...check, protocol: "tcp" };
  return { ...check, http };
}

/** Applies the limit of one zone. Namespaces with fewer addresses go first, so that a large one cannot displace them. */
function withinLimit(candidates: readonly ZoneCandidate[]): readonly Candidate[] {
  const sizeOf = (group: readonly Candidate[]): number =>
    group.reduce((sum, { addresses }) => sum + addresses.length, 0);
  const sorted = candidates.toSorted((a, b) => (a.host < b.host ? -1 : 1));
  let count = 0;
  return groupBy(sorted, ({ namespace }) => namespace)
    .map((group) => ({ group, size: sizeOf(group) }))
    .sort((a, b) => a.size - b.size)
    .flatMap(({ group }) => group)
    .filter(({ addresses }) => (count += addresses.length) <= candidateAddressesMax)
    .map(({ zone: _zone, ...candidate }) => candidate);
}
