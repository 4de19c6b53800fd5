/** Structured fields of one log line. Never put a secret here. */
export type LogFields = Readonly<Record<string, unknown>>;

/**
 * A structured logger. Messages are constant strings and all variable data goes in fields, so lines can be aggregated.
 *
 * `error`: an operator must act. `warn`: degraded, but recovers by itself. `info`: a state change. `debug`: anything
 * else.
 */
export interface Logger {
  error(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  debug(message: string, fields?: LogFields): void;
  /** A logger that adds `fields` to each of its lines. */
  child(fields: LogFields): Logger;
}

/** A logger that discards everything. */
export const silentLogger: Logger = {
  error() {},
  warn() {},
  info() {},
  debug() {},
  child: () => silentLogger,
};
