import { objectKey, type KubeObject } from "@meridian/kube";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import { traefikServiceObjects, type TraefikBackend } from "../../../resources/traefik.ts";
import { failure, redirect, type Backend } from "../../backend.ts";
import { findObject } from "../../find-object.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { hostsAndBackends, itemCost } from "../../resolution-cost.ts";

const traefikServicesMax = 100;

/** Follows TraefikServices to the backends that get traffic. */
export class BackendWalk {
  isPending = false;
  readonly #reads: RecordedReads;
  readonly #problems = new Set<string>();
  /** By the key of a TraefikService. It is empty while that is being followed, which ends a loop. */
  readonly #followed = new Map<string, readonly Backend[]>();

  constructor(reads: RecordedReads) {
    this.#reads = reads;
  }

  get problems(): readonly ReferenceProblem[] {
    return [...this.#problems].map((message) => ({ reason: "InvalidBackend", message }));
  }

  ofRule(references: readonly TraefikBackend[], owner: KubeObject): readonly Backend[] {
    if (references.length === 0) return [{ is: "unverifiable", description: "a rule without services" }];
    this.#reads.cost.spend(itemCost * references.length, "backends");
    // Traefik drops the whole rule if one of its Services is missing, even one with weight 0.
    const missing = references
      .map((reference) => ({
        ...reference,
        namespace: reference.namespace || (owner.metadata.namespace ?? ""),
      }))
      .filter((each) => isService(each) && this.#reads.backendService(objectKey(each)) === undefined);
    if (missing.length > 0) return missing.map(({ namespace, name }) => ({ is: "service", namespace, name }));
    // The weight of a single backend is ignored.
    const used = references.length === 1 ? references : references.filter(({ weight }) => weight !== 0);
    return used.length === 0 ? failure : [...new Set(used.flatMap((each) => this.#of(each, owner)))];
  }

  #of(reference: TraefikBackend, owner: KubeObject): readonly Backend[] {
    const { name, port } = reference;
    const namespace = reference.namespace || (owner.metadata.namespace ?? "");
    if (isService(reference)) return [{ is: "service", namespace, name, port }];
    if (name === "noop@internal") return redirect;
    if (name.includes("@")) return [{ is: "unverifiable", description: `Traefik service ${name}` }];
    const key = `${namespace}/${name}`;
    if (!this.#followed.has(key)) {
      this.#followed.set(key, []);
      this.#followed.set(key, this.#follow(key, owner));
    }
    const backends = this.#followed.get(key)!;
    this.#reads.cost.spend(4 * backends.length, hostsAndBackends);
    return backends;
  }

  #follow(key: string, owner: KubeObject): readonly Backend[] {
    const namedBy = `${owner.kind} ${objectKey(owner.metadata)}`;
    if (this.#followed.size > traefikServicesMax) {
      this.#problems.add(`${namedBy} leads to more than ${traefikServicesMax} TraefikServices; use fewer`);
      return failure;
    }
    const found = findObject(this.#reads, traefikServiceObjects, { key, namedBy });
    this.isPending ||= found.is === "pending";
    if (found.is === "missing") this.#problems.add(found.why.message);
    if (found.is !== "found") return failure;
    const { weighted, highestRandomWeight, mirroring, failover } = found.object.spec ?? {};
    const references =
      (weighted ?? highestRandomWeight)?.services ??
      [mirroring, failover?.service, failover?.fallback].filter((each) => each !== undefined);
    return references.length === 0 ? failure : this.ofRule(references, found.object);
  }
}

function isService({ kind, name }: TraefikBackend): boolean {
  return kind !== "TraefikService" && !name.includes("@");
}
