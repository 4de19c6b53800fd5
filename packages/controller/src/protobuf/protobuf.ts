import { apiVersionOf, type ResourceType } from "@meridian/kube";
import { builtInKinds } from "@meridian/kube/built-in";
import type { WireFormat, WireFormatOfKind } from "../client/wire-format.ts";
import { ProtobufKind } from "./protobuf-kind.ts";

/**
 * The protobuf wire format for informers. `kinds` lists what it covers: the stable versions of the built-in kinds. It
 * is a separate entry point, so programs that do not import it do not load the schemas.
 *
 * Decoded objects equal their JSON form except for field order. Fields that are newer than the schemas are hidden and
 * counted under the symbol `unknownFields`. `client.update` rejects such an object with `InvalidRequest`;
 * `createOrUpdate` and `writeStatus` reread it as JSON. The result of a custom transform is not marked. Use JSON if you
 * need to read newer fields.
 *
 * ```ts
 * new Informer(runtime, { client, type: configMapType, wireFormat: protobuf });
 * ```
 */
export const protobuf: WireFormat & { readonly kinds: readonly string[] } = {
  /** The supported kinds, such as `apps/v1 Deployment`. */
  get kinds() {
    return builtInKinds.resources
      .filter(({ verbs }) => verbs.includes("watch"))
      .map(({ apiVersion, kind }) => `${apiVersion} ${kind}`);
  },
  of(type: ResourceType): WireFormatOfKind | undefined {
    const message = builtInKinds.ofKind(apiVersionOf(type), type.kind);
    return message === undefined ? undefined : new ProtobufKind(type, message);
  },
};
