import { readBody, type Clock, type HttpBody } from "@meridian/runtime";

/** Decoding a larger object takes several milliseconds, so other I/O is handled before the result is processed. */
export const largeObjectBytes: number = 256 * 1024;

/** Yields twice, because after an I/O callback the first yield can end before the event loop polls again. */
export function yieldToIo(clock: Pick<Clock, "after">): Promise<void> {
  return new Promise((resolve) => clock.after(0, () => void clock.after(0, resolve)));
}

/** Beyond this, held chunks are passed on at once, because `readBody` has no backpressure. */
const heldBytesMax = 4 * 2 ** 20;

/**
 * Like `readBody`, but while `isInLargeObject`, chunks wait for the next event loop iteration. Otherwise the object would be
 * decoded in the I/O callback, ahead of the events that other watches have received.
 */
export async function readBodyYielding(
  body: HttpBody,
  {
    clock,
    take,
    isInLargeObject,
  }: {
    readonly clock: Pick<Clock, "after">;
    readonly take: (chunk: Uint8Array) => void;
    readonly isInLargeObject: () => boolean;
  },
): Promise<void> {
  let held: { readonly chunks: Uint8Array[]; bytes: number; readonly cancel: () => void } | undefined;
  const release = (): void => {
    const chunks = held?.chunks ?? [];
    held?.cancel();
    held = undefined;
    for (const chunk of chunks) take(chunk);
  };
  try {
    await new Promise<void>((resolve, reject) => {
      const onIteration = (): void => {
        try {
          release();
        } catch (error) {
          reject(error);
        }
      };
      readBody(body, (chunk) => {
        if (held === undefined && !isInLargeObject()) return take(chunk);
        held ??= { chunks: [], bytes: 0, cancel: clock.after(0, onIteration) };
        held.chunks.push(new Uint8Array(chunk));
        if ((held.bytes += chunk.length) > heldBytesMax) release();
      }).then(resolve, reject);
    });
    release();
  } finally {
    held?.cancel();
  }
}
