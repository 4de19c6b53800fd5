import type { RateLimitOptions } from "./rate-limit.ts";
import type { TcpLimits } from "./tcp-sessions.ts";

/** The valid values of an option: integers in a range, or a boolean. */
export type OptionRange = { readonly min: number; readonly max: number } | "boolean";

/** Valid values of each response rate limiting option. */
export const rateLimitRanges: Readonly<Record<keyof RateLimitOptions, OptionRange>> = {
  perSecond: { min: 1, max: 1_000_000 },
  errorsPerSecond: { min: 1, max: 1_000_000 },
  slip: { min: 0, max: 100 },
  ipv4PrefixBits: { min: 8, max: 32 },
  ipv6PrefixBits: { min: 16, max: 128 },
  accountsMax: { min: 1_024, max: 16_777_216 },
  logOnly: "boolean",
  exemptLoopback: "boolean",
};

/** Valid values of each TCP limit. */
export const tcpLimitRanges: Readonly<Record<keyof TcpLimits, OptionRange>> = {
  idleMs: { min: 100, max: 6_553_500 },
  connectionsMax: { min: 1, max: 1_000_000 },
  connectionsPerClientMax: { min: 1, max: 1_000_000 },
  questionsMax: { min: 1, max: Number.MAX_SAFE_INTEGER },
  questionOctetsMax: { min: 512, max: 65_535 },
};
