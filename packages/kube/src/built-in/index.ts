/**
 * The description of Kubernetes' stable built-in kinds: resource names, field types, protobuf field numbers, and list and
 * patch keys; and a protobuf decoder for them. It is a separate entry point, so programs that do not import it do not load it.
 *
 * @module @meridian/kube/built-in
 */
import { catalogText } from "./catalog-text.ts";
import { KindCatalog } from "./catalog.ts";

export { KindCatalog, standardVerbs } from "./catalog.ts";
export type { KindName } from "./catalog.ts";
export type {
  FieldDescription,
  MessageDescription,
  Presence,
  ResourceDescription,
  ScalarType,
  SubresourceDescription,
} from "./description.ts";
export { MessageDecoder } from "../protobuf/message-decoder.ts";
export {
  magic,
  readEnvelope,
  readTypeMeta,
  refuseEncoding,
  typeTags,
  unknownTags,
} from "../protobuf/unknown-envelope.ts";
export { type ByteBuffer, hasBytes, WireCursor, wireTypes } from "../protobuf/wire-cursor.ts";

/** The stable kinds of Kubernetes 1.36. */
export const builtInKinds: KindCatalog = new KindCatalog(catalogText);
