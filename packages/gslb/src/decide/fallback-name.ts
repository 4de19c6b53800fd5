import { canonicalName } from "../names/dns-name.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { fallbackNameAnnotation, fallbackNameOf, withoutFallbackName } from "../policy/when-all-down.ts";

/** Why DNS does not allow a host to be an alias of its fallback name. Other records at the host are found by the `RecordIndex`. */
export function fallbackNameProblem(
  policy: PublishedPolicy | undefined,
  { host: given, zone }: { readonly host: string; readonly zone: string | undefined },
): string | undefined {
  const name = fallbackNameOf(policy?.whenAllDown);
  if (name === undefined) return undefined;
  const host = canonicalName(given);
  const ignored = `annotation ${fallbackNameAnnotation} is ignored for ${host} because`;
  if (host === canonicalName(zone ?? ""))
    return `${ignored} a zone apex cannot have a CNAME record; use meridian/fallback-addresses for it`;
  const isLoop = name === host || (host.startsWith("*.") && name.endsWith(host.slice(1)));
  return isLoop ? `${ignored} ${name} would be an alias of itself; use a name outside the host` : undefined;
}

export function withoutAlias(policy: PublishedPolicy): PublishedPolicy {
  const { whenAllDown: given, ...others } = policy;
  const whenAllDown = given && withoutFallbackName(given);
  return { ...others, ...(whenAllDown && { whenAllDown }) };
}
