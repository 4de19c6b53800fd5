import assert from "node:assert/strict";
import { isStatusError, type Status } from "@meridian/kube";

/** The expected Status of a failed request. */
export interface ExpectedRefusal {
  readonly code: number;
  readonly reason: string;
  /** Must occur in the server's message. */
  readonly says?: RegExp;
}

/** An error that carries the server's Status. */
export type Refusal = Error & { readonly status: Status };

/** Asserts that a request fails with the expected Status, and returns the error. */
export async function refusal(request: Promise<unknown>, expected: ExpectedRefusal): Promise<Refusal> {
  const outcome = await request.then(
    (answer) => ({ answer }),
    (error: unknown) => ({ error }),
  );
  if (!("error" in outcome)) assert.fail(`expected an error, but got ${JSON.stringify(outcome.answer)}`);
  const { error } = outcome;
  if (!isStatusError(error)) throw error;
  const { code, reason } = expected;
  assert.deepEqual({ code: error.code, reason: error.reason }, { code, reason }, error.message);
  if (expected.says !== undefined) assert.match(error.status.message ?? "", expected.says);
  return error;
}
