import {
  Authority,
  createRequestPipeline,
  parseTsigKeyFile,
  parseZoneFile,
  serveDns,
  TsigKeyring,
  UpdateServer,
  type Zone,
} from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import { k8gbNameServer } from "../k8gb/k8gb-names.ts";
import { parentKeyName, parentKeyText } from "./fleet-keys.ts";
import { dnsAddressesOf, parentAddress, type BalancedZone, type Tag } from "./fleet-map.ts";
import type { FleetSettings } from "./fleet-settings.ts";

/**
 * Starts the DNS server of the parent zones, on port 53 for resolvers and on the edge port for clusters. It accepts
 * dynamic updates from each cluster for that cluster's delegation records.
 */
export async function startParentServer(runtime: Runtime, settings: FleetSettings): Promise<Authority> {
  const { random, clock, log } = runtime;
  const authority = new Authority({ random, clock });
  const zones = [...new Set(settings.zones.map((zone) => zone.parent))].map((parent) =>
    parentZone(parent, settings),
  );
  for (const zone of zones) authority.setZone(zone);
  const updates = await UpdateServer.open(runtime, {
    authority,
    zones: zones.map((zone) => ({
      zone,
      journal: `journal-of-${zone.origin}`,
      rules: rulesOf(zone, settings),
    })),
  });
  const keyring = new TsigKeyring();
  keyring.replace(settings.tags.flatMap((tag) => parseTsigKeyFile(parentKeyText(tag))));
  authority.requests = createRequestPipeline({ clock, log, keyring, authority, update: updates.handle });
  const listen = [...new Set([53, settings.edgePort])].map((port) => ({ address: parentAddress, port }));
  await serveDns(runtime, { authority, listen });
  return authority;
}

/** Whether a cluster's delegation records are in the initial zone file. */
function isPreconfigured(tag: Tag, settings: FleetSettings): boolean {
  return !settings.dynamicParent || settings.kinds[tag] === "k8gb";
}

function parentZone(parent: string, settings: FleetSettings): Zone {
  const zones = settings.zones.filter((zone) => zone.parent === parent);
  const isInside = ({ name }: BalancedZone): boolean =>
    zones.some((other) => name !== other.name && name.endsWith(`.${other.name}`));
  const preconfigured = settings.tags.filter((tag) => isPreconfigured(tag, settings));
  const lines = [
    `$ORIGIN ${parent}.`,
    `$TTL 30`,
    `@ IN SOA ns.${parent}. hostmaster.${parent}. 1 3600 600 86400 30`,
    `@ IN NS ns.${parent}.`,
    `ns IN A ${parentAddress}`,
    // A nested zone needs no NS records, because the enclosing zone has the same name servers.
    ...zones
      .filter((zone) => !isInside(zone))
      .flatMap((zone) => preconfigured.map((tag) => `${zone.name}. IN NS ${k8gbNameServer(zone, tag)}.`)),
    ...zones.flatMap((zone) =>
      preconfigured.flatMap((tag) =>
        dnsAddressesOf(tag, settings).map((address) => `${k8gbNameServer(zone, tag)}. IN A ${address}`),
      ),
    ),
  ];
  const { zone, problems = [] } = parseZoneFile(`${lines.join("\n")}\n`);
  if (zone === undefined) throw new Error(problems.map(({ message }) => message).join("; "));
  return zone;
}

/** A cluster's key may change the NS set of the balanced zones, and the addresses of its own server. */
function rulesOf(parent: Zone, settings: FleetSettings): Parameters<UpdateServer["add"]>[0]["rules"] {
  const zones = settings.zones.filter((zone) => zone.parent === parent.origin);
  return settings.tags.flatMap((tag) =>
    zones.flatMap((zone) => [
      { key: parentKeyName(tag), match: "exact" as const, name: zone.name, types: ["NS"] },
      {
        key: parentKeyName(tag),
        match: "exact" as const,
        name: k8gbNameServer(zone, tag),
        types: ["A", "AAAA"],
      },
    ]),
  );
}
