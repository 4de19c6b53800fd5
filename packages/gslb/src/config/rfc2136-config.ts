import { canonicalName, hostNameProblem } from "../names/dns-name.ts";
import { parseServerAddress, type EnvironmentReader, type ServerAddress } from "./environment-reader.ts";

/** The servers and TSIG keys for writing the delegation to parent zones by dynamic update (RFC 2136). */
export interface Rfc2136Config {
  /** `MERIDIAN_RFC2136_SERVERS`: the primary servers, in order. If empty, each parent zone's SOA record names one. */
  readonly servers: readonly ServerAddress[];
  /** `MERIDIAN_RFC2136_KEY_FILE`: a file of keys, used in addition to those in Secrets. */
  readonly keyFile: string | undefined;
  /** `MERIDIAN_RFC2136_KEYS`: canonical key names by parent zone. */
  readonly keyNames: ReadonlyMap<string, string>;
  /** `MERIDIAN_RFC2136_UNSIGNED`: send updates without TSIG, for primaries that authorize by source address. */
  readonly unsigned: boolean;
}

const dependentVariables = [
  "MERIDIAN_RFC2136_KEY_FILE",
  "MERIDIAN_RFC2136_KEYS",
  "MERIDIAN_RFC2136_UNSIGNED",
];

/** The value of `MERIDIAN_RFC2136_SERVERS` that selects the primary named in the parent zone's SOA record. */
const soaKeyword = "soa";

/** Reads the `MERIDIAN_RFC2136_` variables. Returns `undefined` if no server is configured. */
export function parseRfc2136Config(reader: EnvironmentReader): Rfc2136Config | undefined {
  const servers = "MERIDIAN_RFC2136_SERVERS";
  if (!reader.isSet(servers)) {
    for (const variable of dependentVariables.filter((each) => reader.isSet(each)))
      reader.refuse(variable, `be used with ${servers}; set that to the parent zone's primary server`);
    return undefined;
  }
  const keyFile = reader.text("MERIDIAN_RFC2136_KEY_FILE");
  const unsigned = reader.flag("MERIDIAN_RFC2136_UNSIGNED", false);
  const keyNames = parseKeyNames(reader);
  if (unsigned && (keyFile !== "" || keyNames.size > 0))
    reader.refuse(
      "MERIDIAN_RFC2136_UNSIGNED",
      "be false when MERIDIAN_RFC2136_KEY_FILE or MERIDIAN_RFC2136_KEYS is set",
    );
  return { servers: parseServers(reader), keyFile: keyFile || undefined, keyNames, unsigned };
}

function parseServers(reader: EnvironmentReader): readonly ServerAddress[] {
  const items = reader.list("MERIDIAN_RFC2136_SERVERS", "10.0.0.53,[2001:db8::53]:5353");
  if (items.length === 1 && items[0]?.toLowerCase() === soaKeyword) return [];
  return items.flatMap((item) => {
    const server = parseServerAddress(item, 53);
    if (server === undefined || item.toLowerCase() === soaKeyword)
      reader.refuse(
        "MERIDIAN_RFC2136_SERVERS",
        `be either ${soaKeyword} or a comma-separated list of host or host:port, for example 10.0.0.53,[2001:db8::53]:5353`,
        item,
      );
    return server ?? [];
  });
}

function parseKeyNames(reader: EnvironmentReader): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const item of reader.list("MERIDIAN_RFC2136_KEYS", "example.com=eu-key,example.org=other-key")) {
    const [zone = "", key = "", ...more] = item.split("=").map((part) => part.trim());
    if (more.length > 0 || hostNameProblem(zone) !== undefined || hostNameProblem(key) !== undefined)
      reader.refuse(
        "MERIDIAN_RFC2136_KEYS",
        "be a comma-separated list of zone=key, for example example.com=eu-key,example.org=other-key",
        // A key pasted as algorithm:name:secret must not reach the log.
        item.replace(/:.*/s, ":[hidden]"),
      );
    else names.set(canonicalName(zone), canonicalName(key));
  }
  return names;
}
