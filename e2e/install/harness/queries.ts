import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { traceQuery, nextClientAddress } from "./network.ts";

/** A query, and its expected addresses or error code. */
export interface Expectation {
  readonly server: string;
  readonly name: string;
  readonly answer: string;
}

/** Sends one query as a new flow and never retries, like a k8gb peer. @returns the addresses, or an error code */
export function query(
  server: string,
  name: string,
  client: string = nextClientAddress(),
): Promise<string | undefined> {
  const resolver = new Resolver({ timeout: 5_000, tries: 1 });
  resolver.setLocalAddress(client);
  resolver.setServers([server]);
  return resolver.resolve4(name).then(
    (addresses) => addresses.toSorted().join(),
    (error: NodeJS.ErrnoException) => error.code,
  );
}

/** What is wrong with the answer. */
async function mismatch({ server, name, answer }: Expectation, client?: string): Promise<string | undefined> {
  const sentAt = new Date().toISOString();
  const actual = await query(server, name, client);
  return actual === answer ? undefined : `${sentAt} ${name} at ${server}: ${actual}, expected ${answer}`;
}

export async function assertAnswers(expectations: readonly Expectation[]): Promise<void> {
  for (const expectation of expectations) assert.equal(await mismatch(expectation), undefined);
}

/** Sends the queries in turn, about 100 a second, while `action` runs. Fails if any answer is lost or differs. */
export async function underLoad(
  expectations: readonly Expectation[],
  action: () => Promise<unknown>,
): Promise<void> {
  const results: Promise<string | undefined>[] = [];
  let failures = 0;
  const check = async (expectation: Expectation): Promise<string | undefined> => {
    const client = nextClientAddress();
    const problem = await mismatch(expectation, client);
    return problem !== undefined && ++failures <= 3 ? `${problem}\n${await traceQuery(client)}` : problem;
  };
  const timer = setInterval(
    () => results.push(check(expectations[results.length % expectations.length]!)),
    10,
  );
  try {
    await action();
    // One more round checks the final state of every name.
    const end = results.length + expectations.length;
    while (results.length < end) await sleep(10);
  } finally {
    clearInterval(timer);
  }
  const wrong = (await Promise.all(results)).filter((result) => result !== undefined);
  assert.equal(
    wrong.length,
    0,
    `${wrong.length} of ${results.length} answers were wrong:\n${wrong.slice(0, 10).join("\n")}`,
  );
}
