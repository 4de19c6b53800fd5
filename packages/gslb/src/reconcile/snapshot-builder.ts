import { objectKey } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { HealthChecks } from "../checks/health-checks.ts";
import type {
  ExposedOutcome,
  GeoAvailability,
  GslbSnapshot,
  RecordRefusal,
} from "../decide/gslb-snapshot.ts";
import { storedHosts, type StoredHost } from "../decide/host-records.ts";
import type { AnswerInputs } from "../decide/plan-host.ts";
import { staticRecordsIn } from "../decide/static-records.ts";
import type { PeerViews } from "../peers/peer-views.ts";
import type { EndpointCache } from "../publish/indexed-endpoint.ts";
import type { AddressCache } from "../references/addresses/address-cache.ts";
import { withProxyHealth } from "../references/addresses/address-health.ts";
import { exposedAddresses, hasConfiguredAddresses } from "../references/addresses/exposed-addresses.ts";
import { hostAddresses } from "../references/addresses/host-addresses.ts";
import { gatewayStatuses } from "../references/gateway-statuses.ts";
import { probeFacts } from "../references/probe-facts.ts";
import type { ResolvedReference } from "../references/resolve-reference.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import type { Gslb } from "../resources/gslb.ts";
import { lastAddresses } from "../resources/status-limits.ts";
import { endpointProblem } from "../status/desired-dns-endpoint.ts";
import type { HostClaims } from "./host-claims.ts";

export interface SnapshotSources {
  readonly cache: EndpointCache & Pick<ClusterCache, "backend">;
  readonly views: Pick<PeerViews, "of">;
  readonly fleet?: GslbSnapshot["fleet"];
  readonly hostState?: GslbSnapshot["hostState"];
  readonly differences?: GslbSnapshot["differences"];
  readonly observations?: GslbSnapshot["observations"];
  readonly checks?: Pick<HealthChecks, "verdictsOf">;
  readonly addresses: Pick<AddressCache, "reading" | "forget">;
  readonly geoTag: string;
  readonly geoTags: () => readonly string[];
  /** Whether clusters that are not in `geoTags` may join. */
  readonly isFleetOpen?: boolean;
  /** `CLUSTER_EXPOSED_IPS` */
  readonly exposedOverride: readonly string[];
  /** `MERIDIAN_ADDRESS_GRACE_SECONDS` */
  readonly addressGraceSeconds: number;
  /** The load-balanced zones that are currently served. */
  readonly zones: () => readonly string[];
  /** The records of a Gslb that the DNS server does not serve. */
  readonly recordRefusals?: (key: string) => readonly RecordRefusal[];
  readonly aliasRefusals?: (key: string) => readonly RecordRefusal[];
  readonly cipher?: () => GslbSnapshot["cipher"];
  readonly internalAnswersProblem?: () => GslbSnapshot["internalAnswersProblem"];
  readonly addressFilter?: GslbSnapshot["addressFilter"];
  /** The location data that the DNS server has loaded. */
  readonly geo?: () => GeoAvailability | undefined;
}

export interface ResolvedGslb {
  readonly gslb: Gslb;
  readonly resolved: ResolvedReference;
}

/** The parts of a snapshot that come from the controller's own state. */
interface ControllerState extends Pick<
  GslbSnapshot,
  "reference" | "stored" | "endpointRefusal" | "isStatusTooLarge" | "strategyProblems"
> {
  readonly claims: Pick<HostClaims, "holder">;
  readonly previousExposed: ExposedOutcome | undefined;
}

/** Collects the input of `planInSteps` from in-memory state. */
export class SnapshotBuilder {
  readonly #clock: Clock;
  readonly #sources: SnapshotSources;

  constructor(clock: Clock, sources: SnapshotSources) {
    this.#clock = clock;
    this.#sources = sources;
  }

  /** Any objects read to find the exposed addresses are added to `resolved.reads`. */
  build({ gslb, resolved }: ResolvedGslb, state: ControllerState): GslbSnapshot {
    const sources = this.#sources;
    const { claims } = state;
    const key = objectKey(gslb.metadata);
    const endpoint = sources.cache.endpoints.lister.get(key);
    const problem = endpointProblem(endpoint, gslb);
    const exposed = this.#exposed({ gslb, resolved }, state);
    const facts = { reads: resolved.reads, exposed, lastKnown: lastAddresses(gslb.status) };
    return {
      gslb,
      strategyProblems: state.strategyProblems,
      geoTag: sources.geoTag,
      geoTags: sources.geoTags(),
      isFleetOpen: sources.isFleetOpen ?? false,
      reference: withProxyHealth(gslb, state.reference, facts),
      exposed,
      gateways: gatewayStatuses(
        gslb,
        { ...resolved, outcome: state.reference },
        { listsAddresses: !hasConfiguredAddresses(gslb, sources.exposedOverride) },
      ),
      zones: sources.zones(),
      otherHolder: (host) => (claims.holder(host) === key ? undefined : claims.holder(host)),
      backend: (service) => sources.cache.backend(service),
      views: (host) => sources.views.of(host),
      fleet: sources.fleet,
      hostState: sources.hostState,
      checks: sources.checks?.verdictsOf(key),
      probes: probeFacts(gslb, resolved, exposed),
      observations: sources.observations,
      stored: state.stored,
      endpointProblem:
        problem === undefined ? undefined : { reason: "DNSEndpointNotOwned", message: problem },
      staticRecords: staticRecordsIn(endpoint, () => sources.cache.gslbs.lister.get(key)),
      endpointRefusal: state.endpointRefusal,
      isStatusTooLarge: state.isStatusTooLarge,
      recordRefusals: sources.recordRefusals?.(key),
      aliasRefusals: sources.aliasRefusals?.(key),
      cipher: sources.cipher?.(),
      internalAnswersProblem: sources.internalAnswersProblem?.(),
      addressFilter: sources.addressFilter,
      differences: sources.differences,
      geo: sources.geo?.(),
      now: this.#clock.now(),
    };
  }

  ofFleet(): AnswerInputs {
    const { geoTag, views, fleet, hostState, observations } = this.#sources;
    return {
      geoTag,
      views: (host) => views.of(host),
      fleet,
      hostState,
      cipher: this.#sources.cipher?.(),
      observations,
      now: this.#clock.now(),
    };
  }

  /** Reads the objects that `build` will need, so that their informers start. Sends no DNS queries. */
  warmUp({ gslb, resolved }: ResolvedGslb): void {
    const read = (): unknown =>
      exposedAddresses(gslb, {
        objectAddresses: resolved.objectAddresses,
        override: this.#sources.exposedOverride,
        lookUp: () => ({ state: "pending" }),
        isBalanced: () => false,
      });
    resolved.reads.cost.inOneStep(read, () => undefined);
  }

  /** Stops resolving the load balancer hostnames of a deleted Gslb. */
  forget(key: string): void {
    this.#sources.addresses.forget(key);
  }

  #exposed({ gslb, resolved }: ResolvedGslb, state: ControllerState): ExposedOutcome {
    const { addresses, exposedOverride, addressGraceSeconds } = this.#sources;
    let storedHost: ((host: string) => StoredHost) | undefined;
    return addresses.reading(objectKey(gslb.metadata), (lookUp) =>
      hostAddresses(gslb, resolved, {
        override: exposedOverride,
        lookUp,
        isBalanced: (hostname) => state.claims.holder(hostname) !== undefined,
        before: state.previousExposed,
        published: (host) => (storedHost ??= storedHosts(state.stored ?? []))(host).published,
        graceMs: graceOf(gslb) === undefined ? addressGraceSeconds * 1000 : 0,
        clock: this.#clock,
      }),
    );
  }
}
