import { encodeUtf8 } from "./utf8.ts";

/**
 * Name validation. Each validator returns error messages in kube-apiserver's wording, or an empty array if the name is
 * valid. Lengths are in bytes.
 */

/** Validates an RFC 1123 DNS label, as used for namespaces and port names. Returns the error messages. */
export function validateDns1123Label(text: string): string[] {
  const errors = tooLongRule(text, dnsLabelBytesMax);
  if (dns1123Label.test(text)) return errors;
  return [...errors, dns1123Subdomain.test(text) ? "must not contain dots" : dns1123LabelRule];
}

/** Validates an RFC 1123 DNS subdomain, as used for most object names. Returns the error messages. */
export function validateDns1123Subdomain(text: string): string[] {
  const errors = tooLongRule(text, dnsSubdomainBytesMax);
  return dns1123Subdomain.test(text) ? errors : [...errors, dns1123SubdomainRule];
}

/**
 * Validates an RFC 1035 DNS label, which starts with a letter, as used for service names. Returns the error messages.
 */
export function validateDns1035Label(text: string): string[] {
  const errors = tooLongRule(text, dnsLabelBytesMax);
  return dns1035Label.test(text) ? errors : [...errors, dns1035LabelRule];
}

/** Validates a wildcard host: `*.` followed by a DNS subdomain (RFC 1034 §4.3.3). Returns the error messages. */
export function validateWildcardDns1123Subdomain(text: string): string[] {
  const errors = tooLongRule(text, dnsSubdomainBytesMax);
  const valid = text.startsWith("*.") && dns1123Subdomain.test(text.slice(2));
  return valid ? errors : [...errors, wildcardRule];
}

/**
 * Validates a label or annotation key: a name of at most 63 bytes, with an optional prefix of a DNS subdomain and `/`.
 * Returns the error messages.
 */
export function validateQualifiedName(text: string): string[] {
  const parts = text.split("/");
  if (parts.length > 2) return [qualifiedNameRule];
  const errors: string[] = [];
  const name = parts.at(-1) ?? "";
  const prefix = parts.length === 2 ? parts[0] : undefined;
  if (prefix === "") errors.push("prefix part must be non-empty");
  else if (prefix !== undefined) {
    errors.push(...validateDns1123Subdomain(prefix).map((rule) => `prefix part ${rule}`));
  }
  if (name === "") errors.push("name part must be non-empty");
  else errors.push(...tooLongRule(name, dnsLabelBytesMax).map((rule) => `name part ${rule}`));
  if (!qualifiedNamePart.test(name)) errors.push(`name part ${qualifiedNamePartRule}`);
  return errors;
}

/** Validates a label value, which may be empty and has at most 63 bytes. Returns the error messages. */
export function validateLabelValue(text: string): string[] {
  const errors = tooLongRule(text, dnsLabelBytesMax);
  return text === "" || qualifiedNamePart.test(text) ? errors : [...errors, labelValueRule];
}

/**
 * Validates a finalizer name: a qualified name with a domain prefix, or one of the three standard finalizers. Returns
 * the error messages.
 */
export function validateFinalizerName(text: string): string[] {
  const errors = validateQualifiedName(text);
  if (errors.length > 0 || text.includes("/") || standardFinalizers.has(text)) return errors;
  return ["name is neither a standard finalizer name nor is it fully qualified"];
}

/** Validates a URL path segment, which must not be `.` or `..`, or contain `/` or `%`. Returns the error messages. */
export function validatePathSegmentName(text: string): string[] {
  if (text === "." || text === "..") return [`may not be '${text}'`];
  return ["/", "%"].filter((char) => text.includes(char)).map((char) => `may not contain '${char}'`);
}

/** Validates a ConfigMap or Secret key. Returns the error messages. */
export function validateConfigMapKey(text: string): string[] {
  const errors = tooLongRule(text, dnsSubdomainBytesMax);
  if (!/^[-._a-zA-Z0-9]+$/.test(text)) errors.push(configMapKeyRule);
  if (text === "." || text === "..") errors.push(`must not be '${text}'`);
  else if (text.startsWith("..")) errors.push("must not start with '..'");
  return errors;
}

/**
 * Generates a name from a `generateName` prefix by appending five random characters, truncating the prefix to fit 63
 * bytes. The suffix has no vowels, so it cannot spell words. `random` must return numbers in [0, 1).
 */
export function generatedName(prefix: string, random: () => number): string {
  let suffix = "";
  for (let i = 0; i < generatedSuffixLength; i++) {
    suffix += generatedAlphabet[Math.floor(random() * generatedAlphabet.length)] ?? generatedAlphabet[0];
  }
  return prefix.slice(0, dnsLabelBytesMax - generatedSuffixLength) + suffix;
}

const dnsLabelBytesMax = 63;
const dnsSubdomainBytesMax = 253;
const generatedSuffixLength = 5;
const generatedAlphabet = "bcdfghjklmnpqrstvwxz2456789";
const standardFinalizers = new Set(["orphan", "foregroundDeletion", "kubernetes"]);

const dns1123LabelPattern = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
const dns1123SubdomainPattern = `${dns1123LabelPattern}(\\.${dns1123LabelPattern})*`;
const dns1035LabelPattern = "[a-z]([-a-z0-9]*[a-z0-9])?";
const qualifiedNamePattern = "([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]";

const dns1123Label = new RegExp(`^${dns1123LabelPattern}$`);
const dns1123Subdomain = new RegExp(`^${dns1123SubdomainPattern}$`);
const dns1035Label = new RegExp(`^${dns1035LabelPattern}$`);
const qualifiedNamePart = new RegExp(`^${qualifiedNamePattern}$`);

const dns1123LabelRule = patternRule(
  "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character",
  dns1123LabelPattern,
  ["my-name", "123-abc"],
);
const dns1123SubdomainRule = patternRule(
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character",
  dns1123SubdomainPattern,
  ["example.com"],
);
const dns1035LabelRule = patternRule(
  "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character",
  dns1035LabelPattern,
  ["my-name", "abc-123"],
);
const wildcardRule = patternRule(
  "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character",
  `\\*\\.${dns1123SubdomainPattern}`,
  ["*.example.com"],
);
const qualifiedNamePartRule = patternRule(
  "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character",
  qualifiedNamePattern,
  ["MyName", "my.name", "123-abc"],
);
const qualifiedNameRule = `a qualified name ${qualifiedNamePartRule} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`;
const labelValueRule = patternRule(
  "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character",
  `(${qualifiedNamePattern})?`,
  ["MyValue", "my_value", "12345"],
);
const configMapKeyRule = patternRule(
  "a valid config key must consist of alphanumeric characters, '-', '_' or '.'",
  "[-._a-zA-Z0-9]+",
  ["key.name", "KEY_NAME", "key-name"],
);

function patternRule(rule: string, pattern: string, examples: readonly string[]): string {
  const list = examples.map((example) => `'${example}', `).join(" or ");
  return `${rule} (e.g. ${list}regex used for validation is '${pattern}')`;
}

function tooLongRule(text: string, bytesMax: number): string[] {
  return utf8Length(text) > bytesMax ? [`must be no more than ${bytesMax} bytes`] : [];
}

/** Returns the length of a string in UTF-8 bytes. */
export function utf8Length(text: string): number {
  return /[\u0080-\uffff]/.test(text) ? encodeUtf8(text).length : text.length;
}
