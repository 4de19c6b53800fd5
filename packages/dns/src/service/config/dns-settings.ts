import type { Endpoint } from "@meridian/runtime";
import type {
  AuthorityOptions,
  GeoSettings,
  RateLimitOptions,
  RecordSet,
  TcpLimits,
  UpdateRule,
  ZoneKeysOptions,
} from "../../index.ts";
import type { Datapath } from "../node/open-datapath.ts";

/** A file path, and the location (`at`) of the setting that refers to it, for messages. */
export interface NamedFile {
  readonly path: string;
  readonly at: string;
}

/** The settings of a `DnsService`, from flags and the configuration file. Paths are absolute. */
export interface DnsSettings {
  readonly listen: readonly Endpoint[];
  readonly datapath: Datapath;
  /** UDP worker threads per listen address. */
  readonly workers: number;
  readonly answers: Pick<
    AuthorityOptions,
    "udpPayloadBytesMax" | "version" | "serverId" | "badCookie" | "ednsSubnet"
  >;
  readonly proxies: readonly string[];
  readonly tcp: TcpLimits;
  readonly transfersIn?: TransfersInSettings | undefined;
  /** `memoryMiB` is the memory for all zones that are loaded from files. Default: follows the process's memory limit. */
  readonly primaryZones?: { readonly memoryMiB?: number } | undefined;
  readonly rateLimit: RateLimitOptions | "off";
  readonly cookieSecrets?: NamedFile | undefined;
  readonly tls?: TlsSettings | undefined;
  readonly https?: { readonly listen: readonly Endpoint[]; readonly path?: string } | undefined;
  readonly metrics?: Endpoint | undefined;
  readonly queryLog?: QueryLogSettings | undefined;
  readonly geo?: GeoSettings | undefined;
  readonly keys: readonly KeySettings[];
  readonly zones: readonly ZoneSettings[];
}

/** Limits for secondary zones. */
export interface TransfersInSettings {
  /** The memory for all secondary zones and their transfers. Default: what the process's memory limit leaves. */
  readonly memoryMiB?: number;
  /** Records per transfer. Default 10,000,000. */
  readonly recordsMax?: number;
  /** Bytes per transfer. Default 1 GiB. */
  readonly octetsMax?: number;
}

export interface TlsSettings {
  readonly certificate: NamedFile;
  readonly privateKey: NamedFile;
  /** The addresses for DNS over TLS. DNS over HTTPS has its own. */
  readonly listen: readonly Endpoint[];
}

export interface QueryLogSettings {
  /** `-` is standard output. */
  readonly path: string;
  readonly format?: "json" | "text";
  readonly rate?: number;
}

/** One TSIG key with an inline secret or a secret file, or all keys of a file in `tsig-keygen` format. */
export type KeySettings =
  | {
      readonly kind: "named";
      readonly at: string;
      readonly name: string;
      readonly algorithm: string;
      readonly secret: string | NamedFile;
    }
  | { readonly kind: "file"; readonly file: NamedFile };

/** The name of a TSIG key that must be defined, and the location of the reference. */
export interface KeyReference {
  readonly name: string;
  readonly at: string;
}

export interface ServerSettings extends Endpoint {
  readonly key?: KeyReference | undefined;
}

/** Allows zone transfers by TSIG key, client network, or both. */
export interface GrantSettings {
  readonly key?: KeyReference | undefined;
  readonly clients?: string | undefined;
}

interface CommonZoneSettings {
  readonly at: string;
  readonly transfers: readonly GrantSettings[];
  readonly notify: readonly ServerSettings[];
}

export interface FileZoneSettings extends CommonZoneSettings {
  readonly kind: "file";
  /** Default: the owner of the file's SOA record. */
  readonly origin?: string | undefined;
  readonly file: NamedFile;
  /** Record sets with an answer policy. Each replaces the file's set of the same name and type, if there is one. */
  readonly choices: readonly { readonly at: string; readonly set: RecordSet }[];
  /** Without it, the zone refuses dynamic updates. */
  readonly updates?:
    | {
        readonly journal: NamedFile;
        readonly rules: readonly (Omit<UpdateRule, "key"> & { readonly key: KeyReference })[];
      }
    | undefined;
  readonly signing?: SigningSettings | undefined;
}

export interface SecondaryZoneSettings extends CommonZoneSettings {
  readonly kind: "secondary";
  readonly origin: string;
  readonly primaries: readonly (ServerSettings & { readonly tls?: PrimaryTlsSettings })[];
  readonly copyFolder?: string | undefined;
}

export type ZoneSettings = FileZoneSettings | SecondaryZoneSettings;

export interface PrimaryTlsSettings {
  /** The name expected in the certificate. Default: the primary's address. */
  readonly serverName?: string | undefined;
  /** Default: the root CAs of Node.js. */
  readonly ca?: NamedFile | undefined;
}

export interface SigningSettings extends ZoneKeysOptions {
  /** A folder of BIND key files. Only this zone's keys are loaded. */
  readonly keys: NamedFile;
  /** The `.key` files of other signers of the zone (RFC 8901 model 2). */
  readonly foreignKeys: readonly NamedFile[];
}
