/**
 * The description of Kubernetes' stable built-in kinds: resource names, field types, protobuf field numbers, and list and
 * patch keys. It is a separate entry point, so programs that do not import it do not load it.
 *
 * @module @meridian/kube/built-in
 */
import { catalogText } from "./catalog-text.ts";
import { KindCatalog } from "./catalog.ts";

export { KindCatalog } from "./catalog.ts";
export type { KindName } from "./catalog.ts";
export type {
  FieldDescription,
  MessageDescription,
  Presence,
  ResourceDescription,
  ScalarType,
  SubresourceDescription,
} from "./description.ts";

/** The stable kinds of Kubernetes 1.36. */
export const builtInKinds: KindCatalog = new KindCatalog(catalogText);
