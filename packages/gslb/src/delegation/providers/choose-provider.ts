import type { KubeClient, Lister } from "@meridian/controller";
import type { DnsClient, WatchedFile } from "@meridian/dns";
import { decodeText, type Endpoint, type Runtime } from "@meridian/runtime";
import type { OperatorConfig } from "../../config/operator-config.ts";
import type { DnsEndpoint } from "../../resources/dns-endpoint.ts";
import type { DelegationProvider } from "./delegation-provider.ts";
import { ExternalDnsProvider } from "./external-dns/external-dns-provider.ts";
import { InfobloxProvider } from "./infoblox/infoblox-provider.ts";
import { Rfc2136Provider } from "./rfc2136/rfc2136-provider.ts";
import type { UpdateKeys } from "./rfc2136/update-keys.ts";
import { WapiClient, type WapiCall, type WapiClientOptions } from "./infoblox/wapi-client.ts";

export interface ProviderParts {
  readonly config: Pick<
    OperatorConfig,
    "provider" | "podNamespace" | "nameServerTtlSeconds" | "nameServerPrefix"
  >;
  readonly client: Pick<KubeClient, "get" | "create" | "update" | "delete">;
  readonly endpoints: Pick<Lister<DnsEndpoint>, "get">;
  readonly dnsClient: DnsClient;
  readonly edgeServers: () => readonly Endpoint[];
  readonly runtime: Pick<Runtime, "clock" | "network" | "log">;
  readonly openFile?: ((path: string) => WatchedFile) | undefined;
  readonly proxyFor?: WapiClientOptions["proxyFor"] | undefined;
  readonly onWapiCall?: (call: WapiCall) => void;
  readonly updateKeys: UpdateKeys;
}

/** Creates the configured provider, or returns `undefined` if delegations are managed manually. */
export function chooseProvider(parts: ProviderParts): DelegationProvider | undefined {
  const { config, client, endpoints, dnsClient, edgeServers, updateKeys } = parts;
  switch (config.provider.kind) {
    case "none":
      return undefined;
    case "externalDns":
      return new ExternalDnsProvider({ client, endpoints, namespace: config.podNamespace });
    case "rfc2136":
      return new Rfc2136Provider({
        dnsClient,
        edgeServers,
        keys: updateKeys,
        servers: config.provider.rfc2136.servers,
      });
    case "infoblox": {
      const { infoblox } = config.provider;
      const wapi = new WapiClient({
        clock: parts.runtime.clock,
        network: parts.runtime.network,
        config: infoblox,
        proxyFor: parts.proxyFor,
        readCa: caReader(parts, infoblox.caFile),
        onCall: parts.onWapiCall,
      });
      return new InfobloxProvider({
        client: wapi,
        dnsView: infoblox.dnsView,
        ignoreOtherViews: infoblox.ignoreOtherViews ?? false,
        nameServerPrefix: config.nameServerPrefix,
        log: parts.runtime.log,
      });
    }
  }
}

/** Rereads the CA file for each session, so that a rotated CA takes effect without a restart. */
function caReader({ openFile }: ProviderParts, path: string | undefined): () => Promise<string | undefined> {
  if (path === undefined) return async () => undefined;
  return async () => {
    if (openFile === undefined)
      throw new Error(`MERIDIAN_INFOBLOX_CA_FILE ${path} cannot be read: this process has no file access`);
    const pem = decodeText(await openFile(path).read(), { lossy: true });
    // Node would ignore anything else, and for an empty file fall back to its built-in CAs.
    if (!/-----BEGIN (\w+ )?CERTIFICATE-----/.test(pem))
      throw new Error(
        `MERIDIAN_INFOBLOX_CA_FILE ${path} has no PEM certificate; convert a DER file with openssl x509 -inform der`,
      );
    return pem;
  };
}
