import { challengePrefix, validatedName, type ExplainedChallenge } from "../decide/acme-challenge.ts";
import type { Explanation } from "../decide/explanation.ts";
import { canonicalName } from "../names/dns-name.ts";

/** Adds the challenges of a host, or those at a challenge name, to its explanation. */
export function withChallenges(explanation: Explanation, all: readonly ExplainedChallenge[]): Explanation {
  const host = canonicalName(explanation.host);
  const validated = validatedName(host) ?? host.replace(/^\*\./, "");
  const challenges = all.filter(({ name }) =>
    [`${challengePrefix}${validated}`, `*.${validated}`].includes(name),
  );
  if (challenges.length === 0) return explanation;
  const { knownHosts: _knownHosts, problem, ...known } = explanation;
  // A challenge name is not expected to have a Gslb.
  const isHost = validatedName(host) === undefined;
  return { ...known, ...(isHost && problem !== undefined && { problem }), challenges };
}
