import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";

/** A query, and its expected addresses or error code. */
export interface Expectation {
  readonly server: string;
  readonly name: string;
  readonly answer: string;
}

/** Sends one query from a new port and never retries, like a k8gb peer. @returns what is wrong with the answer */
async function mismatch({ server, name, answer }: Expectation): Promise<string | undefined> {
  const resolver = new Resolver({ timeout: 5_000, tries: 1 });
  resolver.setServers([server]);
  const actual = await resolver.resolve4(name).then(
    (addresses) => addresses.toSorted().join(),
    (error: NodeJS.ErrnoException) => error.code,
  );
  return actual === answer
    ? undefined
    : `${new Date().toISOString()} ${name} at ${server}: ${actual}, expected ${answer}`;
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
  const timer = setInterval(
    () => results.push(mismatch(expectations[results.length % expectations.length]!)),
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
