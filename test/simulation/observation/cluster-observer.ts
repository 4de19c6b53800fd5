import type { Application } from "../fleet/application.ts";
import type { HostPolicy } from "../fleet/host-policy.ts";
import type { DirectAnswer, PackedQueries } from "./direct-query.ts";

/** What changed in a cluster's objects. */
export interface ObservedChanges {
  /** The storage keys that were written. */
  readonly keys: readonly string[];
  /** The applications whose objects changed. */
  readonly applications: Iterable<string>;
  /** The applications whose DNSEndpoint was changed by something other than the operator. */
  readonly tampered: Iterable<string>;
}

/** Observes a Meridian or k8gb cluster from outside. `name` is always an application's name. */
export interface ClusterObserver {
  /** What changed since the last call. */
  takeChanges(): ObservedChanges;
  /** The Gslb's strategy, or `null` if there is no Gslb. */
  strategy(name: string): HostPolicy | null;
  /** Whether the application has a Gslb and a ready backend, regardless of its addresses. */
  healthy(name: string): boolean;
  /** The load balancer addresses that the cluster may publish, regardless of health. */
  addresses(name: string): readonly string[];
  /** A token that changes whenever the answers may have changed, or `undefined` while the DNS server is not ready. */
  version(): string | undefined;
  /** The DNS server's answer for an application. For a weighted host, all targets that it can return. */
  answer(application: Application, queries: PackedQueries): DirectAnswer;
  /** The DNS server's unmodified answer to the queries. */
  query(queries: PackedQueries): DirectAnswer;
}
