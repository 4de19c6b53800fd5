import type { LogFields, Logger } from "@meridian/runtime";
import { printable } from "@meridian/runtime/internal";
import { destination, pino, type DestinationStream, type Logger as Pino } from "pino";

/** `json` for log collectors, `pretty` for a terminal. */
export type LogFormat = "json" | "pretty";

export interface LogOptions {
  readonly format: LogFormat;
  readonly level: "debug" | "info" | "warn" | "error";
  /** Receives the lines instead of the file descriptor. */
  readonly write?: (line: string) => void;
  /** 1 is standard output; 2, the default, standard error. */
  readonly fd?: 1 | 2;
}

/** Fields with these names are redacted, at the top level and one level down. */
const secretFields = ["token", "authorization", "password", "privateKeyPem", "privateKey", "kubeconfig"];

/** The limit on buffered output while the disk or pipe is full. Further lines are dropped. */
const unwrittenBytesMax = 2 * 2 ** 20;
/** While a pipe is full, this much is buffered. Beyond that, a write waits for the reader, so that a burst loses no line. */
const backlogBytesMax = 2 ** 20;
/** Writes stop waiting after this long, until the reader has caught up. A stalled reader must not prevent failovers. */
const waitTimeoutMs = 500;
const retryMs = 10;
const exitTimeoutMs = 2_000;

/** Loggers share the buffer of a file descriptor, so that one's line cannot land inside another's. */
const outputs = new Map<1 | 2, DestinationStream>();

/** Implements `Logger` with pino. Writes are synchronous unless the pipe is full, so that a crash rarely loses lines. */
export function pinoLogger(options: LogOptions): Logger {
  const { write, fd = 2 } = options;
  const onDropped = (lines: number): void =>
    root.error({ lines }, "log lines were dropped, because the log could not be written in time");
  const sink: DestinationStream =
    write === undefined ? outputs.getOrInsertComputed(fd, () => standardOutput(fd, onDropped)) : { write };
  const stream =
    options.format === "json"
      ? sink
      : {
          write: (line: string): void => {
            sink.write(prettyLine(line));
          },
        };
  const root: Pino = pino(
    {
      level: options.level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: errorFields },
      redact: { paths: secretFields.flatMap((name) => [name, `*.${name}`]), censor: "[hidden]" },
    },
    stream,
  );
  return wrap(root);
}

/** pino's error serializer, without repeating a cause that the message already includes. */
function errorFields(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  let message = error.message;
  for (let cause = error.cause; cause instanceof Error; cause = cause.cause)
    if (!message.includes(cause.message)) message += `: ${cause.message}`;
  return { ...pino.stdSerializers.err(error), message };
}

/** Ignores write errors, so that an unwritable log does not stop the server. */
function standardOutput(fd: 1 | 2, onDropped: (lines: number) => void): DestinationStream {
  // Opening Node's own stream makes a pipe non-blocking.
  void Reflect.get(process, fd === 1 ? "stdout" : "stderr");
  let retry: NodeJS.Timeout | undefined;
  let exitDeadlineMs: number | undefined;
  let waitDeadlineMs: number | undefined;
  let droppedLines = 0;
  const flush = (): void => {
    retry = undefined;
    process.off("exit", flushAtExit);
    sink.write("");
  };
  const flushAtExit = (): void => {
    exitDeadlineMs = performance.now() + exitTimeoutMs;
    flush();
  };
  // Returning true blocks the thread for 100 ms, which would delay failovers after every burst of lines.
  const retryEAGAIN = (_error: Error, writingBytes: number, queuedBytes: number): boolean => {
    if (exitDeadlineMs !== undefined) return performance.now() < exitDeadlineMs;
    if (retry === undefined) process.on("exit", flushAtExit);
    retry ??= setTimeout(flush, retryMs).unref();
    if (writingBytes + queuedBytes <= backlogBytesMax) return false;
    waitDeadlineMs ??= performance.now() + waitTimeoutMs;
    return performance.now() < waitDeadlineMs;
  };
  const sink = destination({ fd, sync: true, maxLength: unwrittenBytesMax, retryEAGAIN });
  sink.on("error", () => {});
  sink.on("drop", () => droppedLines++);
  sink.on("drain", () => {
    // The event is delivered later, when the pipe can be full again.
    if (retry !== undefined) return;
    const lines = droppedLines;
    waitDeadlineMs = undefined;
    droppedLines = 0;
    if (lines > 0) onDropped(lines);
  });
  return sink;
}

function wrap(inner: Pino): Logger {
  return {
    error: (message, fields) => inner.error(fields ?? {}, message),
    warn: (message, fields) => inner.warn(fields ?? {}, message),
    info: (message, fields) => inner.info(fields ?? {}, message),
    debug: (message, fields) => inner.debug(fields ?? {}, message),
    child: (fields: LogFields) => wrap(inner.child(fields)),
  };
}

/**
 * Formats a JSON log line as `10:08:55.123 INFO  message key=value`. An error with a code or reason shows only its
 * message; any other is followed by its stack.
 */
export function prettyLine(json: string): string {
  const { time, level, msg, ...fields } = JSON.parse(json) as Record<string, unknown>;
  const stacks: string[] = [];
  const shown = Object.entries(fields).map(([name, field]) => {
    const value = isError(field) ? field.message : field;
    if (isError(field) && field.code === undefined && field.reason === undefined)
      stacks.push(...field.stack.split("\n"));
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return `${name}=${/[\s"]/.test(text) && typeof value === "string" ? JSON.stringify(value) : text}`;
  });
  const head = [String(time).slice(11, 23), String(level).toUpperCase().padEnd(5), String(msg)];
  return `${[[...head, ...shown].join(" "), ...stacks].map(printable).join("\n")}\n`;
}

interface ErrorField {
  readonly message: string;
  readonly stack: string;
  readonly code?: unknown;
  readonly reason?: unknown;
}

function isError(field: unknown): field is ErrorField {
  const { message, stack } = (field ?? {}) as Partial<ErrorField>;
  return typeof message === "string" && typeof stack === "string";
}
