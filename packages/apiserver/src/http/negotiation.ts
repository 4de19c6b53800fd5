import { notAcceptable } from "@meridian/kube";
import { parseAccept } from "./media-type.ts";

/** The requested representation of objects and lists (API concepts, "Alternate representations"). */
export type Representation = "object" | "table" | "partial";

export interface AcceptedForm {
  readonly syntax: "json" | "yaml";
  readonly representation: Representation;
  /** Version of `meta.k8s.io` for tables and partial objects. */
  readonly metaVersion: "v1" | "v1beta1";
  readonly contentType: string;
}

/** Plain JSON: for errors and for clients that accept anything. */
export const plainJson: AcceptedForm = {
  syntax: "json",
  representation: "object",
  metaVersion: "v1",
  contentType: "application/json",
};

export function isPlainJson({ syntax, representation }: AcceptedForm): boolean {
  return syntax === "json" && representation === "object";
}

/**
 * Picks the first supported type in the `Accept` header. Binary types are skipped, so a client that also accepts JSON
 * or any type receives JSON.
 *
 * @throws StatusError 406 NotAcceptable.
 */
export function negotiate(accept: string | undefined, tableAvailable: boolean): AcceptedForm {
  if (accept === undefined || /^(application\/json|\*\/\*)(, ?\*\/\*)?$/.test(accept)) return plainJson;
  for (const { type, parameters } of parseAccept(accept)) {
    const syntax = syntaxes.get(type);
    if (syntax === undefined) continue;
    const contentType = `application/${syntax}`;
    const as = parameters.get("as");
    if (as === undefined) return { ...plainJson, syntax, contentType };
    const representation = representations.get(as);
    const metaVersion = parameters.get("v");
    if (representation === undefined || parameters.get("g") !== "meta.k8s.io") continue;
    if (metaVersion !== "v1" && metaVersion !== "v1beta1") continue;
    if (representation === "table" && !tableAvailable) continue;
    return { syntax, representation, metaVersion, contentType };
  }
  throw notAcceptable(["application/json", "application/yaml"]);
}

const syntaxes = new Map<string, "json" | "yaml">([
  ["application/json", "json"],
  ["application/*", "json"],
  ["*/*", "json"],
  ["application/yaml", "yaml"],
]);

const representations = new Map<string, Representation>([
  ["Table", "table"],
  ["PartialObjectMetadata", "partial"],
  ["PartialObjectMetadataList", "partial"],
]);
