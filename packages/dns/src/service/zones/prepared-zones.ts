import { messageOf } from "@meridian/runtime";
import {
  foldNameText,
  TransferPolicy,
  type AccessRule,
  type NotifyTarget,
  type Primary,
  type SigningKeys,
  type UpdateRule,
  type Zone,
} from "../../index.ts";
import type { FileZoneSettings, SecondaryZoneSettings, ServerSettings } from "../config/dns-settings.ts";
import type { DnsCredentials } from "../read-credentials.ts";

/** A primary zone that has been loaded and validated, but not applied yet. */
export interface PreparedFileZone {
  readonly settings: FileZoneSettings;
  readonly zone: Zone;
  /** Changes when the zone file changes. */
  readonly stamp: string;
  /** Whether the zone was just read, rather than reused from the served zones. */
  readonly isNew: boolean;
  readonly signing: SigningKeys | undefined;
  readonly notify: readonly NotifyTarget[];
}

export interface PreparedSecondary {
  readonly settings: SecondaryZoneSettings;
  /** In lower case, without the trailing dot. */
  readonly origin: string;
  readonly primaries: readonly Primary[];
  readonly notify: readonly NotifyTarget[];
}

export type PreparedZone = PreparedFileZone | PreparedSecondary;

export function originOf(prepared: PreparedZone): string {
  return "zone" in prepared ? prepared.zone.origin : prepared.origin;
}

/** Resolves the TSIG keys and CA certificates that a secondary zone refers to. */
export function prepareSecondary(
  settings: SecondaryZoneSettings,
  credentials: DnsCredentials,
  problems: string[],
): PreparedSecondary | undefined {
  const primaries = settings.primaries.map(({ tls, ...server }): Primary => {
    if (tls === undefined) return withKey(server, credentials);
    const caPem = tls.ca && credentials.cas.get(tls.ca.path);
    return { ...withKey(server, credentials), tls: { serverName: tls.serverName, caPem } };
  });
  try {
    const origin = foldNameText(settings.origin);
    return { settings, origin, primaries, notify: serversOf(settings.notify, credentials) };
  } catch (error) {
    problems.push(`${settings.at}: origin is not a valid domain name: ${messageOf(error)}`);
    return undefined;
  }
}

export function serversOf(
  servers: readonly ServerSettings[],
  credentials: DnsCredentials,
): readonly NotifyTarget[] {
  return servers.map((server) => withKey(server, credentials));
}

/** @throws DnsError if a grant is invalid */
export function transferPolicyOf(prepared: readonly PreparedZone[]): TransferPolicy {
  return new TransferPolicy(
    prepared.map((zone): AccessRule => ({
      zone: originOf(zone),
      allow: zone.settings.transfers.map(({ key, clients }) => ({ key: key?.name, clients })),
    })),
  );
}

export function updateRulesOf({ updates }: FileZoneSettings): readonly UpdateRule[] {
  return (updates?.rules ?? []).map(({ key, ...rule }) => ({ ...rule, key: key.name }));
}

function withKey({ address, port, key }: ServerSettings, { keys }: DnsCredentials): NotifyTarget {
  return { address, port, key: key && keys.get(foldNameText(key.name)) };
}
