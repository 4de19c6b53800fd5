import { canonicalName, hostNameProblem } from "../names/dns-name.ts";
import { isIpv4, isIpv6 } from "@meridian/kube";
import {
  hideUserInfo,
  parseBoolean,
  parseChoice,
  parseNumber,
  splitList,
  trimPassword,
} from "@meridian/runtime";
import { settingDefinitions } from "./setting-definitions.ts";

const secretVariables = new Set(
  settingDefinitions.filter(({ isSecret }) => isSecret).map(({ variable }) => variable),
);

/** A validation error in the settings. */
export interface ConfigProblem {
  readonly variable: string;
  readonly value: string;
  /** One line: the variable, flag or place in a file, value, rule and an example. */
  readonly message: string;
}

/** A server named in the configuration: an address or a host name, and its port. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/**
 * Maps a variable to the flag or config file location that set it, for error messages. A variable without an entry is
 * reported by its own name.
 */
export type SettingOrigins = ReadonlyMap<string, string>;

/** Reads environment variables and collects validation errors, so that all of them can be reported at once. */
export class EnvironmentReader {
  readonly problems: ConfigProblem[] = [];
  readonly #environment: Readonly<Record<string, string | undefined>>;
  readonly #origins: SettingOrigins;

  constructor(
    environment: Readonly<Record<string, string | undefined>>,
    origins: SettingOrigins = new Map(),
  ) {
    this.#environment = environment;
    this.#origins = origins;
  }

  /** Records that a variable is invalid. `rule` completes the sentence "it must ...". */
  refuse(variable: string, rule: string, value: string = this.text(variable)): void {
    const isSecret = secretVariables.has(variable);
    const shown = isSecret ? "[hidden]" : JSON.stringify(hideUserInfo(value));
    const state = value === "" ? "not set" : shown;
    const name = this.#origins.get(variable) ?? variable;
    this.problems.push({
      variable,
      value: isSecret ? "" : hideUserInfo(value),
      message: `${name} is ${state}; it must ${rule}`,
    });
  }

  /** The value without surrounding whitespace, or `fallback` if that leaves nothing. */
  text(variable: string, fallback = ""): string {
    const value = this.#environment[variable] ?? "";
    return (secretVariables.has(variable) ? trimPassword(value) : value.trim()) || fallback;
  }

  isSet(variable: string): boolean {
    return this.text(variable) !== "";
  }

  integer(variable: string, range: { fallback: number; min: number; max?: number }): number {
    const value = this.text(variable);
    if (value === "") return range.fallback;
    const number = parseNumber(value, { min: range.min, max: range.max ?? Number.MAX_SAFE_INTEGER });
    if (number !== undefined) return number;
    const limits = range.max === undefined ? `of ${range.min} or more` : `from ${range.min} to ${range.max}`;
    this.refuse(variable, `be a whole number ${limits}, for example ${range.fallback}`);
    return range.fallback;
  }

  /** A number from 0 to 1. */
  ratio(variable: string, fallback: number): number {
    const value = this.text(variable);
    if (value === "") return fallback;
    const number = parseNumber(value, { min: 0, max: 1, whole: false });
    if (number !== undefined) return number;
    this.refuse(variable, "be a number from 0 to 1, for example 0.1");
    return fallback;
  }

  flag(variable: string, fallback: boolean): boolean {
    const value = this.text(variable);
    if (value === "") return fallback;
    const flag = parseBoolean(value);
    if (flag === undefined) this.refuse(variable, "be true or false");
    return flag ?? false;
  }

  choice<T extends string>(variable: string, choices: readonly T[], fallback: T): T {
    const value = this.text(variable);
    if (value === "") return fallback;
    const found = parseChoice(value, choices);
    if (found === undefined) this.refuse(variable, `be one of ${choices.join(", ")}`);
    return found ?? fallback;
  }

  /** The trimmed, non-empty items of a comma-separated list. Duplicates are reported as an error. */
  list(variable: string, example: string): readonly string[] {
    const items = splitList(this.text(variable));
    if (new Set(items).size < items.length)
      this.refuse(variable, `not contain duplicates, for example ${example}`);
    return items;
  }
}

/** Parses `host`, `host:port` or `[v6]:port`, or returns `undefined`. A host name is returned in canonical form. */
export function parseServerAddress(text: string, portDefault: number): ServerAddress | undefined {
  const bracketed = /^\[([^\]]+)\](?::(\d+))?$/.exec(text);
  const plain = /^([^:]+)(?::(\d+))?$/.exec(text);
  const match = bracketed ?? plain;
  if (match === null) return undefined;
  const host = match[1]!;
  const port = match[2] === undefined ? portDefault : Number(match[2]);
  if (port < 1 || port > 65_535) return undefined;
  if (bracketed !== null) return isIpv6(host) ? { host, port } : undefined;
  const looksNumeric = /^[\d.]+$/.test(host);
  const valid = looksNumeric ? isIpv4(host) : hostNameProblem(host) === undefined;
  return valid ? { host: canonicalName(host), port } : undefined;
}
