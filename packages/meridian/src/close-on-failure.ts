import { ClosingStack } from "@meridian/runtime";

/** Runs a start-up. If it fails, closes what it has opened so far. Otherwise its result owns the stack. */
export async function closeOnFailure<T>(start: (closing: ClosingStack) => Promise<T>): Promise<T> {
  const closing = new ClosingStack();
  try {
    return await start(closing);
  } catch (error) {
    await closing.close();
    throw error;
  }
}
