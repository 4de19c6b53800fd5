import type { Verdict } from "@meridian/dns";
import { addressFamilies, type AddressFamily } from "@meridian/gslb/decide";
import { dataOf } from "../playground/probe.ts";
import type { ServingServer } from "./name-server.ts";

/** The responses to the A and AAAA queries for one name. */
export type Sample = Readonly<Record<AddressFamily, Verdict>>;

/** What one name server says about a host. */
export interface HostResponses {
  readonly server: ServingServer;
  readonly answer: Sample;
  /** The answers to queries from other source ports. */
  readonly otherAnswers?: readonly Sample[];
  /** Previous answers, if the servers differed at first. */
  readonly earlier: readonly Sample[];
  /** The cluster's own healthy addresses. */
  readonly localTargets: Sample;
  /** The TXT record with the Gslb's policy, which k8gb does not publish. */
  readonly declaration: Verdict | undefined;
  /** Whether the cluster reports a gradual drain, or a slow start of the host. */
  readonly isMoving?: boolean;
}

export interface HostProbe {
  readonly host: string;
  readonly responses: readonly HostResponses[];
  readonly waitMs: number;
}

/** The first query of a sample that got no answer. */
export function failureOf(sample: Sample): Verdict | undefined {
  return [sample.A, sample.AAAA].find(({ state }) => state !== "answered");
}

/** Sorted, because round robin rotates them. */
export function addressesOf(
  sample: Sample,
  families: readonly AddressFamily[] = addressFamilies,
): readonly string[] {
  return families.flatMap((family) => dataOf(sample[family], family)).sort();
}

/** The policies that clusters with a Gslb for the host publish. */
export function policiesOf(responses: readonly HostResponses[]): readonly string[] {
  return responses.flatMap(({ declaration }) =>
    declaration === undefined ? [] : dataOf(declaration, "TXT"),
  );
}

/** Whether each answer is drawn by weight or by the shares of a move, or chosen by location, so that two correct answers can differ. */
export function variesByQuery(responses: readonly HostResponses[]): boolean {
  if (responses.some(({ isMoving }) => isMoving)) return true;
  return policiesOf(responses).some((policy) => /"(weight=|strategy=geoip")/.test(policy));
}

/** Whether the latest answers differ in a way that the strategy does not explain. */
export function answersDiffer(responses: readonly HostResponses[]): boolean {
  const answered = responses.filter(({ answer }) => failureOf(answer) === undefined);
  const differ = (some: readonly HostResponses[], key: (answer: Sample) => unknown): boolean =>
    new Set(some.map(({ answer }) => key(answer))).size > 1;
  // k8gb has no IPv6.
  const dualStack = answered.filter(({ server }) => !server.isK8gb);
  if (variesByQuery(responses)) {
    const isEmpty = (answer: Sample): boolean => addressesOf(answer).length === 0;
    const hasIpv4 = answered.some(({ answer }) => addressesOf(answer, ["A"]).length > 0);
    return differ(hasIpv4 ? answered : dualStack, isEmpty);
  }
  return (
    differ(answered, (answer) => addressesOf(answer, ["A"]).join()) ||
    differ(dualStack, (answer) => addressesOf(answer, ["AAAA"]).join())
  );
}

/** The servers whose answer depends on the source port, because their replicas disagree. */
export function splitServers(responses: readonly HostResponses[]): readonly HostResponses[] {
  // A server without the Gslb publishes no policy, but follows that of the others.
  const { declaration, isMoving = false } = responses.find((each) => variesByQuery([each])) ?? {};
  return responses.filter((each) =>
    answersDiffer(
      [each.answer, ...(each.otherAnswers ?? [])].map((answer) => ({
        ...each,
        answer,
        declaration,
        isMoving,
      })),
    ),
  );
}
