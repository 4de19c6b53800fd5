import type { ListMeta, ResourceType } from "@meridian/kube";
import { messageOf, readBody, type Clock } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import { ApiError, isApiError } from "./api-error.ts";
import { readListStream } from "./list-stream.ts";
import { ObjectReader } from "./object-reader.ts";
import type { JsonSpan, ObjectReading } from "./object-reading.ts";
import { idleTimeout } from "./idle-timeout.ts";
import { deadlineExceeded, type Exchange, type Transport } from "./transport.ts";
import { responseFormat } from "./wire-format.ts";

export interface RawListReader {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly transport: Transport;
  readonly type: ResourceType;
  readonly onItem: (item: ObjectReading) => void;
}

export interface RawListRequest {
  readonly exchange: Exchange;
  readonly signal: AbortSignal | undefined;
  /** Timeout for the response headers, and then for each gap between chunks. */
  readonly deadlineMs: number;
}

/** Sends a list request and streams its items. @throws ApiError; the reason of the caller's signal */
export async function readRawList(reader: RawListReader, request: RawListRequest): Promise<ListMeta> {
  const { clock, transport, type } = reader;
  const { exchange, deadlineMs } = request;
  const { subject } = exchange;
  using deadline = deadlineSignal(clock, { signal: request.signal });
  using idle = idleTimeout(clock, deadlineMs, () => deadline.abort(deadlineExceeded(subject, deadlineMs)));
  const { signal } = deadline;
  const endsAtMs = clock.monotonicMs() + deadlineMs;
  const response = await transport.openWithRetries(exchange, { signal, endsAtMs });
  idle.touch();
  const format = responseFormat(exchange.format, response.headers);
  try {
    if (format !== undefined) {
      const list = format.listReader(reader.onItem);
      await readBody(response.body, (chunk) => {
        idle.touch();
        list.push(chunk);
      });
      return list.finish();
    }
    const objects = new ObjectReader({ namespaced: type.namespaced });
    const onItem = (span: JsonSpan): void => {
      const reading = objects.read(span);
      if (reading !== undefined) reader.onItem(reading);
    };
    return await readListStream(response.body, onItem, () => idle.touch());
  } catch (cause) {
    if (signal.aborted) throw signal.reason;
    if (isApiError(cause)) throw cause;
    const reason = cause instanceof ControllerError ? cause.code : "Unreachable";
    throw new ApiError({ subject, reason, message: messageOf(cause), cause });
  }
}
