import type { KubeObject } from "@meridian/kube";

/** An object from a manifest. It has a name, and a namespace unless its kind has none. */
export interface PlanManifest {
  /** Such as `apps/shop.yaml:12`. */
  readonly origin: string;
  readonly object: KubeObject;
}

/** What to plan. */
export interface PlanRequest {
  readonly manifests: readonly PlanManifest[];
  /** The clusters that get the manifests. Default: all that were read. */
  readonly applyTo?: readonly string[] | undefined;
  /** The namespaces in which Gslbs that the manifests lack are deleted. */
  readonly prunedNamespaces?: readonly string[];
}

/** A mistake in a manifest. */
export interface ManifestFinding {
  /** An `error` is rejected by the API server, or ignored by the operator. */
  readonly severity: "error" | "warning";
  readonly origin: string;
  /** Such as `Gslb demo/app`. */
  readonly object: string;
  readonly message: string;
  /** The clusters in which it applies, if it depends on their state. */
  readonly clusters?: readonly string[];
}

/** What applying manifests would do to one host. */
export interface PlannedHostChange {
  readonly host: string;
  /** `fail`: no cluster is healthy any more. `change`: the same clusters are answered, with other shares, addresses or settings. */
  readonly change: "appear" | "vanish" | "fail" | "move" | "change";
  /** Each cluster's expected share of the host's answers, now and afterwards. */
  readonly from: Readonly<Record<string, number>>;
  readonly to: Readonly<Record<string, number>>;
  /** For `vanish`: the longest deletion grace period, for which the host is still answered. */
  readonly graceSeconds?: number;
  /** The settings and addresses that would change, such as `meridian/slow-start: unset → 300s`. */
  readonly details?: readonly string[];
}

/** A setting that would differ between clusters. */
export interface PlannedDifference {
  readonly hosts: readonly string[];
  /** The field or annotation. */
  readonly setting: string;
  /** By cluster. Empty if it is not set. */
  readonly values: Readonly<Record<string, string>>;
}

/** What applying manifests to a fleet would do. */
export interface ManifestPlan {
  /** The clusters that would get the manifests. */
  readonly clusters: readonly string[];
  readonly findings: readonly ManifestFinding[];
  /** Sorted by host. */
  readonly hosts: readonly PlannedHostChange[];
  readonly policyDifferences: readonly PlannedDifference[];
  /** Why the plan may be incomplete. */
  readonly warnings: readonly string[];
}
