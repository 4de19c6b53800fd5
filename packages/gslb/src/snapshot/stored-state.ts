import type { InformerOptions } from "@meridian/controller";
import type { KubeObject } from "@meridian/kube";

/** State that the operator reads once, at startup, and then keeps in memory. */
export interface StoredState<T extends KubeObject> {
  /** The objects that it is stored in. */
  readonly selection: Omit<InformerOptions<T>, "client">;
  /** Loads the state from those objects instead of the API server. */
  loadFrom(objects: readonly T[]): void;
  /** Replaces the state from the snapshot with the one that the API server has listed since. */
  reloadFrom?(objects: readonly T[]): void;
}
