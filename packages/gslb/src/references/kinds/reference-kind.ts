import {
  deepEqual,
  objectKey,
  type KubeObject,
  type LoadBalancerIngress,
  type Service,
} from "@meridian/kube";
import { unsliced } from "@meridian/runtime/internal";
import type { ProxyPort, ReferenceProblem } from "../../decide/gslb-snapshot.ts";
import { exposedAddressesAnnotation, hostnameAnnotation } from "../../resources/gslb-annotations.ts";
import type { Gslb } from "../../resources/gslb.ts";
import type { ObjectKind } from "../../resources/object-kind.ts";
import type { Steps } from "../../tasks/steps.ts";
import { truncatedList } from "../../text/phrases.ts";
import { joinMessages } from "../../text/short-text.ts";
import type { Backend } from "../backend.ts";
import { externalAddresses, hasExternalAddresses } from "../exposed-services.ts";
import type { Found, NotFound } from "../find-object.ts";
import { lastGatewayAddresses } from "../last-gateways.ts";
import type { RecordedReads } from "../reference-source.ts";

/** A load balancer or proxy through which a host's requests enter the cluster. */
export interface Frontend {
  /** Identifies the Gateway, for kinds whose addresses come from one. */
  readonly gateway?: string | undefined;
  /** Why it is known not to serve at any address. */
  readonly outage?: string | undefined;
  /** Why the proxy at the object's own addresses does not serve. */
  readonly proxyOutage?: string | undefined;
  /** Absent if there is no proxy, or its port is unknown. */
  readonly port?: ProxyPort;
  /** Why it may not serve. Its addresses are withdrawn after the grace period. */
  readonly unready?: string | undefined;
  /** The keys of its Services, if they were found. */
  readonly proxies?: readonly string[];
  /** Set if its Gateway cannot be read, and the Gslb's status does not say which hosts it accepts. */
  readonly isAssumed?: boolean;
}

/** One way in which an object routes a host. A host can have several. */
export interface HostRouting {
  readonly host: string;
  readonly backends: readonly Backend[];
  readonly frontend?: Frontend;
}

export interface RoutedHosts {
  readonly is: "routed";
  readonly hosts: readonly HostRouting[];
  /** Why a part of the object serves nothing. */
  readonly problems: readonly ReferenceProblem[];
  readonly isCanary?: boolean;
  readonly ignoredGateways?: readonly IgnoredGateway[];
}

/** A Gateway that the cache budget omits. */
export interface IgnoredGateway {
  /** As in `Frontend.gateway`. */
  readonly name: string;
  /** False if the route's status or a ListenerSet shows which hosts it accepts now. */
  readonly keepsHosts: boolean;
}

export type Routing = RoutedHosts | NotFound;

export interface ObjectAddresses {
  readonly entries: readonly LoadBalancerIngress[];
  /** True if a source of addresses cannot be read, in which case the last known addresses are used. */
  readonly isUnknown: boolean;
  /** Error messages, with advice. Addresses from the other sources are still used. */
  readonly problems: readonly string[];
  /** Why a source has no address, if the cause may be temporary. */
  readonly lacking?: string | undefined;
  /** Set if they come from several Gateways, which need not serve the same hosts. */
  readonly isMixed?: boolean;
}

export interface AddressQuery {
  readonly gslb: Gslb;
  readonly reads: RecordedReads;
  /** Values of `Frontend.gateway`. Default: all Gateways. */
  readonly gateways?: readonly string[] | undefined;
  /** Whether a Gateway that is not programmed gives its addresses too. */
  readonly ignoresStatus: boolean;
}

/** A kind that a Gslb may refer to. */
export interface ReferenceKind {
  readonly objects: ObjectKind;
  /**
   * Other objects must be read through `reads`, so that their changes trigger a reconcile. Work that is not linear in
   * the object's size must be counted in `reads.cost`, and split into steps if real objects can need much of it.
   */
  routing(object: KubeObject, gslb: Gslb, reads: RecordedReads): Routing | Steps<Routing>;
  /** Called only if neither the Gslb nor the configuration lists the addresses. */
  objectAddresses(object: KubeObject, query: AddressQuery): ObjectAddresses;
  /** What the two functions read of the status. Other changes to it trigger no reconcile. */
  relevantStatus?(object: KubeObject): unknown;
}

export function routed(
  hosts: readonly HostRouting[],
  problems: readonly ReferenceProblem[] = [],
): RoutedHosts {
  return { is: "routed", hosts, problems };
}

/** A reference that cannot be used until it is corrected. */
export function unusable(message: string): NotFound {
  return { is: "missing", why: { reason: "InvalidReference", message, gone: false } };
}

/** The host for a kind that has no host names. */
export function annotatedHost(gslb: Gslb, kind: string): Found<string> {
  const host = gslb.metadata.annotations?.[hostnameAnnotation]?.trim() ?? "";
  if (host !== "") return { is: "found", object: unsliced(host) };
  return unusable(`a ${kind} has no host names; set the host in the Gslb's annotation ${hostnameAnnotation}`);
}

/** The outage of an object whose load balancer is gone, and which only a finalizer keeps. */
export function teardownOf(
  { kind, metadata }: KubeObject,
  addresses: readonly LoadBalancerIngress[],
): string | undefined {
  const isTornDown = metadata.deletionTimestamp !== undefined && addresses.length === 0;
  return isTornDown ? `${kind} ${objectKey(metadata)} is being deleted and has no address` : undefined;
}

/** The outage of a Gateway that does not exist. One that cannot be read may be serving. */
export function absenceOf(found: NotFound): string | undefined {
  return found.is === "missing" && found.why.reason === "NotFound" ? found.why.message : undefined;
}

/** The problem of a Gateway that the cache budget omits, if it does. */
export function ignoredGatewayProblem(found: Found<unknown>): ReferenceProblem | undefined {
  if (found.is !== "missing" || found.isIgnored !== true) return undefined;
  return { reason: "KindUnreadable", message: found.why.message };
}

export function addressesFrom(entries: readonly LoadBalancerIngress[] | undefined): ObjectAddresses {
  return { entries: entries ?? [], isUnknown: false, problems: [] };
}

export function addressProblem(problem: string): ObjectAddresses {
  return { entries: [], isUnknown: false, problems: [problem] };
}

/**
 * The addresses of a proxy that must have exactly one Service.
 *
 * @param text `rule` says how the Services were found, and completes "exactly one Service must"
 */
export function addressesOfOnly(
  services: readonly Service[],
  { rule, remedy }: { readonly rule: string; readonly remedy: string },
): ObjectAddresses {
  const withAddresses = services.filter(hasExternalAddresses);
  if (withAddresses.length === 1) return addressesFrom(externalAddresses(withAddresses[0]!));
  if (withAddresses.length === 0 && services.some(({ spec }) => spec?.type === "LoadBalancer"))
    return addressesFrom([]);
  const names = withAddresses.map(({ metadata }) => objectKey(metadata));
  const problem = `exactly one Service with a load balancer or externalIPs must ${rule}, but ${names.length === 0 ? "none does" : `${truncatedList(names, 10)} do`}; ${remedy}, or annotate the Gslb with ${exposedAddressesAnnotation}`;
  // Adding a second Service must not withdraw the addresses of the first.
  return { ...addressProblem(problem), isUnknown: withAddresses.length > 1 };
}

/** The addresses of an object that was not found: none if it does not exist, and otherwise unknown. */
export function addressesOfMissing(found: NotFound): ObjectAddresses {
  if (found.is === "pending") return { entries: [], isUnknown: true, problems: [] };
  return { entries: [], isUnknown: !found.why.gone, problems: [found.why.message] };
}

/** Like `addressesOfMissing`, but a Gateway that the cache budget omits has the addresses in the Gslb's status. */
export function addressesOfMissingGateway(found: NotFound, gslb: Gslb, name: string): ObjectAddresses {
  const last = ignoredGatewayProblem(found) && lastGatewayAddresses(gslb, name);
  return last === undefined ? addressesOfMissing(found) : addressesFrom(last);
}

/** Merges the addresses of several sources, such as the Gateways of one route. */
export function mergeAddresses(parts: readonly ObjectAddresses[]): ObjectAddresses {
  const lacking = parts.flatMap((part) => part.lacking ?? []);
  return {
    lacking: lacking.length === 0 ? undefined : joinMessages(lacking),
    entries: parts.flatMap(({ entries }) => entries),
    isUnknown: parts.some(({ isUnknown }) => isUnknown),
    problems: parts.flatMap(({ problems }) => problems),
    ...(parts.some(({ entries }) => !deepEqual(entries, parts[0]!.entries)) && { isMixed: true }),
  };
}
