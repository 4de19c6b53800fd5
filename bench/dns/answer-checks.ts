import { queryUdp } from "./query-udp.ts";
import { benchQuestion, expectedHeaders } from "./bench-question.ts";
import type { QuestionKind } from "./bench-question.ts";
import { seededRandom } from "./seeded-random.ts";

export interface WatchOptions {
  readonly port: number;
  readonly hosts: number;
  readonly kinds: readonly QuestionKind[];
}

/** Sends one query of each kind and describes the wrong answers. Returns an empty list if all are correct. */
export async function wrongAnswers(options: WatchOptions, seed: number): Promise<string[]> {
  const draw = seededRandom(seed);
  const wrong: string[] = [];
  for (const kind of options.kinds) {
    const question = benchQuestion(kind, options.hosts, draw);
    const expected = expectedHeaders[kind];
    const answer = await queryUdp(options.port, question, 3000);
    const header = answer?.header;
    if (header === undefined) {
      wrong.push(`${question.name} ${question.type}: no answer`);
    } else if (
      header.rcode !== expected.rcode ||
      header.truncated ||
      header.authoritative !== expected.authoritative ||
      !expected.answers.includes(header.answers) ||
      (expected.authorities === "some" && header.authorities === 0)
    ) {
      wrong.push(`${question.name} ${question.type} (${kind}): ${JSON.stringify(header)}`);
    }
  }
  return wrong;
}

/**
 * Checks answers a few times a second while `load` runs, so that a server that refuses queries does not get a score.
 */
export async function checkAnswersDuring<T>(
  options: WatchOptions,
  load: Promise<T>,
): Promise<{ readonly result: T; readonly checked: number; readonly wrong: readonly string[] }> {
  let over = false;
  const finished = load.finally(() => (over = true));
  finished.catch(() => undefined); // awaited below
  const wrong: string[] = [];
  let checked = 0;
  while (!over) {
    const found = await wrongAnswers(options, checked + 1);
    // The last checks may finish after the load has ended. They still count.
    wrong.push(...found);
    checked += options.kinds.length;
    await new Promise((resolve) => setTimeout(resolve, 150));
  }
  return { result: await finished, checked, wrong };
}
