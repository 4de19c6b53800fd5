/**
 * The protobuf wire format for informers of built-in Kubernetes kinds.
 *
 * @module @meridian/controller/protobuf
 */

export { protobuf } from "./protobuf.ts";
