import { hostNameProblem, isInZone } from "../names/dns-name.ts";
import { memoizeOnList } from "./memoize-on-list.ts";

/** ACME servers query TXT at this prefix plus the name that they validate (RFC 8555 §8.4). */
export const challengePrefix = "_acme-challenge.";
export const challengeTtlSeconds = 5;
export const challengeLimits = {
  /** Characters in a value. A real one has 43. */
  valueLength: 255,
  /** Values for one name from one namespace of one cluster. */
  valuesPerWriter: 16,
  /** Values in a zone from one namespace of one cluster. */
  zoneValuesPerWriter: 1_000,
  /** Values in one answer. */
  valuesPerName: 64,
  /** The estimated size of the wildcard copies that one namespace of one cluster causes in a zone. */
  copyMiBPerWriter: 4,
} as const;

/** The namespace in which a record was written, and its cluster. */
export interface ChallengeWriter {
  readonly geoTag: string;
  readonly namespace: string;
  /** Whether the writer's cluster exempts the namespace from host ownership. */
  readonly isTrusted: boolean;
}

/** One TXT value for a challenge name. */
export interface Challenge extends ChallengeWriter {
  /** Canonical, with the prefix. */
  readonly name: string;
  /** TXT data in canonical presentation form. */
  readonly data: string;
}

/** A challenge value, or a refused record that could answer a challenge, as `explain` shows it. */
export interface ExplainedChallenge {
  readonly zone: string;
  readonly name: string;
  readonly type: string;
  /** A TXT value in presentation form. */
  readonly data?: string;
  /** The cluster and the namespace of its DNSEndpoint. */
  readonly geoTag: string;
  readonly namespace: string;
  /** Why this cluster does not serve it. */
  readonly refusal?: string;
}

/** Who has Gslbs for which hosts, in the whole fleet. */
export interface HostOwners {
  /**
   * The namespace of the host's Gslb by geo tag, with no namespaces if the owner is unknown. `undefined` if no Gslb
   * has the host. A wildcard is taken literally.
   */
  of(host: string): ReadonlyMap<string, string> | undefined;
  /** The hosts of Gslbs that are exactly one label below a name. The same list is returned only while their owners stay the same. */
  below(name: string): readonly string[];
  /** No wildcard host is longer. It saves lookups for the ancestors of deep names. */
  readonly wildcardLengthMax?: number;
}

/** What the rules need to know about a zone. */
export interface ChallengeZone {
  readonly zone: string;
  readonly owners: HostOwners;
}

/** The name that a challenge at this canonical name validates, or `undefined` if it is not a challenge name. */
export function validatedName(name: string): string | undefined {
  const isChallenge =
    name.startsWith(challengePrefix) && !name.endsWith(".") && hostNameProblem(name) === undefined;
  return isChallenge ? name.slice(challengePrefix.length) : undefined;
}

/** The ancestors of a name within its zone, nearest first. Both are canonical. */
export function ancestorsOf(name: string, zone: string): readonly string[] {
  const ancestors: string[] = [];
  if (!isInZone(name, zone)) return ancestors;
  const zoneAt = name.length - zone.length;
  for (let dot = name.indexOf("."); dot >= 0 && dot < zoneAt; dot = name.indexOf(".", dot + 1))
    ancestors.push(name.slice(dot + 1));
  return ancestors;
}

/**
 * Returns why a writer may not answer challenges for a name, or `undefined` if it may. One challenge name validates both
 * `name` and `*.name`, so the writer must own whichever of the two have a Gslb. If neither has, it must own the closest
 * wildcard host above the name, and the hosts for which a certificate for `*.name` would be valid.
 */
export function challengeOwnershipProblem(
  name: string,
  writer: ChallengeWriter,
  { zone, owners }: ChallengeZone,
): string | undefined {
  if (writer.isTrusted) return undefined;
  const isOwned = (host: string): boolean => owners.of(host) !== undefined;
  const named = [name, `*.${name}`].filter(isOwned);
  const closestWildcard = (): readonly string[] => {
    const { wildcardLengthMax = Infinity } = owners;
    const above = ancestorsOf(name, zone).find(
      (each) => each.length < wildcardLengthMax && isOwned(`*.${each}`),
    );
    return above === undefined ? [] : [`*.${above}`];
  };
  if (named.length > 0) return firstOwnershipProblem(named, writer, owners);
  const below = owners.below(name);
  return (
    firstOwnershipProblem(closestWildcard(), writer, owners) ??
    memoizeOnList(below, ["ownership", writer.geoTag, writer.namespace], () =>
      firstOwnershipProblem(below, writer, owners),
    )
  );
}

function firstOwnershipProblem(
  hosts: readonly string[],
  writer: ChallengeWriter,
  owners: HostOwners,
): string | undefined {
  for (const host of hosts) {
    const problem = hostOwnershipProblem(host, writer, owners);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** The Gslb in the writer's own cluster decides. If there is none, one in any other cluster does. */
export function hostOwnershipProblem(
  host: string,
  { geoTag, namespace, isTrusted }: ChallengeWriter,
  owners: HostOwners,
): string | undefined {
  const namespaces = owners.of(host);
  if (isTrusted || namespaces === undefined) return undefined;
  const deciding = [...namespaces].filter(([tag]) => tag === geoTag || !namespaces.has(geoTag));
  if (deciding.some(([, owner]) => owner === namespace)) return undefined;
  const trusted = "or in a namespace that MERIDIAN_ACME_NAMESPACES lists";
  const [first] = deciding;
  return first === undefined
    ? `it would allow a certificate for ${host}, whose Gslb is in a cluster that has not reported its namespace; create the DNSEndpoint in that cluster, ${trusted}`
    : `it would allow a certificate for ${host}, whose Gslb is in namespace ${first[1]} of cluster ${first[0]}; create the DNSEndpoint in that namespace, ${trusted}`;
}

export interface ChallengeSnapshot<T extends Challenge> extends ChallengeZone {
  /** This cluster's geo tag. */
  readonly geoTag: string;
  /** The values of all clusters. Where a writer exceeds a limit, its earlier ones are served. */
  readonly challenges: readonly T[];
  /** Describes the CNAME, NS or DNAME record that sends resolvers elsewhere for a name, if there is one. */
  readonly redirection: (name: string) => string | undefined;
  /** The size of the wildcard copies that a challenge name needs. Default: none. */
  readonly copyBytes?: (name: string) => number;
}

export interface ChallengePlan<T extends Challenge> {
  /** The TXT data to serve by name, sorted and without duplicates. */
  readonly answers: ReadonlyMap<string, readonly string[]>;
  /** This cluster's own values that it serves, by name. */
  readonly published: ReadonlyMap<string, readonly T[]>;
  /** Why each remaining value is not served. */
  readonly refusals: ReadonlyMap<T, string>;
}

/** Decides which challenge values a cluster serves for a zone, and which of them it publishes to its peers. */
export function planChallenges<T extends Challenge>(snapshot: ChallengeSnapshot<T>): ChallengePlan<T> {
  const refusals = new Map<T, string>();
  const quotas = new Map<string, WriterQuota>();
  const problemOf = challengeChecker(snapshot);
  const byName = new Map<string, Ranked<T>[]>();
  for (const challenge of snapshot.challenges) {
    const quota = quotas.get(writerId(challenge)) ?? new WriterQuota(challenge.namespace);
    quotas.set(writerId(challenge), quota);
    const problem =
      quota.problem(challenge.name) ??
      problemOf(challenge) ??
      quota.reserveCopies(challenge.name, snapshot.copyBytes);
    if (problem !== undefined) {
      refusals.set(challenge, problem);
      continue;
    }
    const ranked = byName.get(challenge.name) ?? [];
    ranked.push({ challenge, rank: quota.add(challenge.name) });
    byName.set(challenge.name, ranked);
  }
  const answers = new Map<string, readonly string[]>();
  const published = new Map<string, readonly T[]>();
  for (const [name, ranked] of byName) {
    const ordered = ranked.sort(byRank).map(({ challenge }) => challenge);
    const served = ordered.slice(0, challengeLimits.valuesPerName);
    for (const challenge of ordered.slice(served.length))
      refusals.set(challenge, `the name has ${served.length} values, the limit; delete finished challenges`);
    answers.set(name, [...new Set(served.map(({ data }) => data))].sort());
    const own = served.filter(({ geoTag }) => geoTag === snapshot.geoTag);
    if (own.length > 0) published.set(name, own);
  }
  return { answers, published, refusals };
}

/** Returns a function that finds why a value cannot be served, apart from the limits on their number. */
export function challengeChecker(
  rules: ChallengeZone & Pick<ChallengeSnapshot<Challenge>, "redirection">,
): (challenge: Challenge) => string | undefined {
  const known = new Map<string, string | undefined>();
  const nameProblem = (challenge: Challenge): string | undefined => {
    const problem = challengeOwnershipProblem(challenge.name.slice(challengePrefix.length), challenge, rules);
    if (problem !== undefined) return problem;
    const redirection = rules.redirection(challenge.name);
    return redirection && `${redirection} hides it; remove that record, or write the value where it points`;
  };
  return (challenge) => {
    if (challenge.data.length - '""'.length > challengeLimits.valueLength)
      return `the value is longer than ${challengeLimits.valueLength} characters; use the digest from the ACME client`;
    const id = `${writerId(challenge)} ${challenge.isTrusted} ${challenge.name}`;
    if (!known.has(id)) known.set(id, nameProblem(challenge));
    return known.get(id);
  };
}

interface Ranked<T extends Challenge> {
  readonly challenge: T;
  /** How many values of the same writer for the same name come before it. */
  readonly rank: number;
}

/** Takes one value from each writer in turn, so that no writer can crowd out another. The same in every cluster. */
function byRank(a: Ranked<Challenge>, b: Ranked<Challenge>): number {
  const trust = Number(b.challenge.isTrusted) - Number(a.challenge.isTrusted);
  return a.rank - b.rank || trust || (writerId(a.challenge) < writerId(b.challenge) ? -1 : 1);
}

function writerId({ geoTag, namespace }: ChallengeWriter): string {
  return `${geoTag}/${namespace}`;
}

/** Counts one writer's accepted values in a zone, in all and by name. */
export class WriterQuota {
  readonly #zoneIsFull: string;
  readonly #nameIsFull: string;
  readonly #atName = new Map<string, number>();
  #inZone = 0;
  #copyBytes = 0;

  constructor(namespace: string) {
    const full = (count: string): string =>
      `namespace ${namespace} has ${count}, the limit; delete finished challenges`;
    this.#zoneIsFull = full(`${challengeLimits.zoneValuesPerWriter} values in the zone`);
    this.#nameIsFull = full(`${challengeLimits.valuesPerWriter} values for the name`);
  }

  /** Why no further value is accepted for any name. */
  get zoneProblem(): string | undefined {
    return this.#inZone === challengeLimits.zoneValuesPerWriter ? this.#zoneIsFull : undefined;
  }

  /** Why no further value is accepted for this name. */
  problem(name: string): string | undefined {
    const isNameFull = this.#atName.get(name) === challengeLimits.valuesPerWriter;
    return this.zoneProblem ?? (isNameFull ? this.#nameIsFull : undefined);
  }

  /** Counts the wildcard copies for a name's first value. @returns why they do not fit, if they do not */
  reserveCopies(name: string, bytesOf: ((name: string) => number) | undefined): string | undefined {
    const bytes = this.#atName.has(name) ? 0 : (bytesOf?.(name) ?? 0);
    if (this.#copyBytes + bytes > challengeLimits.copyMiBPerWriter * 2 ** 20)
      return `the wildcard above it must be copied for each label in between, which would exceed the limit of ${challengeLimits.copyMiBPerWriter} MiB per namespace; delete finished challenges, or use a dnsName with fewer labels`;
    this.#copyBytes += bytes;
    return undefined;
  }

  /** @returns the number of values that the writer had for the name before */
  add(name: string): number {
    const count = this.#atName.get(name) ?? 0;
    this.#atName.set(name, count + 1);
    this.#inZone += 1;
    return count;
  }

  remove(name: string): void {
    const count = this.#atName.get(name) ?? 0;
    if (count > 1) this.#atName.set(name, count - 1);
    else this.#atName.delete(name);
    this.#inZone -= 1;
  }
}
