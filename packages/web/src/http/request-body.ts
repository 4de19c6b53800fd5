import type { HttpRequest } from "@meridian/runtime";

/** The request's body as JSON, or `undefined` if it is not valid JSON in UTF-8. */
export function jsonBody(request: HttpRequest): unknown {
  try {
    return JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(request.body));
  } catch {
    return undefined;
  }
}

/** A request that has the wrong shape. */
class BadRequest extends Error {
  readonly code = "Usage";
}

/** Reads the fields of a JSON object. Every method throws an error with the code `Usage` for a wrong type. */
export class Fields {
  readonly #values: Readonly<Record<string, unknown>>;

  /** Rejects unknown fields, so that a misspelled `hosts` does not drain every host. */
  constructor(value: unknown, names: readonly string[]) {
    if (typeof value !== "object" || value === null || Array.isArray(value))
      throw new BadRequest(`expected a JSON object with the fields ${names.join(", ")}`);
    const unknown = Object.keys(value).find((name) => !names.includes(name));
    if (unknown !== undefined)
      throw new BadRequest(`unknown field ${JSON.stringify(unknown)}; expected ${names.join(", ")}`);
    this.#values = value as Record<string, unknown>;
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  object(name: string, names: readonly string[]): Fields {
    return new Fields(this.#values[name], names);
  }

  text(name: string): string {
    const value = this.#values[name];
    if (typeof value === "string") return value;
    throw new BadRequest(`${name} must be a string`);
  }

  optionalText(name: string): string | undefined {
    return this.has(name) ? this.text(name) : undefined;
  }

  texts(name: string): readonly string[] {
    const value = this.#values[name];
    if (Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === "string"))
      return value;
    throw new BadRequest(`${name} must be a list of one or more strings`);
  }

  oneOf<const T>(name: string, choices: readonly T[]): T {
    const value = choices.find((choice) => choice === this.#values[name]);
    if (value !== undefined) return value;
    throw new BadRequest(`${name} must be one of ${choices.join(", ")}`);
  }
}
