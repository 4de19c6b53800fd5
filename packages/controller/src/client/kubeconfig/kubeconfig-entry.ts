import { isJsonObject } from "@meridian/kube";
import { decodeText, parseBoolean, trimPassword } from "@meridian/runtime";
import { invalidKubeconfig } from "./invalid-kubeconfig.ts";
import { resolvePath } from "./kubeconfig-path.ts";

/** The name and source file of a kubeconfig entry. */
export interface EntryPlace {
  /** `user "admin"`, for messages. */
  readonly label: string;
  readonly name: string;
  readonly path?: string;
  readonly folder?: string;
}

/** A context, cluster or user in a kubeconfig. Fields are validated when read. Empty strings count as absent. */
export class KubeconfigEntry {
  readonly place: EntryPlace;
  readonly #fields: Readonly<Record<string, unknown>>;

  /** @throws ControllerError `InvalidKubeconfig` if `fields` is not a mapping */
  constructor(fields: unknown, place: EntryPlace) {
    if (!isJsonObject(fields)) throw invalidKubeconfig(`${place.label} must be a mapping`, place);
    this.#fields = fields;
    this.place = place;
  }

  has(field: string): boolean {
    const value = this.#fields[field];
    return value !== undefined && value !== null && value !== "";
  }

  /** @throws ControllerError `InvalidKubeconfig` if the value is not a string */
  text(field: string): string | undefined {
    const value = this.#fields[field];
    if (value === undefined || value === null || value === "") return undefined;
    if (typeof value !== "string") throw this.invalid(`${field} must be a string; put it in quotes`);
    if (value.includes("\ufffd")) throw this.invalid(`${field} has invalid UTF-8; save the file as UTF-8`);
    // The value of an exec plugin's environment variable may be a password too.
    if (field === "value") return value;
    return (field === "password" ? trimPassword(value) : value.trim()) || undefined;
  }

  flag(field: string): boolean {
    const value = this.#fields[field] ?? false;
    const flag = typeof value === "string" ? parseBoolean(value) : value;
    if (typeof flag !== "boolean") throw this.invalid(`${field} must be true or false`);
    return flag;
  }

  texts(field: string): readonly string[] {
    const value = this.#fields[field] ?? [];
    if (!Array.isArray(value) || !value.every((item) => typeof item === "string")) {
      throw this.invalid(`${field} must be a list of strings`);
    }
    return value;
  }

  /** Reads a file path and resolves it against the kubeconfig's directory. */
  file(field: string): string | undefined {
    const path = this.text(field);
    return path === undefined ? undefined : resolvePath(this.place.folder, path);
  }

  /** Reads and decodes a base64 field. */
  decoded(field: string): string | undefined {
    const value = this.text(field);
    return value === undefined ? undefined : decodeText(Buffer.from(value, "base64"), { lossy: true });
  }

  /** Reads a nested mapping. */
  entry(field: string): KubeconfigEntry | undefined {
    const value = this.#fields[field];
    if (value === undefined || value === null) return undefined;
    return new KubeconfigEntry(value, { ...this.place, label: `${field} of ${this.place.label}` });
  }

  /** Reads a list of mappings. */
  items(field: string): readonly KubeconfigEntry[] {
    const value = this.#fields[field] ?? [];
    if (!Array.isArray(value)) throw this.invalid(`${field} must be a list`);
    return value.map(
      (item: unknown) =>
        new KubeconfigEntry(item, { ...this.place, label: `an entry in ${field} of ${this.place.label}` }),
    );
  }

  /** Reads a field without validating it. */
  value(field: string): unknown {
    return this.#fields[field];
  }

  fields(): readonly string[] {
    return Object.keys(this.#fields);
  }

  invalid(what: string): Error {
    return invalidKubeconfig(`${this.place.label}: ${what}`, this.place);
  }
}
