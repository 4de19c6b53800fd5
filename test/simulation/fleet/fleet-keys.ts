import type { Tag } from "./fleet-map.ts";

/** The TSIG key for zone transfers between peers, shared by every cluster that has a key. */
export const fleetKeyText: string = keyFile("meridian-peers", "bWVyaWRpYW4gc2ltdWxhdGVkIGZsZWV0IGtleSAwMQ==");

/** The TSIG key file with which a cluster updates the parent zones. */
export function parentKeyText(tag: Tag): string {
  return keyFile(parentKeyName(tag), btoa(`the key of ${tag} for its parent zones`));
}

export function parentKeyName(tag: Tag): string {
  return `${tag}-key`;
}

function keyFile(name: string, secret: string): string {
  return `key "${name}" { algorithm hmac-sha256; secret "${secret}"; };`;
}
