import type { InformerRuntime, KubeClient } from "@meridian/controller";
import { configMapType, type ConfigMap, type KubeObject, type ResourceType } from "@meridian/kube";
import type { DnsEndpoint } from "../../src/resources/dns-endpoint.ts";
import type { Gslb } from "../../src/resources/gslb.ts";
import { isMigrated } from "../../src/resources/legacy-gslb.ts";
import { kindName } from "../../src/resources/object-kind.ts";
import { omitUndefined } from "../../src/resources/omit-undefined.ts";
import {
  dnsEndpointType,
  gslbType,
  legacyGslbType,
  zoneDelegationType,
} from "../../src/resources/resource-types.ts";
import type { ZoneDelegation } from "../../src/resources/zone-delegation.ts";
import { fleetStateName } from "../../src/state/cluster-state.ts";
import { historyName } from "../../src/state/stored-history.ts";
import { trafficName } from "../../src/state/stored-traffic.ts";
import { Collection } from "./collection.ts";
import { soleNamespace, type OperatorSearch } from "./operator-namespace.ts";

export interface ClusterObjectsOptions {
  readonly client: KubeClient;
  readonly search: OperatorSearch;
  readonly onChange: () => void;
}

/** The informer caches of one connection to a cluster. They stay readable after it breaks. */
export class ClusterObjects {
  /** The namespaces that have an operator's state. */
  readonly namespaces: readonly string[];
  /** The operator's namespace, if there is exactly one. */
  readonly namespace: string | undefined;
  readonly gslbs: Collection<Gslb>;
  readonly legacyGslbs: Collection<Gslb>;
  readonly endpoints: Collection<DnsEndpoint>;
  readonly zoneDelegations: Collection<ZoneDelegation>;
  /** Selects the ConfigMap `meridian-fleet-state`. Absent if there are several, or if RBAC hides where it is. */
  readonly state: Collection<ConfigMap> | undefined;
  /** Select the ConfigMaps `meridian-history` and `meridian-traffic`. Absent if the operator's namespace is unknown. */
  readonly history: Collection<ConfigMap> | undefined;
  readonly traffic: Collection<ConfigMap> | undefined;
  readonly #changedKeys = new Set<string>();

  constructor(runtime: InformerRuntime, { client, search, onChange }: ClusterObjectsOptions) {
    const onHostsChange = (key?: string): void => {
      if (key !== undefined) this.#changedKeys.add(key);
      onChange();
    };
    const hostSource = <T extends KubeObject>(type: ResourceType, isOptional: boolean): Collection<T> =>
      new Collection(runtime, { client, type, isOptional, onChange: onHostsChange });
    this.namespaces = search.found;
    this.namespace = soleNamespace(search);
    this.gslbs = hostSource(gslbType, false);
    this.legacyGslbs = hostSource(legacyGslbType, true);
    // Without a published decision, only the managed fields show when an answer last changed.
    this.endpoints = new Collection(runtime, {
      client,
      type: dnsEndpointType,
      isOptional: false,
      keepsManagedFields: true,
      onChange: onHostsChange,
    });
    const optional = { client, isOptional: true, onChange };
    this.zoneDelegations = new Collection(runtime, { ...optional, type: zoneDelegationType });
    // Until an operator has started, all namespaces are watched for its state.
    const awaitsOperator = search.found.length === 0 && search.searched === undefined;
    const configMap = (name: string): Collection<ConfigMap> =>
      new Collection(runtime, {
        ...optional,
        type: configMapType,
        fieldSelector: `metadata.name=${name}`,
        ...omitUndefined({ namespace: this.namespace }),
      });
    if (this.namespace !== undefined || awaitsOperator) this.state = configMap(fleetStateName);
    if (this.namespace !== undefined)
      [this.history, this.traffic] = [configMap(historyName), configMap(trafficName)];
  }

  get collections(): readonly Pick<Collection<KubeObject>, "run" | "ready">[] {
    const { gslbs, legacyGslbs, endpoints, zoneDelegations, state, history, traffic } = this;
    return [gslbs, legacyGslbs, endpoints, zoneDelegations, state, history, traffic].filter(
      (each) => each !== undefined,
    );
  }

  /** The names of the CRDs that Meridian's operator needs, and that the API server does not serve. */
  get missingCrds(): readonly string[] {
    return [this.endpoints, this.gslbs, this.zoneDelegations].flatMap(({ isMissing, type }) =>
      isMissing ? kindName(type) : [],
    );
  }

  /** The ConfigMap `meridian-fleet-state`. */
  get configMap(): ConfigMap | undefined {
    return this.state?.list()[0];
  }

  /** Whether Gslbs or DNSEndpoints could be listed. */
  get hasCrds(): boolean {
    return this.gslbs.isListed || this.legacyGslbs.isListed || this.endpoints.isListed;
  }

  /** Whether the Gslbs of both API groups and of all namespaces have been listed. */
  get hasAllGslbs(): boolean {
    return [this.gslbs, this.legacyGslbs].every(
      ({ isListed, isMissing, denials }) =>
        (isListed || isMissing) && !denials.some(({ verb }) => verb === "list"),
    );
  }

  /** The `namespace/name` of each Gslb, from either API group. */
  gslbKeys(): ReadonlySet<string> {
    return new Set([...this.gslbs.keys(), ...this.legacyGslbs.keys()]);
  }

  /** The Gslb in effect under a key, from either API group. */
  gslb(key: string): Gslb | undefined {
    const legacy = this.legacyGslbs.get(key);
    return this.gslbs.get(key) ?? (legacy && !isMigrated(legacy) ? legacy : undefined);
  }

  /** The Gslbs in effect. They are decoded lazily, so filtering the keys or stopping early saves work. */
  *effectiveGslbs(keys: Iterable<string> = this.gslbKeys()): Generator<Gslb> {
    for (const key of keys) {
      const gslb = this.gslb(key);
      if (gslb !== undefined) yield gslb;
    }
  }

  /** The keys of the Gslbs and DNSEndpoints that have changed since the last call. */
  takeChangedKeys(): readonly string[] {
    const keys = [...this.#changedKeys];
    this.#changedKeys.clear();
    return keys;
  }
}
