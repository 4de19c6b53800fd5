import { createHash } from "node:crypto";
import { parseNumber } from "@meridian/runtime";
import { canonicalName, isInZone, nameLengthMax } from "./dns-name.ts";
import { strategyOf, type GslbPolicy } from "./gslb-policy.ts";
import {
  failbackDelaySecondsMax,
  parseAddresses,
  parseFailoverOrder,
  type WhenAllDown,
} from "./traffic/traffic-annotations.ts";
import { localTargetsZone } from "./zone-names.ts";

/** The part of a Gslb's policy that a cluster publishes, so that peers without the Gslb can answer the same way. */
export type PublishedPolicy = Pick<
  GslbPolicy,
  | "strategy"
  | "strategyName"
  | "ttlSeconds"
  | "splitBrainThresholdSeconds"
  | "failbackDelaySeconds"
  | "isFailbackManual"
  | "whenAllDown"
>;

/**
 * The name of a host in the view of a zone that a cluster publishes: `app._localtargets.x` for `app.x`. A TXT record at
 * that name declares that the cluster has a Gslb for the host, and address records list its current targets.
 *
 * The name is one character longer than `localtargets-app.x`. If it would exceed the DNS limit, or the host is the zone
 * apex, the name is `-<hash>._localtargets.x` and the TXT record contains the host. This cannot collide with a plain
 * name, because no host starts with a hyphen.
 */
export function publishedName(host: string, zone: string): string {
  const name = canonicalName(host);
  const plain = `${name.slice(0, name.length - canonicalName(zone).length)}${localTargetsZone(zone)}`;
  const fits = plain.length <= nameLengthMax && name !== canonicalName(zone);
  return fits ? plain : `${hashLabel(name)}.${localTargetsZone(zone)}`;
}

/** Whether the published name fits the DNS length limit. With a very long zone, even the hashed name does not. */
export function isPublishable(host: string, zone: string): boolean {
  return publishedName(host, zone).length <= nameLengthMax;
}

/** The TXT data at the published name: the policy, plus the host if the name is hashed. */
export function publishedText(host: string, zone: string, policyText: string): string {
  const name = publishedName(host, zone);
  return publishedHost(name, zone) === undefined
    ? `${policyText} "${hostPrefix}${canonicalName(host)}"`
    : policyText;
}

/**
 * The inverse of `publishedName`. Returns `undefined` for the view's apex, for names outside the view, and for a hashed
 * name whose TXT data (`text`) does not contain the matching host.
 */
export function publishedHost(name: string, zone: string, text = ""): string | undefined {
  const suffix = `.${localTargetsZone(zone)}`;
  const canonical = canonicalName(name);
  if (!canonical.endsWith(suffix)) return undefined;
  if (!canonical.startsWith("-")) return `${canonical.slice(0, -suffix.length)}.${canonicalName(zone)}`;
  const [host] = stringsOf(text).flatMap((each) =>
    each.startsWith(hostPrefix) ? [each.slice(hostPrefix.length)] : [],
  );
  return host !== undefined && isInZone(host, zone) && publishedName(host, zone) === canonical
    ? host
    : undefined;
}

/**
 * The name in a view of TXT records that do not describe a host, such as `--cluster._localtargets.x`. It cannot collide
 * with a host's name, and older versions ignore it like any hashed name that they cannot match to a host.
 */
export function metadataName(label: string, zone: string): string {
  return `--${label}.${localTargetsZone(zone)}`;
}

/** A name in the zone of records that a replica serves from memory, or its apex if the label is empty. See `LiveZone`. */
export function liveName(label: string, zone: string): string {
  const origin = metadataName("cluster", zone);
  return label === "" ? origin : `${label}.${origin}`;
}

/** The inverse of `metadataName`, or `undefined` for any other name. */
export function metadataLabel(name: string, zone: string): string | undefined {
  const label = /^--([^.]+)\./.exec(name)?.[1]?.toLowerCase();
  return label !== undefined && metadataName(label, zone) === canonicalName(name) ? label : undefined;
}

const hostPrefix = "host=";

/** 128 bits of SHA-256. Tenants choose their hosts, so the hash must be collision-resistant. */
function hashLabel(name: string): string {
  return `-${createHash("sha256").update(name).digest("hex").slice(0, 32)}`;
}

/** The strings of TXT data in presentation form. Those with escapes are skipped. */
export function stringsOf(data: string): readonly string[] {
  return [...data.matchAll(/"([^"\\]*)"/g)].map(([, text = ""]) => text);
}

const version = "v=1";
/** A TXT string holds at most 255 octets. A longer value than this cannot be a real geo tag. */
const valueLengthMax = 200;

/**
 * Encodes a policy as TXT data in presentation form: `"v=1" "strategy=failover" "primary=eu" "threshold=60"`, with one
 * `"weight=eu:35"` per weight. A Gslb with an invalid spec has no policy and publishes only the version. The policy's
 * TTL is sent as the TTL of the record.
 */
export function publishedPolicyText(policy: PublishedPolicy | undefined): string {
  const parts = [version];
  if (policy !== undefined) {
    const { strategy, strategyName, splitBrainThresholdSeconds: threshold } = policy;
    parts.push(`strategy=${strategyName}`);
    if (strategy.type === "failover") parts.push(`primary=${encoded(strategy.primaryGeoTag)}`);
    if (threshold > 0) parts.push(`threshold=${threshold}`);
    if (strategy.type === "roundRobin")
      for (const [tag, weight] of Object.entries(strategy.weight ?? {}).sort(byTag))
        parts.push(`weight=${encoded(tag)}:${weight}`);
    parts.push(...annotatedParts(policy));
  }
  return parts.map((part) => `"${part}"`).join(" ");
}

const namespacePattern = / "namespace=([a-z0-9-]+)"/;

/** Adds the Gslb's namespace to its policy text, so that peers without the Gslb know who owns the host. */
export function withNamespace(policyText: string, namespace: string): string {
  return `${policyText} "namespace=${namespace}"`;
}

/** `undefined` if the peer runs a version that does not publish it. */
export function publishedNamespace(policyText: string): string | undefined {
  return namespacePattern.exec(policyText)?.[1];
}

export function withoutNamespace(policyText: string): string {
  return policyText.replace(namespacePattern, "");
}

/** The settings that come from annotations. Older versions ignore these keys. */
function annotatedParts(policy: PublishedPolicy): readonly string[] {
  const { strategy, failbackDelaySeconds, isFailbackManual, whenAllDown } = policy;
  const order = strategy.type === "failover" ? (strategy.order ?? []) : [];
  const addresses =
    whenAllDown?.mode === "fallback" ? [...whenAllDown.addresses.A, ...whenAllDown.addresses.AAAA] : [];
  return [
    ...order.map((tag) => `order=${tag}`),
    ...(failbackDelaySeconds === undefined ? [] : [`failback=${failbackDelaySeconds}`]),
    ...(isFailbackManual === true ? ["failback-mode=manual"] : []),
    ...(whenAllDown === undefined ? [] : [`all-down=${whenAllDown.mode}`]),
    ...addresses.toSorted().map((address) => `fallback=${address}`),
  ];
}

/** The inverse of `publishedPolicyText`. `undefined` if the version or strategy is missing or unknown. */
export function parsePublishedPolicy(data: string, ttlSeconds: number): PublishedPolicy | undefined {
  const parts = stringsOf(data);
  const values = (key: string): readonly string[] =>
    parts.flatMap((part) => (part.startsWith(`${key}=`) ? part.slice(key.length + 1) : []));
  const [strategyName = ""] = values("strategy");
  const weights = values("weight").flatMap((text): [string, number][] => {
    const [tag = "", weight = ""] = text.split(":");
    return /^\d{1,4}$/.test(weight) ? [[decoded(tag), Number(weight)]] : [];
  });
  const strategy = strategyOf(strategyName, decoded(values("primary")[0] ?? ""), weights);
  if (!parts.includes(version) || strategy === undefined) return undefined;
  const threshold = Number(values("threshold")[0] ?? 0);
  const order = parseFailoverOrder(values("order").join());
  const failbackDelaySeconds = parseNumber(values("failback")[0] ?? "", {
    min: 1,
    max: failbackDelaySecondsMax,
  });
  const whenAllDown = publishedAllDown(values("all-down")[0], values("fallback"));
  return {
    strategy: strategy.type === "failover" && order !== undefined ? { ...strategy, order } : strategy,
    ...(failbackDelaySeconds !== undefined && { failbackDelaySeconds }),
    ...(values("failback-mode").includes("manual") && { isFailbackManual: true }),
    ...(whenAllDown && { whenAllDown }),
    strategyName,
    ttlSeconds,
    splitBrainThresholdSeconds: Number.isSafeInteger(threshold) && threshold > 0 ? threshold : 0,
  };
}

function publishedAllDown(mode: string | undefined, fallback: readonly string[]): WhenAllDown | undefined {
  if (mode === "last-healthy" || mode === "all") return { mode };
  const addresses = parseAddresses(fallback.join());
  return mode === "fallback" && addresses !== undefined ? { mode, addresses } : undefined;
}

function byTag([a]: readonly [string, number], [b]: readonly [string, number]): number {
  return a < b ? -1 : 1;
}

function encoded(text: string): string {
  const value = encodeURIComponent(text);
  return value.length > valueLengthMax ? "" : value;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return "";
  }
}
