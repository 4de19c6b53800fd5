import { typeA, typeAaaa, typeCname, typeNs } from "../message/type-numbers.ts";
import { foldName, isAtOrBelow, nameToText, parentName, type Name } from "../name/name.ts";
import type { ZoneTree } from "./zone-tree.ts";

/** Explains why an apex name server whose name is in the zone has no usable address, if that is the case. */
export function nameServerProblem(tree: ZoneTree, server: Name): string | undefined {
  if (!isAtOrBelow(server, tree.origin)) return undefined;
  let types = tree.view.typesAt(foldName(server));
  for (let name = foldName(server); name.length > tree.origin.length; name = parentName(name)!) {
    // The delegated zone has the address.
    if (tree.view.typesAt(name)?.includes(typeNs) === true) return undefined;
    const parent = parentName(name)!;
    if (types === undefined && tree.view.typesAt(parent) !== undefined)
      types = tree.view.typesAt(Uint8Array.of(1, 0x2a, ...parent)) ?? [];
  }
  if (hasAddress(types)) return undefined;
  return types?.includes(typeCname) === true
    ? `name server ${nameToText(server)} is a CNAME (RFC 2181 §10.3); give it A or AAAA records, or name the CNAME's target`
    : `name server ${nameToText(server)} has no address; add an A or AAAA record for it, or correct the NS record`;
}

export function glueProblem(tree: ZoneTree, server: Name): string | undefined {
  if (hasAddress(tree.view.typesAt(foldName(server)))) return undefined;
  return `name server ${nameToText(server)} is inside the delegated zone and has no address; add an A or AAAA glue record for it`;
}

function hasAddress(types: readonly number[] = []): boolean {
  return types.includes(typeA) || types.includes(typeAaaa);
}
