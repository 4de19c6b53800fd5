/**
 * Claims keep cluster IPs and node ports unique across API servers. Each value has one storage key, which is created
 * before the Service that uses the value is written, and deleted after that Service stops using it. The claim on an IP
 * is an IPAddress object. A crash can leave a claim without a Service, but never a Service without a claim.
 */
import { formatTime, type ObjectMeta, parseTime } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import { type ObjectRef, refOf, rootKey } from "../objects/object-store.ts";
import type { ServedResource } from "../resource/definition.ts";
import { familyOf } from "../resource/rules/addresses.ts";
import type { Revision, StoredRecord } from "../storage/storage.ts";
import { type Allocation, allocationsOf } from "./service-spec.ts";

const ipPrefix = `${rootKey}networking.k8s.io/ipaddresses/`;
const portPrefix = `${rootKey}ranges/nodeports/`;
const managedBy = ["ipaddress.kubernetes.io/managed-by", "ipallocator.k8s.io"] as const;

/** A younger claim may belong to a request that is still in progress. */
const abandonedAfterMs = 3 * 60_000;
const repairBatchSize = 500;

interface Claim {
  readonly value: Allocation;
  readonly revision: Revision;
  readonly createdAt: number;
  /** Undefined for an IPAddress that a user or another controller created. */
  readonly owner: ObjectRef | undefined;
}

/** A claim that a request has made. */
export interface Reservation {
  readonly cancel: () => Promise<unknown>;
}

const uncancellable: Reservation = { cancel: () => Promise.resolve() };

export class Claims {
  readonly #context: ApiContext;
  readonly #services: ServedResource;

  constructor(context: ApiContext, services: ServedResource) {
    this.#context = context;
    this.#services = services;
  }

  /** Claims a value for a Service. Returns `undefined` if the value is taken. */
  async reserve(
    value: Allocation,
    owner: ObjectRef,
    options: { readonly dryRun: boolean; readonly requested: boolean },
  ): Promise<Reservation | undefined> {
    const { storage } = this.#context.objects;
    const key = keyOf(value);
    for (;;) {
      const claim = await this.#read(value);
      // A client that retries after a crash must not be blocked by the claim of its first attempt.
      const isRetry = claim !== undefined && isOwnedBy(claim, owner);
      if (claim !== undefined) {
        const mayReplace = options.requested && (isRetry || this.#isOld(claim));
        if (!mayReplace || (await this.#isInUse(claim))) return undefined;
      }
      if (options.dryRun) return uncancellable;
      const bytes = this.#encode(value, owner);
      const result = await (claim ? storage.update(key, bytes, claim.revision) : storage.create(key, bytes));
      if (result.outcome !== "written") continue;
      // The first attempt may still be in progress, and then relies on this claim.
      return isRetry ? uncancellable : { cancel: () => storage.delete(key, result.revision) };
    }
  }

  /**
   * Call this before a write that may make a Service give up `values`, and call the result after it. The claims are read
   * first, so that one that is renewed in between is not released.
   */
  async prepareRelease(values: readonly Allocation[], owner: ObjectRef): Promise<() => Promise<unknown>> {
    const found = await Promise.all(values.map((value) => this.#read(value)));
    const claims = found.filter((claim) => claim !== undefined).filter((claim) => isOwnedBy(claim, owner));
    return () => Promise.all(claims.map((claim) => this.#releaseIfUnused(claim)));
  }

  /** Releases abandoned claims, and creates those that are missing, such as for Services from before allocation. */
  async repair(): Promise<void> {
    const { objects } = this.#context;
    const { storage } = objects;
    await storage.sync?.();
    const services = await objects.all(this.#services);
    const unclaimed = new Map<string, readonly [Allocation, ObjectRef]>();
    for (const object of services) {
      for (const value of allocationsOf(object)) unclaimed.set(keyOf(value), [value, refOf(object)]);
    }
    for (const prefix of [ipPrefix, portPrefix]) {
      for (const record of (await storage.list({ prefix })).records) {
        if (unclaimed.delete(record.key)) continue;
        const claim = claimOf(record);
        if (this.#isOld(claim)) await this.#releaseIfUnused(claim);
      }
    }
    const missing = [...unclaimed];
    while (missing.length > 0) {
      const batch = missing.splice(0, repairBatchSize);
      await Promise.all(
        batch.map(([key, [value, owner]]) => storage.create(key, this.#encode(value, owner))),
      );
    }
  }

  async #read(value: Allocation): Promise<Claim | undefined> {
    const record = await this.#context.objects.storage.get(keyOf(value));
    return record && claimOf(record);
  }

  #isOld(claim: Claim): boolean {
    return this.#context.runtime.clock.now() - claim.createdAt > abandonedAfterMs;
  }

  async #isInUse({ owner, value }: Claim): Promise<boolean> {
    if (owner === undefined) return true;
    const service = await this.#context.objects.read(this.#services, owner);
    return allocationsOf(service?.object).includes(value);
  }

  async #releaseIfUnused(claim: Claim): Promise<void> {
    if (!(await this.#isInUse(claim)))
      await this.#context.objects.storage.delete(keyOf(claim.value), claim.revision);
  }

  /** The claim on a node port has the form of an IPAddress, without a kind, name or UID. */
  #encode(value: Allocation, owner: ObjectRef): Uint8Array {
    const { clock, random } = this.#context.runtime;
    const labels = { [managedBy[0]]: managedBy[1] };
    const metadata = { labels, creationTimestamp: formatTime(clock.now()) };
    const spec = { parentRef: { resource: "services", namespace: owner.namespace, name: owner.name } };
    if (typeof value === "number") return encoder.encode(JSON.stringify({ metadata, spec }));
    Object.assign(labels, { "ipaddress.kubernetes.io/ip-family": familyOf(value) });
    const type = { apiVersion: "networking.k8s.io/v1", kind: "IPAddress" };
    const identity = { name: value, uid: random.uuid(), generation: 1 };
    return encoder.encode(JSON.stringify({ ...type, metadata: { ...identity, ...metadata }, spec }));
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

function keyOf(value: Allocation): string {
  return `${typeof value === "number" ? portPrefix : ipPrefix}${value}`;
}

function claimOf({ key, value, modRevision }: StoredRecord): Claim {
  const { metadata, spec } = JSON.parse(decoder.decode(value)) as {
    readonly metadata: ObjectMeta;
    readonly spec: { readonly parentRef: ObjectRef };
  };
  return {
    value: key.startsWith(portPrefix) ? Number(key.slice(portPrefix.length)) : key.slice(ipPrefix.length),
    revision: modRevision,
    createdAt: parseTime(metadata.creationTimestamp ?? "") ?? 0,
    owner: metadata.labels?.[managedBy[0]] === managedBy[1] ? spec.parentRef : undefined,
  };
}

function isOwnedBy({ owner }: Claim, service: ObjectRef): boolean {
  return owner?.name === service.name && owner.namespace === service.namespace;
}
