import { resolve } from "node:path";
import { parseBoolean, parseChoice, parseNumber, type Endpoint, type NumberRange } from "@meridian/runtime";
import { isYamlNull, readYaml, YamlError, type YamlNode } from "@meridian/runtime/yaml";
import { networkFromText } from "../../index.ts";
import { endpointFromText } from "../node/listen-endpoint.ts";
import { canonicalName } from "./canonical-name.ts";
import type { NamedFile } from "./dns-settings.ts";

const problemsMax = 100;

/**
 * A YAML or JSON configuration file and the errors found in it. Each error is one line with the file, line number and
 * key path. No message quotes a value that could be secret.
 */
export class ConfigDocument {
  readonly problems: string[] = [];
  readonly root: ConfigValue;
  /** The folder that relative paths are resolved against. */
  readonly folder: string;
  readonly #file: string;

  /** @param options.file the file name to show in messages */
  constructor(text: string | Uint8Array, options: { readonly file: string; readonly folder: string }) {
    this.#file = options.file;
    this.folder = options.folder;
    let root: YamlNode = { kind: "map", line: 1, entries: [] };
    try {
      root = readYaml(text, { keepDuplicateKeys: true });
    } catch (error) {
      if (!(error instanceof YamlError)) throw error;
      this.report(this.place("", error.line), error.reason);
    }
    this.root = new ConfigValue(this, root, "");
  }

  /** Formats a location as the prefix of a message: `dns.yaml:12: zones[0].file`. */
  place(path: string, line: number): string {
    return `${this.#file}:${line}${path === "" ? "" : `: ${path}`}`;
  }

  report(place: string, message: string): void {
    if (this.problems.length < problemsMax) this.problems.push(`${place}: ${message}`);
  }
}

/**
 * A value in the file. If it has the wrong type, each accessor reports an error and returns `undefined` or is empty.
 */
export class ConfigValue {
  readonly #source: ConfigDocument;
  readonly #node: YamlNode;
  readonly #path: string;

  constructor(source: ConfigDocument, node: YamlNode, path: string) {
    this.#source = source;
    this.#node = node;
    this.#path = path;
  }

  /** The value's location, as the prefix of a message. */
  get at(): string {
    return this.#source.place(this.#path, this.#node.line);
  }

  problem(message: string): undefined {
    this.#source.report(this.at, message);
    return undefined;
  }

  isOff(): boolean {
    return parseChoice(this.#scalar(), ["off", "false", "no"]) !== undefined;
  }

  /** The entries of a mapping. Unknown and duplicate keys are reported. */
  fields(known: readonly string[]): ReadonlyMap<string, ConfigValue> {
    const found = new Map<string, ConfigValue>();
    if (this.#node.kind !== "map") {
      this.problem(`must be a mapping; valid keys: ${known.join(", ")}`);
      return found;
    }
    for (const { key: name, label, line, value } of this.#node.entries) {
      const path = this.#path === "" ? label : `${this.#path}.${label}`;
      const place = this.#source.place(path, line);
      if (!known.includes(name)) this.#source.report(place, `unknown key; valid keys: ${known.join(", ")}`);
      else if (found.has(name)) this.#source.report(place, "duplicate key; keep one");
      // A null value counts as absent, so that a setting can be blanked out.
      else if (!isYamlNull(value)) found.set(name, new ConfigValue(this.#source, value, path));
    }
    return found;
  }

  /** The non-empty items of a list. */
  items(): readonly ConfigValue[] {
    if (this.#node.kind !== "list") {
      this.problem("must be a list; start each item with - or enclose the items in [ ]");
      return [];
    }
    const items = this.#node.items.map(
      (node, index) => new ConfigValue(this.#source, node, `${this.#path}[${index}]`),
    );
    const filled = items.filter((item) => item.#node.kind !== "scalar" || item.#scalar() !== "");
    // An empty list can mean "no restriction", so if all items are empty, keep them for the caller to report.
    return filled.length > 0 ? filled : items;
  }

  texts(): readonly string[] {
    return this.items().flatMap((item) => item.text() ?? []);
  }

  /** A non-empty string without surrounding whitespace. Numbers and booleans are taken as written. */
  text(): string | undefined {
    const text = this.#scalar();
    return text.trim() || text || this.problem("must be a non-empty string");
  }

  /** A host name in lower case, without the trailing dot. */
  hostName(): string | undefined {
    const text = this.text();
    return text && canonicalName(text);
  }

  number(range: NumberRange): number | undefined {
    const { min, max, whole = true } = range;
    return (
      parseNumber(this.#scalar(), range) ??
      this.problem(`must be a ${whole ? "whole " : ""}number from ${min} to ${max}`)
    );
  }

  boolean(): boolean | undefined {
    return parseBoolean(this.#scalar()) ?? this.problem("must be true or false");
  }

  oneOf<T extends string>(values: readonly T[]): T | undefined {
    return parseChoice(this.#scalar(), values) ?? this.problem(`must be one of ${values.join(", ")}`);
  }

  /** A file or folder path, resolved to an absolute one. */
  file(): NamedFile | undefined {
    const path = this.text();
    return path === undefined ? undefined : { path: resolve(this.#source.folder, path), at: this.at };
  }

  /** `192.0.2.1:53`, `[2001:db8::1]:53` or, for a listener with `wildcard`, `:53`. */
  endpoint(options?: { readonly wildcard: boolean }): Endpoint | undefined {
    return (
      endpointFromText(this.#scalar(), options) ??
      this.problem("must be an address and a port, for example 192.0.2.1:53 or [2001:db8::1]:53")
    );
  }

  /** A CIDR prefix or a single address. */
  network(): string | undefined {
    const text = this.text();
    if (text === undefined) return undefined;
    const network = networkFromText(text);
    return typeof network === "string" ? this.problem(network) : text;
  }

  /** The value as written; empty for a list or mapping. */
  #scalar(): string {
    return this.#node.kind === "scalar" ? this.#node.text : "";
  }
}
