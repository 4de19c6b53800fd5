import { serviceUnavailable } from "@meridian/kube";
import { Policy } from "../../access/policy.ts";
import type { ApiContext } from "../../context/api-context.ts";
import { listAndWatch } from "../../context/list-and-watch.ts";
import { rootKey } from "../../objects/object-store.ts";
import { rbacGroup } from "../../resource/rbac-objects.ts";
import type { StoredRecord } from "../../storage/storage.ts";

export type StoreContext = Pick<ApiContext, "objects" | "registry" | "closing">;

const prefix = `${rootKey}${rbacGroup}/`;

/**
 * Keeps a `Policy` in step with the store, from its first use on. Storage notifies watchers before it acknowledges a
 * write, and events are applied without waiting for I/O, so a request sees every write acknowledged before it.
 */
export class PolicyCache {
  readonly #context: StoreContext;
  /** `undefined` while no watch is running, so that a stale policy is never used. */
  #policy: Promise<Policy> | undefined;

  constructor(context: StoreContext) {
    this.#context = context;
  }

  current(): Promise<Policy> {
    this.#policy ??= new Promise((resolve, reject) => {
      void this.#follow(resolve)
        .then(() => reject(serviceUnavailable("the server is shutting down")), reject)
        .finally(() => (this.#policy = undefined));
    });
    return this.#policy;
  }

  async #follow(onListed: (policy: Policy) => void): Promise<void> {
    const policy = new Policy();
    for await (const step of listAndWatch(this.#context, prefix)) {
      if (step.kind === "state") {
        policy.clear();
        for (const record of step.records) this.#apply(policy, "set", record);
        onListed(policy);
        continue;
      }
      for (const event of step.events) {
        if (event.type === "put") this.#apply(policy, "set", event.record);
        else this.#apply(policy, "delete", event.previous);
      }
    }
  }

  #apply(policy: Policy, change: "set" | "delete", record: StoredRecord): void {
    const { objects, registry } = this.#context;
    const [plural = ""] = record.key.slice(prefix.length).split("/", 1);
    const resource = registry.served({ group: rbacGroup, version: "v1", plural });
    // A CRD can add other resources to the group.
    if (resource?.definition.custom === false) policy[change](objects.decode(resource, record));
  }
}
