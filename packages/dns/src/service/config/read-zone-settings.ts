import type { UpdateRule } from "../../index.ts";
import type { ConfigValue } from "./config-document.ts";
import type {
  FileZoneSettings,
  GrantSettings,
  KeyReference,
  SecondaryZoneSettings,
  ServerSettings,
  SigningSettings,
  ZoneSettings,
} from "./dns-settings.ts";
import { readChoice } from "./read-choice.ts";

const commonKeys = ["origin", "transfers", "notify"] as const;
const fileZoneKeys = ["file", "choices", "updates", "journal", "signing"] as const;
const secondaryZoneKeys = ["primaries", "copyFolder"] as const;
type Fields = ReadonlyMap<string, ConfigValue>;

export function readZones(value: ConfigValue): readonly ZoneSettings[] {
  const items = value.items();
  if (items.length === 0) value.problem("is empty; list at least one zone");
  return items.flatMap((item) => readZone(item) ?? []);
}

function readZone(value: ConfigValue): ZoneSettings | undefined {
  const fields = value.fields([...commonKeys, ...fileZoneKeys, ...secondaryZoneKeys]);
  if (fields.has("file") === fields.has("primaries"))
    return value.problem(
      "exactly one of file (for a primary zone) and primaries (for a secondary zone) is required",
    );
  const foreign = fields.has("file") ? secondaryZoneKeys : fileZoneKeys;
  for (const key of foreign)
    fields.get(key)?.problem(`is only valid for zones with ${fields.has("file") ? "primaries" : "a file"}`);
  const common = {
    at: value.at,
    transfers: readList(fields.get("transfers"), readGrant),
    notify: readList(fields.get("notify"), readServer),
  };
  const origin = fields.get("origin")?.text();
  const file = fields.get("file");
  if (file === undefined) {
    const secondary = readSecondary(value, fields);
    return secondary && { ...common, ...secondary };
  }
  const named = file.file();
  if (named === undefined) return undefined;
  const updates = readUpdates(fields);
  const signing = fields.get("signing");
  const signed = signing && readSigning(signing);
  return {
    ...common,
    kind: "file",
    file: named,
    choices: readList(fields.get("choices"), readChoice),
    origin,
    updates,
    signing: signed,
  };
}

function readSecondary(
  value: ConfigValue,
  fields: Fields,
): Pick<SecondaryZoneSettings, "kind" | "origin" | "primaries" | "copyFolder"> | undefined {
  const origin = fields.get("origin")?.text();
  const primaries = fields.get("primaries")?.items() ?? [];
  if (!fields.has("origin")) value.problem("origin is required for a secondary zone");
  if (primaries.length === 0) fields.get("primaries")?.problem("is empty; list at least one server");
  const copyFolder = fields.get("copyFolder")?.file()?.path;
  if (origin === undefined) return undefined;
  return {
    kind: "secondary",
    origin,
    primaries: primaries.flatMap((item) => readPrimary(item) ?? []),
    copyFolder,
  };
}

/** Reads the update rules and their journal. Each requires the other. */
function readUpdates(fields: Fields): FileZoneSettings["updates"] {
  const updates = fields.get("updates");
  const journal = fields.get("journal");
  if (updates !== undefined && journal === undefined)
    return updates.problem("requires journal (the path of the file that stores the updates)");
  if (updates === undefined || journal === undefined)
    return journal?.problem("requires updates (the rules that allow dynamic updates)");
  const named = journal.file();
  return named && { journal: named, rules: readList(updates, readRule) };
}

function readRule(
  value: ConfigValue,
): (Omit<UpdateRule, "key"> & { readonly key: KeyReference }) | undefined {
  const fields = value.fields(["key", "match", "name", "types"]);
  const key = readKeyReference(fields.get("key"));
  const match = fields.has("match")
    ? fields.get("match")?.oneOf(["self", "exact", "subdomain"])
    : "subdomain";
  if (!fields.has("key"))
    return value.problem("key is required (the name of the TSIG key that the rule authorizes)");
  if (match === "exact" && !fields.has("name")) return value.problem('name is required with "match: exact"');
  const name = fields.get("name")?.text();
  const types = fields.get("types")?.texts();
  if (key === undefined || match === undefined) return undefined;
  return { key, match, ...(name === undefined ? {} : { name }), ...(types === undefined ? {} : { types }) };
}

function readSigning(value: ConfigValue): SigningSettings | undefined {
  const fields = value.fields(["keys", "foreignKeys", "keyTtl", "lifetimeSeconds", "ownKeysLabel"]);
  const folder = fields.get("keys");
  if (folder === undefined) return value.problem("keys is required (the folder of DNSSEC key files)");
  const keys = folder.file();
  const keyTtl = fields.get("keyTtl")?.number({ min: 0, max: 604_800 });
  const lifetimeSeconds = fields.get("lifetimeSeconds")?.number({ min: 3_600, max: 31_536_000 });
  const ownKeysLabel = fields.get("ownKeysLabel")?.text();
  if (keys === undefined) return undefined;
  return {
    keys,
    foreignKeys: readList(fields.get("foreignKeys"), (item) => item.file()),
    ...(keyTtl === undefined ? {} : { keyTtl }),
    ...(lifetimeSeconds === undefined ? {} : { lifetimeSeconds }),
    ...(ownKeysLabel === undefined ? {} : { ownKeysLabel }),
  };
}

function readGrant(value: ConfigValue): GrantSettings | undefined {
  const fields = value.fields(["key", "clients"]);
  if (fields.size === 0) return value.problem("at least one of key and clients (a network) is required");
  const key = readKeyReference(fields.get("key"));
  const clients = fields.get("clients")?.network();
  return { key, clients };
}

function readServer(value: ConfigValue): ServerSettings | undefined {
  const fields = value.fields(["server", "key"]);
  return readServerFields(value, fields);
}

function readPrimary(value: ConfigValue): SecondaryZoneSettings["primaries"][number] | undefined {
  const fields = value.fields(["server", "key", "tls"]);
  const server = readServerFields(value, fields);
  const tls = fields.get("tls");
  if (server === undefined || tls === undefined) return server;
  const tlsFields = tls.fields(["serverName", "ca"]);
  const serverName = tlsFields.get("serverName")?.hostName();
  const caName = tlsFields.get("ca");
  const ca = caName?.file();
  return {
    ...server,
    tls: { serverName, ca },
  };
}

function readServerFields(value: ConfigValue, fields: Fields): ServerSettings | undefined {
  const endpoint = fields.get("server")?.endpoint();
  if (!fields.has("server")) return value.problem("server is required (an address and a port)");
  const key = readKeyReference(fields.get("key"));
  return endpoint && { ...endpoint, key };
}

function readKeyReference(value: ConfigValue | undefined): KeyReference | undefined {
  const name = value?.text();
  return value === undefined || name === undefined ? undefined : { name, at: value.at };
}

function readList<T>(
  value: ConfigValue | undefined,
  reader: (item: ConfigValue) => T | undefined,
): readonly T[] {
  return value === undefined ? [] : value.items().flatMap((item) => reader(item) ?? []);
}
