/** The attributes of a span. Never put a secret here. */
export type SpanAttributes = Readonly<Record<string, string | number | boolean>>;

/** A traced operation. It ends once, successfully or with an error, and may have child spans. */
export interface Span {
  child(name: string, attributes?: SpanAttributes): Span;
  set(attributes: SpanAttributes): void;
  /** Ends the span, as failed if `error` is given. Only the first call has an effect. */
  end(error?: unknown): void;
}

/** Creates spans, which record how long operations take. */
export interface Tracer {
  /** Starts the root span of a new trace. */
  start(name: string, attributes?: SpanAttributes): Span;
}

const silentSpan: Span = { child: () => silentSpan, set() {}, end() {} };

/** A tracer that records nothing. */
export const silentTracer: Tracer = { start: () => silentSpan };

/** Runs synchronous `work` and ends the span when it returns or throws. */
export function tracedNow<T>(span: Span, work: () => T): T {
  try {
    const result = work();
    span.end();
    return result;
  } catch (error) {
    span.end(error);
    throw error;
  }
}

/** Runs asynchronous `work` and ends the span when it resolves or rejects. */
export async function traced<T>(span: Span, work: (span: Span) => Promise<T>): Promise<T> {
  try {
    const result = await work(span);
    span.end();
    return result;
  } catch (error) {
    span.end(error ?? new Error("rejected without a reason"));
    throw error;
  }
}
