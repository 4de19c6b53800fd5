import { isNotFound } from "@meridian/kube";

/** Awaits an operation and ignores NotFound, for objects that may have been deleted concurrently. */
export async function ignoreNotFound(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}
