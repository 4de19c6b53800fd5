import { isIpv6 } from "@meridian/kube";
import { parseChoice, type Endpoint } from "@meridian/runtime";
import { familyOf } from "../names/address-family.ts";
import { parseServerAddress, type EnvironmentReader } from "./environment-reader.ts";

/** Reads `MERIDIAN_PEERS`. @param peerGeoTags the tags that it may name. Default: any. */
export function parsePeers(
  reader: EnvironmentReader,
  peerGeoTags?: readonly string[],
): ReadonlyMap<string, readonly Endpoint[]> {
  const peers = new Map<string, Endpoint[]>();
  const rule = "be a comma-separated list of geotag=address:port, for example us=127.0.1.2:5300";
  for (const item of reader.list("MERIDIAN_PEERS", "us=127.0.1.2:5300,za=127.0.1.3:5300")) {
    const equals = item.indexOf("=");
    const given = item.slice(0, Math.max(0, equals)).trim();
    const tag = parseChoice(given, peerGeoTags ?? [...peers.keys(), given]);
    const server = parseServerAddress(item.slice(equals + 1).trim(), 53);
    const isTagInvalid = peerGeoTags === undefined && !/^[a-z\d-]+$/i.test(given);
    if (server === undefined || familyOf(server.host) === undefined || isTagInvalid) {
      reader.refuse("MERIDIAN_PEERS", rule, item);
    } else if (tag === undefined) {
      reader.refuse(
        "MERIDIAN_PEERS",
        "use only geo tags of other clusters in EXT_GSLB_CLUSTERS_GEO_TAGS",
        item,
      );
    } else peers.set(tag, [...(peers.get(tag) ?? []), { address: server.host, port: server.port }]);
  }
  return peers;
}

/** Reads `MERIDIAN_WITNESSES`. */
export function parseWitnesses(reader: EnvironmentReader): readonly Endpoint[] {
  const example = "203.0.113.5,[2001:db8::5]:5353";
  const witnesses = new Map<string, Endpoint>();
  for (const item of reader.list("MERIDIAN_WITNESSES", example)) {
    const server = isIpv6(item) ? { host: item, port: 53 } : parseServerAddress(item, 53);
    if (server === undefined || familyOf(server.host) === undefined)
      reader.refuse(
        "MERIDIAN_WITNESSES",
        `be a comma-separated list of address or address:port, for example ${example}`,
        item,
      );
    // A witness that is listed twice must not vote twice.
    else witnesses.set(`${server.host} ${server.port}`, { address: server.host, port: server.port });
  }
  return [...witnesses.values()];
}
