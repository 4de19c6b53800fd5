/** Maximum length of a DNS name in text form. It corresponds to 255 octets on the wire (RFC 1035 §2.3.4). */
export const nameLengthMax = 253;
/** Maximum length of a label (RFC 1035 §2.3.4). */
export const labelLengthMax = 63;

/** The form in which names are compared: lower case, without the trailing dot. */
export function canonicalName(name: string): string {
  const lower = name.toLowerCase();
  return lower.endsWith(".") ? lower.slice(0, -1) : lower;
}

/**
 * Whether `name` is at or below `zone`. Compares whole labels and ignores case, so `mycloud.example.com` is not in
 * `cloud.example.com`.
 */
export function isInZone(name: string, zone: string): boolean {
  const canonical = canonicalName(name);
  const canonicalZone = canonicalName(zone);
  return canonical === canonicalZone || canonical.endsWith(`.${canonicalZone}`);
}

/** The longest zone that contains the name, spelled as in `zones`, or `undefined` if there is none. */
export function zoneOf(name: string, zones: Iterable<string>): string | undefined {
  let longest: string | undefined;
  for (const zone of zones) {
    if (isInZone(name, zone) && (longest === undefined || zone.length > longest.length)) longest = zone;
  }
  return longest;
}

/**
 * Returns why `host` is not a valid DNS host name, or `undefined` if it is valid. Labels have 1 to 63 letters, digits,
 * hyphens and underscores, and the name has at most 253 characters. The first label may be `*`.
 */
export function hostNameProblem(host: string): string | undefined {
  const name = host.endsWith(".") ? host.slice(0, -1) : host;
  if (name === "") return "the name is empty";
  if (name.length > nameLengthMax)
    return `the name has ${name.length} characters (the limit is ${nameLengthMax})`;
  for (const [index, label] of name.split(".").entries()) {
    if (label === "") return "the name has an empty label";
    if (label.length > labelLengthMax)
      return `label ${label} has ${label.length} characters (the limit is ${labelLengthMax})`;
    if (index === 0 && label === "*") continue;
    if (!/^[a-zA-Z0-9_]([a-zA-Z0-9_-]*[a-zA-Z0-9_])?$/.test(label))
      return `label ${label} must contain only letters, digits, "-" and "_", and must not start or end with "-"${hint(label)}`;
  }
  return undefined;
}

function hint(label: string): string {
  return /[^\0-~]/.test(label) ? "; write internationalized names in Punycode (xn--...)" : "";
}

/**
 * The host that answers for a name: the name itself, or the wildcard that covers it. As in RFC 4592, that wildcard is
 * directly below the closest name that exists, and a name exists if it is a zone or has a host at or below it.
 */
export function matchingHost(given: string, zones: readonly string[], hosts: readonly string[]): string {
  const name = canonicalName(given);
  const closest = suffixesOf(name).find(
    (each) => zones.includes(each) || hosts.some((host) => isInZone(host, each)),
  );
  return closest !== name && hosts.includes(`*.${closest}`) ? `*.${closest}` : name;
}

/** A name and its ancestors, longest first. */
export function suffixesOf(name: string): readonly string[] {
  return name.split(".").map((_, index, labels) => labels.slice(index).join("."));
}
