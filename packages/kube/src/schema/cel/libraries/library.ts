/**
 * A set of CEL functions and the opaque types that they use. A function in a namespace is declared under its name in
 * rewritten expressions: `__sets_contains` for `sets.contains`.
 */
export interface CelLibrary {
  readonly types?: Readonly<Record<string, new (...args: never[]) => object>>;
  /** Handlers by signature. A method's handler gets the receiver as its first argument. */
  readonly functions: Readonly<Record<string, (...args: never[]) => unknown>>;
}

/** Quotes the start of a string for an error message. */
export function quoteExcerpt(text: string): string {
  return JSON.stringify(text.slice(0, 64));
}

/** Returns -1, 0 or 1. */
export function compare<T>(a: T, b: T): bigint {
  return a < b ? -1n : a > b ? 1n : 0n;
}
