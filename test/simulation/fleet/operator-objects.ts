import type { KubeObject, ResourceType } from "@meridian/kube";
import { collectionKey, types, type Application } from "./application.ts";
import type { Tag } from "./fleet-map.ts";

/** The namespace in which the operator reads its keys, its geo map, drains and failback requests. */
export const operatorNamespace = "k8gb";

/** An object that the scenario creates once and may delete later. */
export interface TransientObject {
  readonly type: ResourceType;
  readonly object: KubeObject;
  /** Its storage key. */
  readonly key: string;
}

export interface DrainRequest {
  /** The cluster that stores the drain. */
  readonly issuer: Tag;
  readonly cluster: Tag;
  /** Default: all hosts. */
  readonly host: string | undefined;
  /** The expiry time on the wall clock. Default: never. */
  readonly until: number | undefined;
}

export interface IssuedDrain extends DrainRequest, TransientObject {}

export interface FailbackRequest {
  /** The cluster that stores the request. */
  readonly issuer: Tag;
  /** Default: all hosts. */
  readonly host: string | undefined;
}

export interface IssuedFailback extends FailbackRequest, TransientObject {}

export interface ChallengeRequest {
  readonly issuer: Tag;
  readonly application: Application;
  readonly namespace: string;
  /** The TXT value, which also names the DNSEndpoint. */
  readonly value: string;
}

export interface IssuedChallenge extends ChallengeRequest, TransientObject {}

export function issuedDrain(name: string, request: DrainRequest): IssuedDrain {
  const { cluster, host, until } = request;
  const object = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: operatorNamespace, name, labels: { "meridian/drain": "true" } },
    data: { cluster, ...(host && { hosts: host }), ...(until && { until: new Date(until).toISOString() }) },
  };
  return { ...request, ...transient(types.configMap, object) };
}

export function issuedFailback(name: string, request: FailbackRequest): IssuedFailback {
  const object = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: operatorNamespace, name, labels: { "meridian/failback": "true" } },
    data: { ...(request.host && { hosts: request.host }) },
  };
  return { ...request, ...transient(types.configMap, object) };
}

export function issuedChallenge(request: ChallengeRequest): IssuedChallenge {
  const { application, namespace, value } = request;
  const object = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { namespace, name: value, labels: { "k8gb.io/dnstype": "local" } },
    spec: {
      endpoints: [{ dnsName: challengeName(application), recordType: "TXT", recordTTL: 5, targets: [value] }],
    },
  };
  return { ...request, ...transient(types.endpoint, object) };
}

/** RFC 8555 §8.4. A wildcard is validated at the name that it covers. */
export function challengeName({ host }: Application): string {
  return `_acme-challenge.${host.replace(/^\*\./, "")}`;
}

function transient(type: ResourceType, object: KubeObject): TransientObject {
  return { type, object, key: `${collectionKey(type)}${object.metadata.namespace}/${object.metadata.name}` };
}
