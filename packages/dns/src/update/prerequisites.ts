import { rcode } from "../message/header.ts";
import { isAtOrBelow, nameToText, foldName, type Name } from "../name/name.ts";
import { typeAny } from "../message/type-numbers.ts";
import { isMetaType } from "../zone/record-check.ts";
import { updateClass, type UpdateRecord } from "./update-message.ts";
import { rdataKey } from "../zone/wire-set.ts";
import type { ZoneDraft } from "./zone-draft.ts";

/** Checks an update's prerequisites (RFC 2136 §3.2). Returns NOERROR or the response code of the first failure. */
export function checkPrerequisites(
  prerequisites: readonly UpdateRecord[],
  { draft, zone }: { readonly draft: ZoneDraft; readonly zone: Name },
): number {
  /** The value-dependent prerequisites, by owner and type. */
  const wanted = new Map<string, { owner: Name; type: number; keys: Set<string> }>();
  for (const { owner, type, class: recordClass, ttl, rdata } of prerequisites) {
    if (ttl !== 0) return rcode.formErr;
    if (!isAtOrBelow(owner, zone)) return rcode.notZone;
    switch (recordClass) {
      case updateClass.any:
      case updateClass.none: {
        const isName = type === typeAny;
        if (rdata.length > 0 || (isMetaType(type) && !isName)) return rcode.formErr;
        const exists = isName ? draft.types(owner).length > 0 : draft.count(owner, type) > 0;
        if (recordClass === updateClass.any && !exists) return isName ? rcode.nxDomain : rcode.nxRRset;
        if (recordClass === updateClass.none && exists) return isName ? rcode.yxDomain : rcode.yxRRset;
        break;
      }
      case updateClass.in: {
        if (isMetaType(type)) return rcode.formErr;
        const key = `${nameToText(foldName(owner))} ${type}`;
        const set = wanted.get(key) ?? { owner, type, keys: new Set<string>() };
        wanted.set(key, set);
        set.keys.add(rdataKey(type, rdata));
        break;
      }
      default:
        return rcode.formErr;
    }
  }
  for (const { owner, type, keys } of wanted.values()) {
    // Compare the sizes first, so that no more records are decoded than the message has.
    const equal =
      draft.count(owner, type) === keys.size && keys.values().every((key) => draft.has(owner, type, key));
    if (!equal) return rcode.nxRRset;
  }
  return rcode.noError;
}
