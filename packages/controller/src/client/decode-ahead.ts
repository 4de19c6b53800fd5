import type { Backpressure } from "@meridian/runtime";
import { freeBytes } from "@meridian/runtime/internal";
import { largeObjectBytes } from "../large-objects.ts";
import type { ObjectReading } from "./object-reading.ts";
import type { SlicedJsonParser } from "./sliced-json.ts";
import type { RawWatch } from "./watch-stream.ts";
import type { RawWatchEvent } from "./wire-format.ts";

/** Beyond this, the watch pauses. */
const waitingBytesMax = 2 ** 20;

/** Decodes the large objects of a JSON watch in slices before it passes them on. Later events wait, to keep the order. */
export function decodeAhead(
  watch: RawWatch,
  parser: Pick<SlicedJsonParser, "parse">,
  signal?: AbortSignal,
): RawWatch {
  const waiting: RawWatchEvent[] = [];
  let waitingBytes = 0;
  let resume: (() => void) | undefined;
  const closing = new AbortController();
  const close = (): void => {
    waiting.length = 0;
    closing.abort();
    resume?.();
    watch.close();
  };
  // Do not pause for one event, or for consecutive updates of one object, which are merged.
  const isOneObject = (): boolean =>
    waiting.length < 2 || (waiting.length === 2 && isReplacedBy(waiting[0]!, waiting[1]!));
  const isFull = (): boolean => waitingBytes > waitingBytesMax && !isOneObject();
  const release = (event: RawWatchEvent): void => {
    waitingBytes -= bytesOf(event);
    if ("reading" in event) freeBytes(event.reading.octets);
  };
  const read: RawWatch["read"] = async (onEvent, onSkipped, backpressure) => {
    let decoding: Promise<void> | undefined;
    let failure: { readonly error: unknown } | undefined;
    const fail = (error: unknown): void => {
      failure = { error };
      close();
    };
    const passOnFirst = (decoded: unknown): void => {
      const event = waiting.shift()!;
      try {
        const withObject = "reading" in event ? { ...event, reading: { ...event.reading, decoded } } : event;
        if (onEvent(withObject) !== "stop") return;
        // A stream error came after this event, so the reader must not see it.
        failure = undefined;
        close();
      } catch (error) {
        fail(error);
      } finally {
        release(event);
      }
    };
    const decodeAll = async (): Promise<void> => {
      for (let [event] = waiting; event !== undefined; [event] = waiting) {
        let decoded: unknown;
        if ("reading" in event && bytesOf(event) > largeObjectBytes) {
          const options = { isFrozen: true, signal: closing.signal };
          // The reader finds invalid JSON itself when it decodes the bytes.
          decoded = await parser.parse(event.reading.octets, options).catch(() => undefined);
        }
        if (!closing.signal.aborted) passOnFirst(decoded);
        if (!isFull()) resume?.();
      }
      decoding = undefined;
    };
    const take = (event: RawWatchEvent): "stop" | void => {
      if (closing.signal.aborted) return "stop";
      if (waiting.length === 0 && bytesOf(event) <= largeObjectBytes) return onEvent(event);
      // Only the last can be replaced: otherwise later versions would overtake it. The first is being decoded.
      if (waiting.length > 1 && isReplacedBy(waiting.at(-1)!, event)) release(waiting.pop()!);
      waiting.push("reading" in event ? { ...event, reading: copyOf(event.reading) } : event);
      waitingBytes += bytesOf(event);
      decoding ??= decodeAll();
    };
    const untilRoom: Backpressure = () =>
      isFull() ? new Promise((resolve) => (resume = resolve)) : backpressure?.();
    const onAbort = (): void => {
      if (waiting.length > 0) fail(signal?.reason);
    };
    signal?.addEventListener("abort", onAbort);
    // The events that arrived before a stream error are still passed on. The reader's own error about one replaces it.
    await watch.read(take, onSkipped, untilRoom).catch((error: unknown) => (failure ??= { error }));
    await decoding;
    signal?.removeEventListener("abort", onAbort);
    if (failure !== undefined) throw failure.error;
  };
  return { read, close };
}

function isReplacedBy(earlier: RawWatchEvent, later: RawWatchEvent): boolean {
  return (
    earlier.type === "MODIFIED" && later.type === "MODIFIED" && earlier.reading.key === later.reading.key
  );
}

function bytesOf(event: RawWatchEvent): number {
  return "reading" in event ? event.reading.end - event.reading.start : 0;
}

function copyOf({
  octets,
  start,
  end,
  format,
  key,
  version,
  uidStart,
  uidEnd,
}: ObjectReading): ObjectReading {
  const uid =
    uidEnd > uidStart ? { uidStart: uidStart - start, uidEnd: uidEnd - start } : { uidStart: 0, uidEnd: 0 };
  return {
    octets: Buffer.from(octets.subarray(start, end)),
    start: 0,
    end: end - start,
    format,
    key,
    version,
    ...uid,
  };
}
