import { isNotFound } from "@meridian/kube";

/** Resolves with `undefined` on 404 NotFound. Other errors are rethrown. */
export async function absentIfNotFound<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}
