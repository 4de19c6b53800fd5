import { rcode } from "../message/header.ts";
import { typeAny } from "../message/type-numbers.ts";
import { isAtOrBelow, type Name } from "../name/name.ts";
import { isMetaType } from "../zone/record-check.ts";
import { updateClass, type UpdateRecord } from "./update-message.ts";

/** Validates all updates before any is applied (RFC 2136 §3.4.1). Returns the response code. */
export function prescan(updates: readonly UpdateRecord[], zone: Name): number {
  for (const { owner, type, class: recordClass, ttl, rdata } of updates) {
    if (!isAtOrBelow(owner, zone)) return rcode.notZone;
    const fits =
      recordClass === updateClass.in
        ? !isMetaType(type)
        : recordClass === updateClass.any
          ? ttl === 0 && rdata.length === 0 && (type === typeAny || !isMetaType(type))
          : recordClass === updateClass.none && ttl === 0 && !isMetaType(type);
    if (!fits) return rcode.formErr;
  }
  return rcode.noError;
}
