import type { ControllerMeter, KubeClient } from "@meridian/controller";
import type { Authority, DnsClient, LastGoodGeo, WatchedFile, ZoneTransferClient } from "@meridian/dns";
import type { Tracer } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { ResolveHost } from "../delegation/discovery/edge-servers.ts";
import type { DnsKeys } from "../keys/dns-secrets.ts";
import type { SignedZonesOptions } from "../keys/signed-zones.ts";

/** What an operator is made with. */
export interface OperatorOptions {
  /** The API server of the own cluster. */
  readonly client: KubeClient;
  readonly config: OperatorConfig;
  /** The own DNS server's zones; the operator adds, feeds and removes them, and takes over its `onNotify`. */
  readonly authority: Authority;
  /** Asks peers and edge servers; must leave from the cluster's own address. */
  readonly dnsClient: DnsClient;
  /** Fetches the views of peers that share the fleet's key. Absent: peers are asked host by host. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone">;
  /** Signs zones for which there are keys in Secrets. Absent: nothing is signed. */
  readonly signing?: SignedZonesOptions;
  /** Called with the TSIG keys and cookie secrets in Secrets whenever they change: for a keyring and the authority. */
  readonly onKeys?: (keys: Pick<DnsKeys, "tsig" | "cookies">) => void;
  /** Where the controllers report to, for metrics. */
  readonly meter?: ControllerMeter | undefined;
  /** Where passes are traced to. Default: nowhere. */
  readonly tracer?: Tracer;
  /** Finds edge servers that are given by name. Absent, as in the simulator: those are left out. */
  readonly resolveHost?: ResolveHost;
  /** Opens the files that the settings name. Absent: there are none, as in the simulator. */
  readonly openFile?: ((path: string) => WatchedFile) | undefined;
  /** Selects the proxy for the Infoblox grid, for example with `environmentProxy`. Default: no proxy. */
  readonly proxyFor?: (origin: string) => string | undefined;
  /** What the operator before this one knew of geography: it stands in for sources that cannot be used. */
  readonly lastGoodGeo?: LastGoodGeo;
}
