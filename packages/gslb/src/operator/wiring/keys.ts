import type { Runtime } from "@meridian/runtime";
import { pollingIntervalMs } from "../../config/operator-config.ts";
import { KeyExchanges } from "../../keys/key-exchanges.ts";
import { KnownKeysStore } from "../../keys/known-keys-store.ts";
import { SignedZones } from "../../keys/signed-zones.ts";
import type { OperatorOptions } from "../options.ts";
import type { Sources } from "../sources.ts";

/** The DNSSEC parts. The optional ones are absent if the DNS server cannot sign. */
export interface Signing {
  readonly knownKeys: KnownKeysStore;
  readonly signedZones?: SignedZones;
  readonly keyExchanges?: KeyExchanges;
}

export function assembleSigning(
  runtime: Runtime,
  options: Pick<OperatorOptions, "client" | "config" | "dnsClient" | "signing">,
  {
    keys,
    peers,
    members,
    edgeServers,
    leadership,
  }: Pick<Sources, "keys" | "peers" | "members" | "edgeServers" | "leadership">,
): Signing {
  const { client, config, dnsClient, signing } = options;
  const knownKeys = new KnownKeysStore(runtime.log, { client, namespace: config.podNamespace });
  if (signing === undefined) return { knownKeys };

  const signedZones = new SignedZones(runtime, { ...signing, keyStore: knownKeys });
  const keyExchanges = new KeyExchanges(runtime, {
    dnsClient,
    signed: signedZones,
    keyStore: knownKeys,
    deadlineMs: config.peerDeadlineMs,
    periodMs: pollingIntervalMs(config),
    isSuspended: () => leadership.isSuspended,
    edgeServers: () => edgeServers.endpoints,
    peers: (zone) => {
      const servers = new Map(peers.sessions(zone).map((session) => [session.geoTag, session.servers]));
      return new Map(members.of(zone).map((tag) => [tag, servers.get(tag) ?? []]));
    },
  });
  keys.on("change", (found) => {
    signedZones.setKeys(found.signing);
    keyExchanges.setKeys(found.tsig);
  });
  knownKeys.on("reload", () => signedZones.reconcileAll());
  return { knownKeys, signedZones, keyExchanges };
}
