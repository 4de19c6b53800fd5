import { createHash } from "node:crypto";
import { canonicalName, isInZone, nameLengthMax } from "../names/dns-name.ts";
import { localTargetsZone } from "../names/zone-names.ts";
import { stringsOf, valuesOf } from "./txt-data.ts";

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
  return publishedHost(name, zone) === undefined ? `${policyText} "host=${canonicalName(host)}"` : policyText;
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
  const [host] = valuesOf(stringsOf(text), "host");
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

/** 128 bits of SHA-256. Tenants choose their hosts, so the hash must be collision-resistant. */
function hashLabel(name: string): string {
  return `-${createHash("sha256").update(name).digest("hex").slice(0, 32)}`;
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

const deletedMark = ' "deleted=1"';

/** Marks the policy of a Gslb that is in its deletion grace period. */
export function withDeletedMark(policyText: string): string {
  return policyText + deletedMark;
}

export function isOfDeletedGslb(policyText: string): boolean {
  return policyText.includes(deletedMark);
}
