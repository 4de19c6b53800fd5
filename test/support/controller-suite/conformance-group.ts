import { after, before, describe, it } from "node:test";
import assert from "node:assert/strict";
import { CaseFixture } from "./case-fixture.ts";
import type { ServerUnderTest } from "./server-under-test.ts";

/** A check that must pass on every server. It throws on failure. */
export type ConformanceCase = (fixture: CaseFixture) => Promise<void>;

/** The cases of one subject, keyed by title. */
export interface ConformanceGroup {
  readonly subject: string;
  /** Runs the cases at the same time. They must not restart or compact the server. */
  readonly concurrent?: boolean;
  readonly cases: Readonly<Record<string, ConformanceCase>>;
}

/** A server to run the suite against. */
export interface ConformanceRun {
  readonly name: string;
  readonly open: () => Promise<ServerUnderTest>;
  /** Expected failures, as a map from `subject: case` to the reason. A listed case that passes fails the suite. */
  readonly skips: Readonly<Record<string, string>>;
  /** If set, the reason why the suite cannot run on this machine. */
  readonly absence?: string | undefined;
}

const caseTimeoutMs = 180_000;

/** Registers all cases of all groups as tests against one server. */
export function describeConformance(run: ConformanceRun, groups: readonly ConformanceGroup[]): void {
  const unused = new Set(Object.keys(run.skips));
  let server: ServerUnderTest;
  const skip = run.absence ?? false;

  describe(`the controller library on ${run.name}`, { skip }, () => {
    before(async () => {
      server = await run.open();
    });
    after(async () => {
      await server[Symbol.asyncDispose]();
    });
    for (const { subject, concurrent = false, cases } of groups) {
      describe(subject, { concurrency: concurrent }, () => {
        for (const [sentence, body] of Object.entries(cases)) {
          const name = `${subject}: ${sentence}`;
          unused.delete(name);
          const reason = run.skips[name];
          if (reason === undefined) it(name, () => runCase(server, body));
          else it(`${name} (not yet: ${reason})`, () => mustFail(server, { name, body }));
        }
      });
    }
    it("every skipped case exists", () => assert.deepEqual([...unused], []));
  });
}

/** Runs an expected failure, and fails if it passes. */
async function mustFail(
  server: ServerUnderTest,
  { name, body }: { readonly name: string; readonly body: ConformanceCase },
): Promise<void> {
  const passed = await runCase(server, body).then(
    () => true,
    () => false,
  );
  assert.ok(!passed, `${name}: it passes; remove it from the list of skips`);
}

async function runCase(server: ServerUnderTest, body: ConformanceCase): Promise<void> {
  await using fixture = await CaseFixture.open(server);
  const { clock } = fixture.runtime;
  let cancel = (): void => {};
  const deadline = new Promise<never>((_, reject) => {
    cancel = clock.after(caseTimeoutMs, () =>
      reject(new Error(`the case did not end within ${caseTimeoutMs} ms`)),
    );
  });
  try {
    await Promise.race([body(fixture), deadline]);
  } finally {
    cancel();
  }
}
