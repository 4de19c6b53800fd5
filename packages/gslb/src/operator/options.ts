import type { ControllerMeter, KubeClient } from "@meridian/controller";
import type { Authority, DnsClient, LastGoodGeo, WatchedFile, ZoneTransferClient } from "@meridian/dns";
import type { Tracer } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { ResolveHost } from "../delegation/discovery/edge-servers.ts";
import type { DnsKeys } from "../keys/dns-secrets.ts";
import type { SignedZonesOptions } from "../keys/signed-zones.ts";
import type { RejectedWrites } from "../state/cluster-state.ts";

/** Options of `startOperator`. */
export interface OperatorOptions {
  /** The client for this cluster's API server. */
  readonly client: KubeClient;
  readonly config: OperatorConfig;
  /** The zones of this cluster's DNS server. The operator adds, updates and removes them, and sets `onNotify`. */
  readonly authority: Authority;
  /** Queries peers and edge DNS servers. Its queries must come from this cluster's own address. */
  readonly dnsClient: DnsClient;
  /** Transfers the views of peers that share the peer key. Without it, peers are queried per host. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone">;
  /** Signs the zones that have keys in Secrets. Without it, no zone is signed. */
  readonly signing?: SignedZonesOptions;
  /** Called with the TSIG keys and cookie secrets in Secrets whenever they change: for a keyring and the authority. */
  readonly onKeys?: (keys: Pick<DnsKeys, "tsig" | "cookies">) => void;
  /** The program's version, for the published state. */
  readonly version?: string | undefined;
  /** The name of this replica's Pod or machine, for the holder of the Lease. */
  readonly hostname?: string | undefined;
  /** The RBAC permissions that `client` is denied, as `verb resource`, for the published state. */
  readonly missingPermissions?: (() => readonly string[]) | undefined;
  /** The result of a `RejectedWriteTracker` that observes `client`, for the published state and the metrics. */
  readonly rejectedWrites?: (() => readonly RejectedWrites[]) | undefined;
  /** Renews the Lease `meridian-operator` even without leader election, to show that the operator runs. Default: false. */
  readonly renewsLease?: boolean | undefined;
  /** Receives the controllers' metrics. */
  readonly meter?: ControllerMeter | undefined;
  /** Traces reconciles. Default: no tracing. */
  readonly tracer?: Tracer | undefined;
  /** Resolves edge DNS servers that are configured by hostname. Without it, as in the simulator, they are skipped. */
  readonly resolveHost?: ResolveHost | undefined;
  /** Opens the files named in the settings. Without it, as in the simulator, no files are read. */
  readonly openFile?: ((path: string) => WatchedFile) | undefined;
  /** Selects the proxy for the Infoblox grid, for example with `environmentProxy`. Default: no proxy. */
  readonly proxyFor?: ((origin: string) => string | undefined) | undefined;
  /** The previous operator's GeoIP data, used as a fallback for sources that fail to load. */
  readonly lastGoodGeo?: LastGoodGeo | undefined;
}
