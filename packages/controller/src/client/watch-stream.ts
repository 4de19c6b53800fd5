import type { ObjectLike } from "@meridian/kube";
import { messageOf, readBody, type Backpressure, type HttpBody } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import type { DeadlineSignal } from "../deadline-signal.ts";
import { ApiError, isApiError } from "./api-error.ts";
import { ContainerScanner } from "./container-scanner.ts";
import { decodeJsonStream, documentBytesMaxDefault, documentStart } from "./json-stream.ts";
import { withLimitedMaps, type MapLimit } from "./map-limit.ts";
import type { RequestSubject } from "./request-subject.ts";
import type { WatchEvent, WatchStream } from "./requests.ts";
import { WatchEventReader, parseWatchEvent } from "./watch-event-reader.ts";
import type { RawWatchEvent, WireFormatOfKind, WireReader } from "./wire-format.ts";

export interface WatchBody {
  readonly body: HttpBody;
  /** Aborts the request. The stream takes ownership of it. */
  readonly deadline: DeadlineSignal;
  readonly subject: RequestSubject;
  /** The format of the events. Absent for JSON. */
  readonly format?: WireFormatOfKind | undefined;
}

/** An open watch whose objects are not decoded. */
export interface RawWatch {
  /**
   * Calls `onEvent` for each event as it arrives, and resolves when the stream ends or `onEvent` returns `stop`. Calls
   * `onSkipped` instead for an event of an unknown type or of another kind. Call this only once.
   * `backpressure` pauses the watch, but events that have already been received can still follow.
   *
   * @throws the same errors as a `WatchStream`, and any error from `onEvent`
   */
  read(
    onEvent: (event: RawWatchEvent) => "stop" | void,
    onSkipped?: () => void,
    backpressure?: Backpressure,
  ): Promise<void>;
  close(): void;
}

/** Reads decoded events from a watch response. */
export function openWatchStream<T extends ObjectLike>(source: WatchBody): WatchStream<T> {
  const end = endOf(source);
  async function* events(): AsyncGenerator<WatchEvent<T>, void, undefined> {
    try {
      for await (const document of decodeJsonStream(source.body)) {
        const event = parseWatchEvent<T>(document);
        if (event !== undefined) yield event;
      }
    } catch (error) {
      if (end.closed) return;
      throw streamError(error, source);
    } finally {
      end.close();
    }
  }
  return { close: end.close, [Symbol.asyncIterator]: events };
}

/** Reads undecoded events from a watch response. */
export function openRawWatch(
  source: WatchBody,
  type: { readonly kind: string; readonly namespaced: boolean },
): RawWatch {
  const end = endOf(source);
  return {
    close: end.close,
    async read(onEvent, onSkipped = () => {}, backpressure) {
      const take = (event: RawWatchEvent | undefined): "stop" | void => {
        if (event === undefined) return onSkipped();
        if (onEvent(event) !== "stop") return undefined;
        // Abort the request now instead of draining the body.
        end.close();
        return "stop";
      };
      const reader = source.format?.watchReader(take) ?? jsonWatchReader(type, take);
      const push = (chunk: Uint8Array): void => {
        if (!end.closed) reader.push(chunk);
      };
      try {
        await readBody(source.body, push, backpressure);
        if (!end.closed) reader.finish();
      } catch (error) {
        if (end.closed) return;
        throw streamError(error, source);
      } finally {
        end.close();
      }
    },
  };
}

function jsonWatchReader(
  type: { readonly kind: string; readonly namespaced: boolean },
  onEvent: (event: RawWatchEvent | undefined) => "stop" | void,
): WireReader<void> {
  const reader = new WatchEventReader(type);
  return new ContainerScanner({
    containerBytesMax: documentBytesMaxDefault,
    between: documentStart,
    onContainer: (span) => onEvent(reader.read(span)),
  });
}

/** Returns an idempotent `close` for the request, and whether it has been called. */
function endOf({ deadline, subject }: WatchBody): { readonly closed: boolean; readonly close: () => void } {
  let closed = false;
  return {
    get closed() {
      return closed;
    },
    close: () => {
      if (closed) return;
      closed = true;
      deadline.abort(
        new ApiError({ subject, reason: "Closed", message: "the watch was closed by the caller" }),
      );
    },
  };
}

function streamError(error: unknown, { deadline, subject }: WatchBody): unknown {
  if (deadline.signal.aborted) return deadline.signal.reason;
  if (isApiError(error)) return error;
  const reason = error instanceof ControllerError ? error.code : "TruncatedResponse";
  return new ApiError({ subject, reason, message: messageOf(error), cause: error });
}

/** Applies `limitMaps` to each event of a watch. */
export function withMapLimit(watch: RawWatch, limit: MapLimit | undefined): RawWatch {
  if (limit === undefined) return watch;
  return {
    close: () => watch.close(),
    read: (onEvent, onSkipped, backpressure) =>
      watch.read(
        (event) =>
          "reading" in event
            ? withLimitedMaps(event.reading, limit, (reading) => onEvent({ ...event, reading }))
            : onEvent(event),
        onSkipped,
        backpressure,
      ),
  };
}
