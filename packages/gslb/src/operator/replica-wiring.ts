import type { ControllerMeter, EventRecorder, KubeClient } from "@meridian/controller";
import type { Authority, DnsClient } from "@meridian/dns";
import { objectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { PeerOnlyHosts } from "../reconcile/peer-only-hosts.ts";
import type { GslbController } from "../reconcile/gslb-controller.ts";
import { Leadership } from "../replicas/leadership.ts";
import { canonicalName } from "../decide/dns-name.ts";
import { isDnsService } from "../delegation/discovery/own-dns-addresses.ts";
import { NotifyRelay } from "../replicas/notify-relay.ts";
import type { Peers } from "../peers/peers.ts";
import type { PeerViews } from "../peers/peer-views.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { dnsReplicas } from "../replicas/dns-replicas.ts";
import { OperatorLease } from "../replicas/operator-lease.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";

/** What a replica is made with. */
export interface ReplicaOptions {
  readonly config: OperatorConfig;
  readonly client: KubeClient;
  readonly authority: Pick<Authority, "lease">;
  readonly dnsClient: Pick<DnsClient, "notify">;
  readonly cache: ClusterCache;
  readonly peers: Peers;
  readonly views: PeerViews;
  readonly publisher: () => ZonePublisher;
  readonly events: EventRecorder;
  readonly meter?: ControllerMeter;
  readonly tasks: TaskScope;
  /** The load-balanced zones that there are now. */
  readonly zones: () => readonly string[];
  readonly gslbs: () => Pick<GslbController, "progress">;
  /** This replica leads from now on. */
  readonly onLead: () => void;
}

/** The parts of an operator that make it one replica of a cluster's, among clusters that carry what this one does not. */
export interface Replica {
  /** Whether it writes what is decided. */
  readonly leading: Leadership;
  /** By which it vouches for what its DNS server says of the cluster. */
  readonly lease: OperatorLease;
  /** What it answers for hosts that peers alone carry. */
  readonly peerOnlyHosts: PeerOnlyHosts;
  /** Takes what peers hint at, for all replicas. */
  readonly hints: NotifyRelay;
  /** Starts to stand for election, and to keep the DNSEndpoints of such hosts. */
  readonly start: () => void;
  /** Releases the leader Lease and leaves the election. */
  readonly resign: () => void;
}

/** Puts them together. */
export function assembleReplica(runtime: Runtime, options: ReplicaOptions): Replica {
  const { config, client, authority, dnsClient, cache, peers, views, publisher, events, tasks, zones } =
    options;
  const { geoTag, podNamespace: namespace } = config;
  const leading = new Leadership(runtime, {
    ...(config.leaderElection ? { election: { client, namespace, candidate: geoTag } } : {}),
    onLead() {
      options.onLead();
      peerOnlyHosts.enqueueAll();
    },
  });
  const peerOnlyHosts = new PeerOnlyHosts(runtime, {
    ...{ client, namespace, geoTag, peers, views, events, tasks, zones },
    ...(options.meter === undefined ? {} : { meter: options.meter }),
    isWriting: () => leading.isLeading,
    endpoints: cache.endpoints.lister,
    zoneObject: (zone) =>
      cache.zones.lister.list().find(({ spec }) => canonicalName(spec?.loadBalancedZone ?? "") === zone),
    onRecords: (key) => publisher().touch(key),
  });
  const lease = new OperatorLease(runtime, {
    ...{ publication: authority.lease, leaseMs: config.leaseSeconds * 1000 },
    progress: () => options.gslbs().progress,
    withhold: (isWithheld) => publisher().withhold(isWithheld),
  });
  const hints = new NotifyRelay(runtime, {
    ...{ peers, dnsClient, tasks },
    replicas: () =>
      dnsReplicas(
        cache.services.lister
          .list(namespace)
          .filter(isDnsService)
          .flatMap(({ metadata }) => cache.slicesOf(objectKey(metadata))),
      ),
  });
  const election = tasks.child();
  const start = (): void => {
    cache.endpoints.addHandler({
      onAdd: (object) => peerOnlyHosts.touchEndpoint(object),
      onUpdate: (_old, object) => peerOnlyHosts.touchEndpoint(object),
      onDelete: (object) => peerOnlyHosts.touchEndpoint(object),
    });
    election.start("leader election", (ending) => leading.run(ending));
    tasks.start("fleet-hosts controller", (ending) => peerOnlyHosts.controller.run(ending));
  };
  const resign = (): void => election.abort(new Error("this replica is shutting down"));
  return { leading, lease, peerOnlyHosts, hints, start, resign };
}
