import { Optional } from "@marcbachmann/cel-js";
import {
  validateDns1035Label,
  validateDns1123Label,
  validateDns1123Subdomain,
  validateLabelValue,
  validateQualifiedName,
} from "../../../names.ts";
import { isBase64, matchesFormat } from "../../value-formats.ts";
import type { CelLibrary } from "./library.ts";

type Validate = (text: string) => string[];

class Format {
  readonly validate: Validate;
  constructor(validate: Validate) {
    this.validate = validate;
  }
}

/** A prefix of a generated name may end with a dash. */
const prefix =
  (validate: Validate): Validate =>
  (text) =>
    validate(text.replace(/(?<=.)-$/, "a"));

const schemaFormat =
  (format: string, error: string): Validate =>
  (text) =>
    matchesFormat(format, text) ? [] : [error];

const formats: ReadonlyMap<string, Format> = new Map(
  Object.entries<Validate>({
    dns1123Label: validateDns1123Label,
    dns1123Subdomain: validateDns1123Subdomain,
    dns1035Label: validateDns1035Label,
    dns1123LabelPrefix: prefix(validateDns1123Label),
    dns1123SubdomainPrefix: prefix(validateDns1123Subdomain),
    dns1035LabelPrefix: prefix(validateDns1035Label),
    qualifiedName: validateQualifiedName,
    labelValue: validateLabelValue,
    uri: schemaFormat("uri", "invalid URI for request"),
    uuid: schemaFormat("uuid", "does not match the UUID format"),
    byte: (text) => (isBase64(text) ? [] : ["invalid base64"]),
    date: schemaFormat("date", "invalid date"),
    datetime: schemaFormat("datetime", "invalid datetime"),
  }).map(([name, validate]) => [name, new Format(validate)]),
);

/** Kubernetes' format library: `format.uuid().validate(text)` returns the errors, or no value if there are none. */
export const formatLibrary: CelLibrary = {
  types: { Format },
  functions: {
    ...Object.fromEntries(
      Array.from(formats, ([name, format]) => [`__format_${name}(): Format`, () => format]),
    ),
    "__format_named(string): optional<Format>": (name: string) => Optional.of(formats.get(name)),
    "Format.validate(string): optional<list<string>>": (format: Format, text: string) => {
      const errors = format.validate(text);
      return Optional.of(errors.length === 0 ? undefined : errors);
    },
  },
};
